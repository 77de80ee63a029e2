package api

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
)

func TestMetadataWaitsForTheTopicsItCreates(t *testing.T) {
	for _, c := range []struct {
		name   string
		allow  bool
		shown  time.Duration // when the image has the topic
		waited time.Duration
		code   int16
	}{
		{"shown in time", true, 5 * time.Millisecond, 5 * time.Millisecond, 0},
		{"shown too late", true, time.Second, createWait, kerr.UnknownTopicOrPartition.Code},
		{"not wanted", false, time.Hour, 0, kerr.UnknownTopicOrPartition.Code},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var d *Dispatcher
				d, decider := forwarding(t, func(req kmsg.Request) (kmsg.Response, error) {
					clock.Sleep(t.Context(), clock.Machine, c.shown)
					d.h.Images.Publish(imageOf(t, topicRecords("new", metadata.PartitionRecord{Replicas: []int32{1}, Leader: 1})...))
					return created(req)
				})
				ctx, cancel := context.WithCancel(context.Background())
				ended := make(chan error)
				go func() { ended <- d.Run(ctx) }()
				synctest.Wait()
				begun := clock.Machine.Now()
				req := metadataRequest(13, "new")
				req.AllowAutoTopicCreation = c.allow
				resp := aliceAsks(d, req).Message().(*kmsg.MetadataResponse)
				assert.Equal(t, c.waited, clock.Machine.Now().Sub(begun))
				require.Len(t, resp.Topics, 1)
				assert.Equal(t, c.code, resp.Topics[0].ErrorCode)
				cancel()
				require.NoError(t, <-ended)
				assert.Equal(t, c.allow, len(decider.calls) == 1)
			})
		})
	}
}

func TestTopicsThatCannotBeCreatedAreNotTriedWithEveryHeartbeat(t *testing.T) {
	d, c := pictured(t, nil), &server.Ctx{Conn: &server.ConnState{}}
	topics, failures := make([]kmsg.CreateTopicsRequestTopic, 12_000), map[string]failure{}
	for i := range topics {
		topics[i].Topic = fmt.Sprint("changelog-", i)
		failures[topics[i].Topic] = failure{why: "too few brokers"}
	}
	d.createForStreams(c, "g", topics)
	d.creations.done(d.creations.take()[0], failures, c.Now)
	require.Contains(t, d.createForStreams(c, "g", topics), "too few brokers")
	require.Empty(t, d.creations.take())
}

// tooFewBrokers is a controller that rejects the replication factor of every topic.
type tooFewBrokers struct{}

func (tooFewBrokers) Send(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, err := created(req)
	resp.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode = kerr.InvalidReplicationFactor.Code
	return resp, err
}

func TestAFailureForLackOfBrokersIsReportedUntilTheyAreActive(t *testing.T) {
	d := pictured(t, nil)
	d.h.Controllers = tooFewBrokers{}
	fail := func() {
		d.CreateInternalTopic(protocol.ConsumerOffsetsTopic)
		n := d.creations.take()[0]
		d.creations.done(n, d.h.create(t.Context(), n), d.h.Clock.Now())
	}
	reportedWith := func(brokers int32) bool {
		records := []metadata.Record{&metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: 33}}
		for id := range brokers {
			records = append(records, brokerRecord(id+1))
		}
		d.h.Images.Publish(imageOf(t, records...))
		why, _ := d.TopicCreationFailure(protocol.ConsumerOffsetsTopic)
		return why != ""
	}
	require.False(t, reportedWith(1))
	fail()
	require.True(t, reportedWith(1))
	require.True(t, reportedWith(2))
	require.False(t, reportedWith(3))
	fail()
	require.True(t, reportedWith(3), "the controller has another reason, such as cordoned log directories")
}

func TestWaitingCreationsAndTheirFailuresTakeBoundedMemory(t *testing.T) {
	a, long := newAutoCreate(), strings.Repeat("x", 32_000)
	for i := range 1000 {
		name := fmt.Sprint("t", i)
		a.add(creation{names: []string{name}, pause: time.Minute,
			given: map[string]kmsg.CreateTopicsRequestTopic{name: {Topic: name, Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: long}}}}})
	}
	require.LessOrEqual(t, len(a.waiting), maxCreatingBytes/len(long)+1)
	a.add(creation{names: []string{protocol.ConsumerOffsetsTopic}})
	require.True(t, a.creating[protocol.ConsumerOffsetsTopic])

	now := time.Unix(1, 0)
	for _, n := range a.take() {
		a.done(n, map[string]failure{n.names[0]: failureOf(&long)}, now)
	}
	require.Zero(t, a.bytes)
	require.Len(t, a.failure("t0", now).why, protocol.CutMessageBytes)
}
