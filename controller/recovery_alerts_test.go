package controller

import (
	"bytes"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
)

func TestOnlyAnUncleanElectionIsLoggedAsAPossibleLoss(t *testing.T) {
	id, delta := protocol.UUID{1}, metadata.NewDelta(metadata.Empty())
	require.NoError(t, delta.Replay(0, 1, &metadata.TopicRecord{Name: "t", TopicId: id}))
	require.NoError(t, delta.Replay(1, 1, &metadata.PartitionRecord{TopicId: id, Replicas: []int32{2, 1}, Isr: []int32{1}, Leader: 1,
		AddingReplicas: []int32{2}, RemovingReplicas: []int32{1}}))
	before := &State{Image: delta.Apply(), Config: properties(t), Sessions: &Sessions{}}
	for state, warns := range map[int8]bool{metadata.NoRecoveryChange: false, metadata.LeaderRecovering: true} {
		var logged bytes.Buffer
		l := &loop{Controller: &Controller{o: Options{Log: zerolog.New(&logged)}}}
		l.logElections(before, []metadata.Record{&metadata.PartitionChangeRecord{TopicId: id, Leader: 2, Isr: []int32{2}, LeaderRecoveryState: state}})
		require.Equal(t, warns, logged.Len() > 0)
	}
}
