package broker_test

import (
	"context"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/peer"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/memnet"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
)

// slowDisk takes a while for each fsync of a segment of __consumer_offsets.
type slowDisk struct {
	vfs.FS
	delay atomic.Int64
}

type slowFile struct {
	vfs.File
	disk *slowDisk
}

func (d *slowDisk) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := d.FS.OpenFile(name, flag, perm)
	if err == nil && strings.Contains(name, "/__consumer_offsets-") && strings.HasSuffix(name, ".log") {
		f = slowFile{f, d}
	}
	return f, err
}

func (f slowFile) Sync() error {
	time.Sleep(time.Duration(f.disk.delay.Load()))
	return f.File.Sync()
}

// With flush.messages=1 on __consumer_offsets a commit is acknowledged once it is on disk. Groups that commit
// concurrently share the fsync, even though they are all on one shard.
func TestCommitsOfManyGroupsShareAnFsync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := vfs.NewMem()
		disk := &slowDisk{FS: mem}
		// Disable the cleaner, which would wait for the log's lock while a slow fsync holds it: the bubble's clock does
		// not advance during such a wait.
		set := map[string]string{"offsets.topic.num.partitions": "1", "log.cleaner.enable": "false"}
		net := memnet.New()
		n, err := start(t, net, disk, set)
		require.NoError(t, err)
		id, err := n.createTopic("t", 1)
		require.NoError(t, err)
		_, err = n.createTopic("__consumer_offsets", 1, "flush.messages", "1", "cleanup.policy", "compact")
		require.NoError(t, err)
		for err := n.commit(n.client, id, "first", 1); err != nil; err = n.commit(n.client, id, "first", 1) {
			t.Log(err)
			time.Sleep(100 * time.Millisecond)
		}

		const groups = 50
		disk.delay.Store(int64(time.Second))
		began := time.Now()
		var all sync.WaitGroup
		for i := range groups {
			all.Go(func() {
				own := peer.New(peer.Options{Net: net, Clock: clock.Machine, Log: zerolog.Nop(), ClientID: "test"})
				defer own.Close()
				if err := n.commit(own, id, fmt.Sprint("g", i), int64(i)); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		require.GreaterOrEqual(t, time.Since(began), time.Second, "responded before the fsync")
		require.LessOrEqual(t, time.Since(began), 3*time.Second)
		left := mem.CrashClone(rand.New(rand.NewPCG(1, 1)))
		disk.delay.Store(0)
		require.NoError(t, n.stop())

		n, err = start(t, memnet.New(), left, set)
		require.NoError(t, err)
		for i := range groups {
			require.Equal(t, int64(i), n.committed(id, fmt.Sprint("g", i)))
		}
		require.NoError(t, n.stop())
	})
}

// commit commits an offset of partition 0 of topic t.
func (n *node) commit(client *peer.Client, topicID protocol.UUID, group string, offset int64) error {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.Generation = group, -1
	topic := kmsg.NewOffsetCommitRequestTopic()
	topic.Topic, topic.TopicID = "t", topicID
	p := kmsg.NewOffsetCommitRequestTopicPartition()
	p.Offset = offset
	topic.Partitions = append(topic.Partitions, p)
	req.Topics = append(req.Topics, topic)
	ctx, cancel := context.WithTimeout(n.t.Context(), 100*time.Second)
	defer cancel()
	resp, err := client.Send(ctx, n.b.Ready().Bootstrap, req)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
}

func (n *node) committed(topicID protocol.UUID, group string) int64 {
	req := kmsg.NewPtrOffsetFetchRequest()
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group = group
	topic := kmsg.NewOffsetFetchRequestGroupTopic()
	topic.Topic, topic.TopicID, topic.Partitions = "t", topicID, []int32{0}
	g.Topics = append(g.Topics, topic)
	req.Groups = append(req.Groups, g)
	for {
		resp, err := n.ask(req)
		require.NoError(n.t, err)
		got := resp.(*kmsg.OffsetFetchResponse).Groups[0]
		if got.ErrorCode == kerr.CoordinatorLoadInProgress.Code || got.ErrorCode == kerr.NotCoordinator.Code {
			time.Sleep(100 * time.Millisecond)
			continue
		}
		require.Zero(n.t, got.ErrorCode)
		return got.Topics[0].Partitions[0].Offset
	}
}
