package groups

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// The coordinator of three groups with eight members each moves from broker to broker, MOVES times (2 unless set; LONG=1
// 60): its broker is killed, its partition is reassigned, its broker is suspended. Members keep their partitions or get
// them back, and no committed offset decreases. The log shows how long members tried to commit, and how long no
// coordinator responded for a group, with the settings that docs/operations.md recommends.
func TestGroupCoordinatorFailover(t *testing.T) {
	moves := 2
	if harness.Exhaustive {
		moves = 60
	}
	if n, err := strconv.Atoi(os.Getenv("MOVES")); err == nil {
		moves = n
	}
	rng := rand.New(rand.NewPCG(harness.Seed(t, uint64(time.Now().UnixNano())), 0))
	nodes := harness.StartNodes(t, faultProps.With(harness.Props{"default.replication.factor": "3", "min.insync.replicas": "2", "offsets.topic.num.partitions": "1",
		"broker.session.timeout.ms": "500", "broker.heartbeat.interval.ms": "100", "controller.quorum.fetch.timeout.ms": "400", "controller.quorum.election.timeout.ms": "200"}), harness.StartDohle, harness.StartDohle, harness.StartDohle)
	c := &harness.Cluster{T: t, Nodes: nodes}
	f := &faults{t: t, rng: rng, bootstrap: c.Bootstrap(), impatient: true}
	gaps, waits := map[string][]time.Duration{}, map[string][]time.Duration{}
	f.run(func() {
		client, err := kgo.NewClient(harness.SeedBrokers(f.bootstrap), kgo.MetadataMinAge(10*time.Millisecond))
		harness.Must(t, err)
		defer client.Close()
		for i := range moves {
			var at int32
			harness.Eventually(t, harness.Timeout, "the group has a coordinator", func() bool { at = harness.CoordinatorOf(t, client, "range"); return at > 0 })
			n := nodes[at-1]
			how := []string{"killed", "reassigned", "suspended"}[i%3]
			moved := func() {
				began := time.Now()
				others := slices.Delete(slices.Clone(nodes), int(at-1), int(at)) // a suspended broker would keep the client waiting
				harness.Eventually(t, harness.Timeout, "another broker coordinates the group", func() bool {
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					defer cancel()
					client, err := kgo.NewClient(harness.SeedBrokers((&harness.Cluster{Nodes: others}).Bootstrap()))
					harness.Must(t, err)
					defer client.Close()
					if now := harness.CoordinatorOf(t, client, "range"); now == 0 || now == at {
						return false
					}
					_, err = committed(ctx, client, "range")
					return err == nil
				})
				gaps[how] = append(gaps[how], time.Since(began))
			}
			began := time.Now()
			switch how {
			case "killed":
				n.Kill()
				moved()
				n.Restart(t)
			case "reassigned":
				leadBy(t, client, at%3+1)
				moved()
			case "suspended":
				harness.Must(t, n.Cmd.Process.Signal(syscall.SIGSTOP))
				moved()
				harness.Must(t, n.Cmd.Process.Signal(syscall.SIGCONT))
			}
			f.stable(fmt.Sprintf("move %d from broker %d, %s", i, at, how))
			waits[how] = append(waits[how], f.longestCommit(began))
		}
	})
	for how, all := range gaps {
		slices.Sort(all)
		members := waits[how]
		slices.Sort(members)
		t.Logf("%s: another broker responded after %v at most, median %v of %d; members tried to commit for %v at most, median %v", how,
			all[len(all)-1], all[len(all)/2], len(all), members[len(members)-1], members[len(members)/2])
	}
}

// leadBy makes a broker the preferred leader of the offsets' partition, and elects it.
func leadBy(t *testing.T, client *kgo.Client, broker int32) {
	t.Helper()
	replicas := []int32{broker, broker%3 + 1, (broker+1)%3 + 1}
	move := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	move.TimeoutMillis = 10_000
	move.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "__consumer_offsets", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas}}}}
	harness.Eventually(t, harness.Timeout, "the replicas are reordered", func() bool {
		resp, err := move.RequestWith(t.Context(), client)
		harness.Must(t, err)
		if err = kerr.ErrorForCode(resp.ErrorCode); kerr.IsRetriable(err) { // with these timeouts a busy machine causes elections
			return false
		}
		harness.Must(t, err)
		harness.Must(t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
		return true
	})
	elect := kmsg.NewPtrElectLeadersRequest()
	elect.TimeoutMillis = 10_000
	elect.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "__consumer_offsets", Partitions: []int32{0}}}
	harness.Eventually(t, harness.Timeout, "the preferred replica is elected", func() bool {
		resp, err := elect.RequestWith(t.Context(), client)
		harness.Must(t, err)
		if kerr.IsRetriable(kerr.ErrorForCode(resp.ErrorCode)) {
			return false
		}
		code := resp.Topics[0].Partitions[0].ErrorCode
		return code == 0 || code == kerr.ElectionNotNeeded.Code
	})
}
