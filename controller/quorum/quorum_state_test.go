package quorum

import (
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/vfs"
)

// The disk has space for two files, and the power fails at any moment.
func TestVotesAreSavedOnAFullDisk(t *testing.T) {
	const last = 4
	for moment, saved := 0, int32(0); saved < last; moment++ {
		mem := vfs.NewMem()
		require.NoError(t, vfs.MakeDir(mem, "/d"))
		st := noElection()
		st.Epoch, saved = 1, 1
		require.NoError(t, saveQuorumState(mem, "/d", st, 1))
		disk := vfs.NewFault(mem)
		disk.Fail(vfs.Rule{Kinds: vfs.KindWrite, Nth: 1, Last: -1, Err: syscall.ENOSPC, If: func(string) bool {
			files, _ := mem.ReadDir("/d")
			return len(files) > 2
		}})
		disk.CrashAfter(moment)
		for st.Epoch++; saved < last && saveQuorumState(disk, "/d", st, 1) == nil; st.Epoch++ {
			saved = st.Epoch
			spare, err := mem.Stat("/d/" + spareStateFile)
			require.NoError(t, err)
			require.NotZero(t, spare.Size(), "the space is taken again")
		}
		require.True(t, saved == last || disk.Crashed())
		for seed := range uint64(20) {
			found, _, err := loadQuorumState(mem.CrashClone(rand.New(rand.NewPCG(seed, 0))), "/d")
			require.NoError(t, err)
			require.Contains(t, []int32{saved, saved + 1}, found.Epoch)
		}
	}
}
