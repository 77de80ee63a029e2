package dohletest_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/dohle-io/dohle/dohletest"
)

// BenchmarkSmallRequests sends one small request at a time to a broker whose disk and network are in memory. Costs per request, such as
// those of the memory budgets, weigh most here. docs/security.md says how to get their share from a profile.
func BenchmarkSmallRequests(b *testing.B) {
	run := func(name string, opts []kgo.Opt, loop func(*testing.B, *kgo.Client)) {
		b.Run(name, func(b *testing.B) {
			network := dohletest.NewNetwork()
			broker := dohletest.Start(b, dohletest.Net(network), dohletest.Topic("t", 1))
			cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(broker.Bootstrap()), kgo.Dialer(network.Dial),
				kgo.DefaultProduceTopic("t"), kgo.ProducerLinger(0))...)
			require.NoError(b, err)
			defer cl.Close()
			loop(b, cl)
		})
	}
	produce := func(b *testing.B, cl *kgo.Client) {
		if err := cl.ProduceSync(b.Context(), &kgo.Record{Value: make([]byte, 200)}).FirstErr(); err != nil {
			b.Fatal(err)
		}
	}
	for name, codec := range map[string]kgo.CompressionCodec{"produce": kgo.NoCompression(), "compressed": kgo.SnappyCompression()} {
		run(name, []kgo.Opt{kgo.ProducerBatchCompression(codec)}, func(b *testing.B, cl *kgo.Client) {
			for b.Loop() {
				produce(b, cl)
			}
		})
	}
	run("fetch", []kgo.Opt{kgo.ConsumeTopics("t"), kgo.FetchMaxPartitionBytes(1)}, func(b *testing.B, cl *kgo.Client) {
		const batches = 1000 // each fetch returns one
		for range batches {
			produce(b, cl)
		}
		for b.Loop() {
			fetches := cl.PollFetches(b.Context())
			if err := fetches.Err(); err != nil {
				b.Fatal(err)
			}
			if records := fetches.Records(); len(records) > 0 && records[0].Offset >= batches-10 {
				cl.SetOffsets(map[string]map[int32]kgo.EpochOffset{"t": {0: {Epoch: -1}}})
			}
		}
	})
	run("commit", nil, func(b *testing.B, cl *kgo.Client) {
		var offsets kadm.Offsets
		offsets.AddOffset("t", 0, 0, -1)
		for admin := kadm.NewClient(cl); b.Loop(); {
			if err := admin.CommitAllOffsets(b.Context(), "g", offsets); err != nil {
				b.Fatal(err)
			}
		}
	})
}
