package broker_test

import (
	"errors"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker"
	"github.com/dohle-io/dohle/controller/offline"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/memnet"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
)

// One of the two log directories of a broker fails, of two brokers. The other broker leads the partitions in it within
// seconds, and they are not created anew in the directory that is left, also not after a restart without the disk. Those in
// the directory that is left go on. When the disk is back, all replicas are in sync again.
func TestOthersLeadThePartitionsOfAFailedLogDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, disk := memnet.New(), vfs.NewMem()
		first, err := start(t, network, vfs.NewMem(), map[string]string{"default.replication.factor": "2"})
		require.NoError(t, err)
		trouble := vfs.NewFault(disk)
		set := map[string]string{"process.roles": "broker", "node.id": "2", "log.dirs": "/a,/b", "metadata.log.dir": "/meta",
			"listeners": "PLAINTEXT://127.0.0.1:0", "controller.quorum.bootstrap.servers": first.b.Ready().Listeners["CONTROLLER"][0]}
		require.NoError(t, offline.Format(offline.FormatOptions{FS: disk, Rand: rand.New(rand.NewPCG(1, 2)), Clock: clock.Machine,
			Config: fileOf(t, disk, set), ClusterID: first.b.Ready().ClusterID}))
		again := func(fsys vfs.FS) *node {
			n, err := startWith(t, broker.Options{Config: fileOf(t, fsys, set), FS: fsys, Net: network, Seed: 2})
			require.NoError(t, err)
			return n
		}
		second := again(aDisk{disk, "/a", trouble})

		id := createOnBoth(t, first, "t", 4)
		for p := range int32(4) {
			_, err := second.produce("t", id, p, -1, -1, -1, []string{"before"})
			require.NoError(t, err)
		}
		inA, inB := replicasBy(t, second, "/a"), replicasBy(t, second, "/b")
		require.Len(t, inA, 2)
		require.Len(t, inB, 2)

		broken := vfs.Rule{Kinds: vfs.Mutating | vfs.KindOpen | vfs.KindRead, Nth: 1, Last: -1, Err: syscall.EIO}
		trouble.Fail(broken)
		_, err = second.produce("t", id, inA[0], -1, -1, -1, []string{"rejected"})
		require.ErrorIs(t, err, kerr.KafkaStorageError)
		check := func() {
			time.Sleep(2 * time.Second)
			for _, p := range inA {
				_, err := first.produce("t", id, p, -1, -1, -1, []string{"after"})
				require.NoError(t, err, "partition %d", p)
			}
			require.Equal(t, inB, replicasBy(t, second, "/b"))
		}
		check()
		_, err = second.produce("t", id, inB[0], -1, -1, -1, []string{"after"})
		require.NoError(t, err)

		require.Error(t, second.stop())
		second = again(aDisk{disk, "/a", trouble})
		check()

		require.Error(t, second.stop())
		second = again(disk)
		time.Sleep(10 * time.Second)
		resp, err := second.ask(kmsg.NewPtrMetadataRequest())
		require.NoError(t, err)
		for _, p := range resp.(*kmsg.MetadataResponse).Topics[0].Partitions {
			require.Len(t, p.ISR, 2, "partition %d", p.Partition)
		}
		require.Equal(t, inA, replicasBy(t, second, "/a"))
		require.NoError(t, second.stop())
		require.NoError(t, first.stop())
	})
}

// createOnBoth creates a topic with replicas on brokers 2 and 1, led by 2.
func createOnBoth(t *testing.T, n *node, name string, partitions int32) protocol.UUID {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = 5000
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, -1, -1
	for i := range partitions {
		a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		a.Partition, a.Replicas = i, []int32{2, 1}
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, a)
	}
	req.Topics = append(req.Topics, topic)
	resp, err := n.ask(req)
	require.NoError(t, err)
	got := resp.(*kmsg.CreateTopicsResponse).Topics[0]
	require.NoError(t, kerr.ErrorForCode(got.ErrorCode))
	time.Sleep(time.Second) // until both have it
	return got.TopicID
}

func TestAMissingLogDirectoryGoesOfflineAndIsNotCreatedAgain(t *testing.T) {
	for _, idle := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			disk := vfs.NewMem()
			n, err := start(t, memnet.New(), disk, map[string]string{"log.dirs": "/a,/b", "metadata.log.dir": "/meta"})
			require.NoError(t, err)
			id, err := n.createTopic("t", 1)
			require.NoError(t, err)
			time.Sleep(20 * time.Second)
			unmount(t, disk, "/a")
			if idle {
				time.Sleep(20 * time.Second)
			} else {
				_, err = n.produce("t", id, 0, -1, -1, -1, []string{"rejected"})
				require.ErrorIs(t, err, kerr.KafkaStorageError)
			}
			require.False(t, n.b.Store().Dirs()[0].Online())
			_, err = disk.Stat("/a/t-0")
			require.ErrorIs(t, err, os.ErrNotExist)
		})
	}
}

func TestANodeShutsDownWhenItsMetadataDirectoryIsMissing(t *testing.T) {
	for _, set := range []map[string]string{
		{"log.dirs": "/a", "metadata.log.dir": "/meta"},
		{"log.dirs": "/meta,/a"},
		{"log.dirs": "/meta", "process.roles": "controller", "listeners": "CONTROLLER://127.0.0.1:0"},
	} {
		synctest.Test(t, func(t *testing.T) {
			disk := vfs.NewMem()
			n, err := start(t, memnet.New(), disk, set)
			require.NoError(t, err)
			time.Sleep(time.Minute)
			unmount(t, disk, "/meta")
			time.Sleep(6 * time.Second)
			require.ErrorContains(t, n.b.Err(), "/meta", set)
		})
	}
}

// After a clean stop the end of a log is checked only when it is needed.
func TestALogThatIsFoundCorruptLosesItsLeadership(t *testing.T) {
	for _, moved := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			disk, set := vfs.NewMem(), map[string]string{"log.dirs": "/a,/b"}
			n, err := start(t, memnet.New(), disk, set)
			require.NoError(t, err)
			id, err := n.createTopic("t", 1)
			require.NoError(t, err)
			for range 2 {
				_, err = n.produce("t", id, 0, -1, -1, -1, []string{"x"})
				require.NoError(t, err)
			}
			require.NoError(t, n.stop())
			file, err := disk.OpenFile("/a/t-0/00000000000000000000.log", os.O_RDWR, 0)
			require.NoError(t, err)
			size, _ := file.Size()
			require.NoError(t, errors.Join(file.Truncate(size/2), file.Close()))

			n, err = start(t, memnet.New(), disk, set)
			require.NoError(t, err)
			time.Sleep(time.Second)
			require.EqualValues(t, 1, n.b.Image().Topics.ByID(id).Partition(0).Leader)
			if moved {
				err = n.b.Replicas().MoveTo(protocol.TopicPartition{Topic: "t"}, "/b")
			} else {
				_, err = n.produce("t", id, 0, -1, -1, -1, []string{"x"})
			}
			require.ErrorIs(t, err, kerr.KafkaStorageError)
			time.Sleep(time.Second)
			require.EqualValues(t, -1, n.b.Image().Topics.ByID(id).Partition(0).Leader)
		})
	}
}

// unmount removes the file that marks a log directory. The rules of Windows forbid removing all of it while it is in use.
func unmount(t *testing.T, disk vfs.FS, dir string) {
	require.NoError(t, disk.Remove(dir+"/meta.properties"))
}

// replicasBy lists the partitions of t in a log directory.
func replicasBy(t *testing.T, n *node, dir string) (list []int32) {
	resp, err := n.ask(kmsg.NewPtrDescribeLogDirsRequest())
	require.NoError(t, err)
	for _, d := range resp.(*kmsg.DescribeLogDirsResponse).Dirs {
		if d.Dir != dir {
			continue
		}
		for _, topic := range d.Topics {
			for _, p := range topic.Partitions {
				list = append(list, p.Partition)
			}
		}
	}
	return list
}
