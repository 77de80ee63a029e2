package broker

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/api"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/controller/quorum"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/security/acl"
)

// rig is a loader whose publisher records each image, and the one that handlers saw at that moment.
type rig struct {
	*loader
	published []int64 // offsets of images
	behind    []int64 // what api.Images held meanwhile
	deltas    []*metadata.Delta
	failed    []error
}

func newRig() *rig {
	r := &rig{}
	images := api.NewImages()
	r.loader = newLoader(images, nil, func(img *metadata.Image, d *metadata.Delta) {
		r.published, r.behind, r.deltas = append(r.published, img.Offset), append(r.behind, images.Image().Offset), append(r.deltas, d)
	}, func() {}, func(err error) { r.failed = append(r.failed, err) })
	return r
}

func entry(offset int64, epoch int32, r metadata.Record) quorum.Entry {
	return quorum.Entry{Offset: offset, Epoch: epoch, AppendTime: 1000 + offset, Value: metadata.AppendRecord(nil, r, 0), EndOfBatch: true}
}

func topic(name string, id byte) *metadata.TopicRecord {
	return &metadata.TopicRecord{Name: name, TopicId: protocol.UUID{id}}
}

func level() *metadata.FeatureLevelRecord {
	r := metadata.NewFeatureLevelRecord()
	r.Name, r.FeatureLevel = metadata.FeatureMetadataVersion, 30
	return r
}

func TestImagesArePublishedBeforeHandlersSeeThem(t *testing.T) {
	r := newRig()
	r.Committed([]quorum.Entry{entry(0, 1, level()), entry(1, 1, topic("a", 1))})
	r.Committed([]quorum.Entry{entry(2, 2, topic("b", 2))})
	r.LeaderChanged(1, 2)
	img := r.images.Image()
	require.NotNil(t, img.Topics.ByName("a"))
	require.NotNil(t, img.Topics.ByName("b"))
	require.EqualValues(t, 2, img.Offset)
	require.EqualValues(t, 2, img.Epoch)
	require.EqualValues(t, 1002, img.AppendTime)
	require.Equal(t, []int64{-1, 1}, r.behind)
	require.Equal(t, []int64{1, 2}, r.published)
	require.Empty(t, r.failed)
}

func TestRecordsOfATransactionShowTogether(t *testing.T) {
	r := newRig()
	r.Committed([]quorum.Entry{entry(0, 1, level()), entry(1, 1, &metadata.BeginTransactionRecord{}), entry(2, 1, topic("a", 1))})
	require.Nil(t, r.images.Image().Topics.ByName("a"))
	r.Committed([]quorum.Entry{entry(3, 1, topic("b", 2)), entry(4, 1, &metadata.EndTransactionRecord{})})
	require.NotNil(t, r.images.Image().Topics.ByName("a"))
	require.NotNil(t, r.images.Image().Topics.ByName("b"))
	r.Committed([]quorum.Entry{entry(5, 1, &metadata.BeginTransactionRecord{}), entry(6, 1, topic("c", 3)), entry(7, 1, &metadata.AbortTransactionRecord{})})
	require.Nil(t, r.images.Image().Topics.ByName("c"))
	require.Empty(t, r.failed)
}

func snapshotOf(img *metadata.Image, end int64) quorum.Snapshot {
	var values [][]byte
	_ = img.WriteSnapshot(func(v []byte) error { values = append(values, bytes.Clone(v)); return nil })
	return quorum.Snapshot{ID: quorum.SnapshotID{EndOffset: end, Epoch: 3}, AppendTime: 9, Values: func(yield func([]byte, error) bool) {
		for _, v := range values {
			if !yield(v, nil) {
				return
			}
		}
	}}
}

func TestASnapshotReplacesTheImage(t *testing.T) {
	other := newRig()
	other.Committed([]quorum.Entry{entry(0, 1, level()), entry(1, 1, topic("b", 2))})
	r := newRig()
	r.Committed([]quorum.Entry{entry(0, 1, level()), entry(1, 1, topic("a", 1))})
	r.LoadSnapshot(snapshotOf(other.images.Image(), 41))
	require.Empty(t, r.failed)
	img := r.images.Image()
	require.Nil(t, img.Topics.ByName("a"))
	require.NotNil(t, img.Topics.ByName("b"))
	require.EqualValues(t, 40, img.Offset)
	require.EqualValues(t, 3, img.Epoch)
	require.NotNil(t, r.deltas[len(r.deltas)-1], "the publisher gets what the snapshot changed")
	r.Committed([]quorum.Entry{entry(41, 3, topic("c", 3))})
	require.NotNil(t, r.images.Image().Topics.ByName("c"))
}

func TestARecordThatCannotBeAppliedShutsTheNodeDownAndKeepsTheImage(t *testing.T) {
	for name, harm := range map[string]func(*rig){
		"a record": func(r *rig) {
			r.Committed([]quorum.Entry{{Offset: 2, Epoch: 1, Value: []byte{1, 99, 0}, EndOfBatch: true}})
		},
		"a change of nothing": func(r *rig) {
			r.Committed([]quorum.Entry{entry(2, 1, &metadata.RemoveTopicRecord{TopicId: protocol.UUID{77}})})
		},
		"a snapshot": func(r *rig) {
			corrupt := iter.Seq2[[]byte, error](func(yield func([]byte, error) bool) { yield(nil, errors.New("corrupt")) })
			r.LoadSnapshot(quorum.Snapshot{ID: quorum.SnapshotID{EndOffset: 9, Epoch: 1}, Values: corrupt})
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig()
			r.Committed([]quorum.Entry{entry(0, 1, level()), entry(1, 1, topic("a", 1))})
			harm(r)
			require.Len(t, r.failed, 1)
			t.Log(r.failed[0])
			r.Committed([]quorum.Entry{entry(3, 1, topic("b", 2))})
			require.Len(t, r.failed, 1, "said once")
			require.EqualValues(t, 1, r.images.Image().Offset)
			require.Equal(t, []int64{1}, r.published)
		})
	}
}

func TestPublishingBeginsWithTheFirstImageAfterTheStart(t *testing.T) {
	r := newRig()
	r.current = func(img *metadata.Image) bool { return img.Brokers.Get(1) != nil }
	r.Committed([]quorum.Entry{entry(0, 1, level()), entry(1, 1, topic("a", 1)), entry(2, 1, topic("kept", 2))})
	r.LoadSnapshot(snapshotOf(r.images.Image(), 3))
	r.Committed([]quorum.Entry{entry(3, 1, &metadata.RemoveTopicRecord{TopicId: protocol.UUID{1}}), entry(4, 1, topic("a", 3))})
	require.Empty(t, r.published)
	require.EqualValues(t, 4, r.images.Image().Offset, "the heartbeats say how far the image is")
	r.Committed([]quorum.Entry{entry(5, 1, &metadata.RegisterBrokerRecord{BrokerId: 1})})
	require.Equal(t, []int64{5}, r.published)
	var names []string
	for _, c := range r.deltas[0].Topics().Changes() {
		require.Nil(t, c.Before)
		names = append(names, c.Name()+c.ID.String())
	}
	require.Equal(t, []string{"a" + protocol.UUID{3}.String(), "kept" + protocol.UUID{2}.String()}, names)
	require.False(t, r.deltas[0].Brokers().Empty())
	r.Committed([]quorum.Entry{entry(6, 1, topic("b", 4))})
	require.Len(t, r.deltas[1].Topics().Changes(), 1)
}

// The authorizer must have the ACLs before the image is recent enough for the replicas: without them this node could not register.
func TestTheAuthorizerGetsImagesFromBeforeTheStart(t *testing.T) {
	r := newRig()
	r.current = func(*metadata.Image) bool { return false }
	a, err := acl.New(config.Defaults(), clock.Machine, zerolog.Nop())
	require.NoError(t, err)
	r.authorizer = a
	r.Committed([]quorum.Entry{entry(0, 1, level()), entry(1, 1, &metadata.AccessControlEntryRecord{Id: protocol.UUID{1}, ResourceType: 2, ResourceName: "t", PatternType: 3,
		Principal: "User:a", Host: "*", Operation: 3, PermissionType: 3})})
	may := func() bool {
		return a.Authorized("User:a", "10.0.0.1", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "t")
	}
	require.False(t, may(), "others may be missing")
	r.CaughtUp()
	require.True(t, may())
	require.Empty(t, r.published)
	r.Committed([]quorum.Entry{entry(2, 1, &metadata.RemoveAccessControlEntryRecord{Id: protocol.UUID{1}})})
	require.False(t, may())
}

// The node's start waits for what its image shows.
func TestWaitingForAnImage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		images := api.NewImages()
		has := func(offset int64) func(*metadata.Image) bool {
			return func(img *metadata.Image) bool { return img.Offset >= offset }
		}
		require.NoError(t, waitFor(t.Context(), images, has(-1)))
		done := make(chan error)
		go func() { done <- waitFor(t.Context(), images, has(7)) }()
		for offset := range int64(8) {
			synctest.Wait()
			select {
			case <-done:
				t.Fatalf("image %d is not enough", offset-1)
			default:
			}
			img := *metadata.Empty()
			img.Offset = offset
			images.Publish(&img)
		}
		require.NoError(t, <-done)
		ctx, cancel := context.WithCancel(t.Context())
		go func() { done <- waitFor(ctx, images, has(8)) }()
		synctest.Wait()
		cancel()
		require.ErrorIs(t, <-done, context.Canceled)
	})
}
