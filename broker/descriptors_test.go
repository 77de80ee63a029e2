package broker_test

import (
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/memnet"
	"github.com/dohle-io/dohle/internal/vfs"
)

// Every other attempt to create a file or to sync a directory fails.
func TestTooManyOpenFilesLeaveTheDirectoriesOnline(t *testing.T) {
	for _, cause := range []error{syscall.EMFILE, syscall.ENFILE} {
		synctest.Test(t, func(t *testing.T) {
			disk := vfs.NewFault(vfs.NewMem())
			n, err := start(t, memnet.New(), disk, nil)
			require.NoError(t, err)
			failed := map[string]bool{}
			heal := disk.Fail(vfs.Rule{Kinds: vfs.KindCreate | vfs.KindSyncDir, Nth: 1, Last: -1, Err: cause, If: func(name string) bool {
				failed[name] = !failed[name]
				return failed[name]
			}})
			id, err := n.createTopic("t", 1, "flush.messages", "1")
			require.NoError(t, err)
			_, err = n.produce("t", id, 0, -1, -1, -1, []string{"x"})
			require.NoError(t, err)
			time.Sleep(time.Minute)
			heal()
			require.Subset(t, failed, map[string]bool{"/data": false, "/data/t-0": false, "/data/t-0/00000000000000000000.log": false,
				"/data/recovery-point-offset-checkpoint.tmp": false})
			ledger{0: {0: "x"}}.reads(t, n, "t")
			require.NoError(t, n.stop())
		})
	}
}

func TestACheckpointWaitsForAFileDescriptor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewFault(vfs.NewMem())
		n, err := start(t, memnet.New(), disk, nil)
		require.NoError(t, err)
		id, err := n.createTopic("t", 1)
		require.NoError(t, err)
		_, err = n.produce("t", id, 0, -1, -1, -1, []string{"x"})
		require.NoError(t, err)
		attempts := 0
		heal := disk.Fail(vfs.Rule{Kinds: vfs.KindCreate, Pattern: "*-offset-checkpoint.tmp", Nth: 1, Last: 100, Err: syscall.EMFILE,
			If: func(string) bool { attempts++; return true }})
		time.Sleep(time.Minute)
		heal()
		require.Greater(t, attempts, 100)
		_, err = n.produce("t", id, 0, -1, -1, -1, []string{"y"})
		require.NoError(t, err)
		require.NoError(t, n.stop())
	})
}
