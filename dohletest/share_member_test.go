package dohletest_test

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/share/inflight"
	"github.com/dohle-io/dohle/dohletest"
)

// worker is a member of the share group "workers" that reads partition 0 of "jobs", request by request.
type worker struct {
	t      *testing.T
	client *kgo.Client
	id     string
	topic  [16]byte
	broker int
	epoch  int32

	maxRecords, minBytes, maxBytes int32
	mode                           int8 // 1 = record_limit
	wait                           time.Duration
}

type acquired = kmsg.ShareFetchResponseTopicPartitionAcquiredRecord

// shareJobs configures the group with keys and values, and lets it begin "jobs" at an offset. It returns the topic's id.
func shareJobs(t *testing.T, b *dohletest.Broker, start int64, configs ...string) [16]byte {
	t.Helper()
	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alter.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "workers"}}
	for i := 0; i < len(configs); i += 2 {
		alter.Resources[0].Configs = append(alter.Resources[0].Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: configs[i], Value: &configs[i+1]})
	}
	require.Zero(t, ask[*kmsg.IncrementalAlterConfigsResponse](t, b, alter).Resources[0].ErrorCode)
	c := client(t, b)
	defer c.Close()
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID, req.Topics = "workers", []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: "jobs", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: start}}}}
	resp, err := req.RequestWith(t.Context(), c)
	for try := 0; try < 10 && err == nil && kerr.IsRetriable(kerr.ErrorForCode(resp.ErrorCode)); try++ { // the coordinator's topic is new
		time.Sleep(100 * time.Millisecond)
		resp, err = req.RequestWith(t.Context(), c)
	}
	require.NoError(t, err)
	require.Zero(t, resp.ErrorCode)
	require.Zero(t, resp.Topics[0].Partitions[0].ErrorCode)
	time.Sleep(time.Second)
	return topicIDs(t, b)["jobs"]
}

func newWorker(t *testing.T, s server, broker int, topic [16]byte, id string) *worker {
	w := &worker{t: t, client: client(t, s, kgo.ClientID(id), kgo.RequestTimeoutOverhead(time.Minute), kgo.ConnIdleTimeout(15*time.Minute)),
		id: id, topic: topic, broker: broker, maxRecords: 100, minBytes: 1, maxBytes: 1 << 20, wait: time.Second}
	t.Cleanup(w.client.Close)
	return w
}

// request sends a ShareFetch that acknowledges records, and with more asks for others. An error ends the session.
func (w *worker) request(more bool, kind int8, records ...acquired) (p kmsg.ShareFetchResponseTopicPartition, err error) {
	req, own := kmsg.NewPtrShareFetchRequest(), kmsg.NewShareFetchRequestTopicPartition()
	req.GroupID, req.MemberID, req.ShareSessionEpoch, req.IsRenewAck, req.MaxBytes = new("workers"), &w.id, w.epoch, kind == inflight.Renew, 0
	if more {
		req.MaxBytes, req.MinBytes, req.MaxRecords, req.BatchSize, req.MaxWaitMillis = w.maxBytes, w.minBytes, w.maxRecords, w.maxRecords, int32(w.wait.Milliseconds())
		req.ShareAcquireMode = w.mode
	}
	for _, r := range records {
		own.AcknowledgementBatches = append(own.AcknowledgementBatches,
			kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{FirstOffset: r.FirstOffset, LastOffset: r.LastOffset, AcknowledgeTypes: []int8{kind}})
	}
	req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: w.topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{own}}}
	resp, err := req.RequestWith(w.t.Context(), w.client.Broker(w.broker))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if w.epoch++; err != nil {
		w.epoch = 0
		return p, err
	}
	if len(resp.Topics) > 0 {
		p = resp.Topics[0].Partitions[0]
	}
	return p, kerr.ErrorForCode(cmp.Or(p.AcknowledgeErrorCode, p.ErrorCode))
}

// fetch returns the acquired records as "first-last#delivery", or the error.
func (w *worker) fetch() string {
	p, err := w.request(true, 0)
	if err != nil {
		return err.Error()
	}
	var list []string
	for _, r := range p.AcquiredRecords {
		list = append(list, fmt.Sprintf("%d-%d#%d", r.FirstOffset, r.LastOffset, r.DeliveryCount))
	}
	return strings.Join(list, " ")
}

// fetchLater begins a fetch, and returns when it waits.
func (w *worker) fetchLater() <-chan string {
	got := make(chan string, 1)
	go func() { got <- w.fetch() }()
	time.Sleep(time.Millisecond)
	return got
}

func (w *worker) acknowledge(kind int8, first, last int64) error {
	_, err := w.request(false, kind, acquired{FirstOffset: first, LastOffset: last})
	return err
}

// deadLetters returns the offset that each record of "dlq.jobs" is about, and its value.
func deadLetters(t *testing.T, s server) (list []string) {
	c := client(t, s, kgo.ConsumeTopics("dlq.jobs"))
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	for ctx.Err() == nil {
		for _, r := range c.PollFetches(ctx).Records() {
			if len(r.Headers) > 0 {
				list = append(list, fmt.Sprintf("%s %s", r.Headers[2].Value, r.Value))
			}
		}
	}
	return list
}
