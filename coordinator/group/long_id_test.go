package group

import (
	"strings"
	"testing"
	"testing/synctest"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/coordinator"
	"github.com/dohle-io/dohle/coordinator/group/membership"
	"github.com/dohle-io/dohle/coordinator/group/record"
	"github.com/dohle-io/dohle/internal/cost"
	"github.com/dohle-io/dohle/protocol"
)

var longID = strings.Repeat("g", 32_000)

// The key of each record has the group id, so these requests of less than 100 KB would be 64 MB of records.
func TestRecordsThatExceedABatchAreNotBuilt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const entries = 2000
		c := newCoordinator(t, logsInMemory(1)...)
		synctest.Wait()
		commit := commitOf(8, longID, map[string]map[int32]int64{"a": {0: 1}})
		commitCode := func() int16 { return c.OffsetCommit(t.Context(), Caller{}, commit).Topics[0].Partitions[0].ErrorCode }
		require.Zero(t, commitCode())
		rejected := func(code func() int16) {
			t.Helper()
			cost.Bounded(t, 0, 4<<20, func() { require.Equal(t, kerr.UnknownServerError.Code, code()) })
		}

		commit.Topics[0].Partitions = make([]kmsg.OffsetCommitRequestTopicPartition, entries)
		rejected(commitCode)
		txn := &kmsg.TxnOffsetCommitRequest{Version: 3, Group: longID, Generation: -1,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "a", Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, entries)}}}
		rejected(func() int16 {
			return c.TxnOffsetCommit(t.Context(), "", txn, &coordinator.Transaction{ProducerID: 1}).Topics[0].Partitions[0].ErrorCode
		})
		remove := &kmsg.OffsetDeleteRequest{Group: longID,
			Topics: []kmsg.OffsetDeleteRequestTopic{{Topic: "a", Partitions: make([]kmsg.OffsetDeleteRequestTopicPartition, entries)}}}
		rejected(func() int16 { return c.OffsetDelete(t.Context(), Caller{}, remove).ErrorCode })

		remove.Topics[0].Partitions = remove.Topics[0].Partitions[:2]
		require.Zero(t, c.OffsetDelete(t.Context(), Caller{}, remove).ErrorCode)
	})
}

func TestLongGroupIDCountsForEachOffset(t *testing.T) {
	r := newRig(t, nil)
	for partition := range int32(10) {
		r.commit(commitOf(8, longID, map[string]map[int32]int64{"a": {partition: 1}}))
	}
	r.commitInTransaction(7, longID, "a", 10, 1)
	r.endTransaction(7, true)
	require.InDelta(t, 11*len(longID), storedBytes(r.state)[longID], 1000)
	for partition := range int32(11) {
		require.Zero(t, r.deleteOffsets(longID, "a", partition))
	}
	require.Empty(t, storedBytes(r.state))
}

func TestLongGroupIDCountsForEachSharePartition(t *testing.T) {
	r := newRig(t, nil)
	r.limit(32 << 20)
	admit := func(id string) *kerr.Error {
		r.state.ChargeTo("User:eve")
		v := &record.ShareGroupStatePartitionMetadataValue{
			InitializingTopics: []record.ShareGroupStatePartitionMetadataValueTopicPartitionsInfo{{TopicName: "a", Partitions: make([]int32, 2000)}}}
		return r.state.Admit([]coordinator.Record{membership.Encode(&record.ShareGroupStatePartitionMetadataKey{GroupId: id}, v)})
	}
	require.Nil(t, admit("g"))
	require.Equal(t, kerr.GroupMaxSizeReached, admit(longID))
}

func TestMemberIDOfTheLongestNameCanBeEncoded(t *testing.T) {
	id := newRig(t, nil).state.newMemberID(strings.Repeat("é", protocol.MaxStringBytes/2))
	require.LessOrEqual(t, len(id), protocol.MaxStringBytes)
	require.True(t, utf8.ValidString(id))
}

func TestRecordThatCannotBeDecodedIsNotWritten(t *testing.T) {
	s := newRig(t, nil).state
	for n, want := range map[int]*kerr.Error{protocol.MaxStringBytes: nil, protocol.MaxStringBytes + 1: kerr.MessageTooLarge} {
		key, value := record.Encode(&record.OffsetCommitKey{Group: "g", Topic: "a"}, &record.OffsetCommitValue{Metadata: strings.Repeat("m", n)})
		require.Equal(t, want, s.Admit([]coordinator.Record{{Key: key, Value: value}}))
	}
}
