package dohletest_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/share/inflight"
	"github.com/dohle-io/dohle/dohletest"
)

var (
	jobs            = dohletest.Topic("jobs", 1)
	deadLetterTopic = dohletest.Topic("dlq.jobs", 1, "errors.deadletterqueue.group.enable", "true")
	withDeadLetters = []string{"errors.deadletterqueue.topic.name", "dlq.jobs", "errors.deadletterqueue.copy.record.enable", "true"}
)

func TestALockEndsOnTimeUnlessItIsRenewed(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), jobs, dohletest.MovableTime())
		id := shareJobs(t, b, 0)
		write(t, b, "jobs", 2)
		slow, other := newWorker(t, b, 1, id, "slow"), newWorker(t, b, 1, id, "other")
		require.Equal(t, "0-1#1", slow.fetch())
		began := time.Now()
		time.Sleep(20 * time.Second)
		require.NoError(t, slow.acknowledge(inflight.Renew, 1, 1))
		other.wait = time.Minute
		require.Equal(t, "0-0#2", other.fetch())
		require.InDelta(t, 30, time.Since(began).Seconds(), 0.01)
		require.ErrorIs(t, slow.acknowledge(inflight.Accept, 0, 1), kerr.InvalidRecordState)

		got := other.fetchLater()
		b.AdvanceTime(20 * time.Second)
		require.Equal(t, "1-1#2", <-got)
		require.InDelta(t, 30, time.Since(began).Seconds(), 0.01)
		require.Len(t, b.ListLocks(), 2)
		require.EqualValues(t, 2, b.ExpireLocks("workers", "other"))
		require.ErrorIs(t, other.acknowledge(inflight.Accept, 0, 1), kerr.InvalidRecordState)
	})
}

func TestWaitingMembersGetRecordsInTurn(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), jobs)
		id := shareJobs(t, b, 0)
		var got []<-chan string
		for i := range 4 {
			w := newWorker(t, b, 1, id, fmt.Sprint(i))
			if w.wait = time.Minute; i == 0 {
				w.minBytes = 10_000 // it must not hold up those behind it
			}
			got = append(got, w.fetchLater())
		}
		began := time.Now()
		for i := range 3 {
			write(t, b, "jobs", 1)
			require.Equal(t, fmt.Sprintf("%d-%d#1", i, i), <-got[i+1])
		}
		require.Less(t, time.Since(began), time.Second)
		require.Equal(t, "0-0#2 1-1#2 2-2#2", <-got[0])
	})
}

func TestAMemberThatFillsTheWindowCanSoonAcknowledge(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), jobs)
		id := shareJobs(t, b, 0, "share.partition.max.record.locks", "100")
		write(t, b, "jobs", 101)
		holder, other := newWorker(t, b, 1, id, "holder"), newWorker(t, b, 1, id, "other")
		waited := func(w *worker) time.Duration {
			began := time.Now()
			require.Empty(t, w.fetch())
			return time.Since(began).Round(10 * time.Millisecond)
		}
		require.Equal(t, "0-99#1", holder.fetch())
		require.Zero(t, waited(holder))
		time.Sleep(100 * time.Millisecond)
		require.Equal(t, 100*time.Millisecond, waited(holder))
		require.Equal(t, 200*time.Millisecond, waited(holder))
		require.Equal(t, time.Second, waited(other))
		require.Equal(t, time.Second, waited(holder))
		shareJobs(t, b, 0, "share.record.lock.duration.ms", "15000")
		require.Equal(t, time.Second, waited(holder))
	})
}

func TestAnAbandonedShareFetchGetsNoRecords(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), jobs)
		id := shareJobs(t, b, 0)
		abandoned, current := newWorker(t, b, 1, id, "a").fetchLater(), newWorker(t, b, 1, id, "a").fetchLater()
		write(t, b, "jobs", 1)
		require.Contains(t, <-abandoned, "SHARE_SESSION_NOT_FOUND")
		require.Equal(t, "0-0#1", <-current)
	})
}

func TestAMemberThatLosesItsPermissionsWhileItWaitsGetsNoRecords(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), jobs, dohletest.Config("allow.everyone.if.no.acl.found", "true"),
			dohletest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
		w := newWorker(t, b, 1, shareJobs(t, b, 0), "a")
		allow := func(op kadm.ACLOperation) {
			made, err := kadm.NewClient(w.client).CreateACLs(t.Context(), kadm.NewACLs().Topics("jobs").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:*").AllowHosts().Operations(op))
			require.NoError(t, err)
			require.NoError(t, made[0].Err)
			time.Sleep(100 * time.Millisecond)
		}
		got := w.fetchLater()
		allow(kadm.OpWrite) // and nothing else from now on
		write(t, b, "jobs", 1)
		require.Contains(t, <-got, "TOPIC_AUTHORIZATION_FAILED")
		allow(kadm.OpRead)
		require.Equal(t, "0-0#1", w.fetch())
	})
}

func TestShareSessionsAreLimitedAndEndWithTheirConnection(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), jobs, dohletest.Config("group.share.max.share.sessions", "1"), dohletest.Config("group.share.max.size", "1"))
		id := shareJobs(t, b, 0)
		write(t, b, "jobs", 1)
		first, second := newWorker(t, b, 1, id, "a"), newWorker(t, b, 1, id, "b")
		require.Equal(t, "0-0#1", first.fetch())
		require.Contains(t, second.fetch(), "SHARE_SESSION_LIMIT_REACHED")
		first.client.Close()
		time.Sleep(time.Millisecond)
		require.Equal(t, "0-0#2", second.fetch())
	})
}

func TestOffsetsThatWereResetAreObeyedWhateverFormerMembersDo(t *testing.T) {
	for _, c := range []struct {
		name         string
		start, reset int64
		closes       bool
	}{{"it closes its session and keeps the connection", 0, 1, true}, {"it hangs", 0, 0, false}, {"it has never got a record", -1, 0, true}} {
		t.Run(c.name, func(t *testing.T) {
			bubble(t, func(t *testing.T, n *dohletest.Network) {
				b := dohletest.Start(t, dohletest.Net(n), jobs)
				former := newWorker(t, b, 1, shareJobs(t, b, c.start), "former")
				write(t, b, "jobs", 2)
				if former.fetch(); c.closes {
					former.epoch = -1
				}
				require.NoError(t, former.acknowledge(inflight.Accept, 0, 1))
				next := newWorker(t, b, 1, shareJobs(t, b, c.reset), "next")
				got := next.fetch()
				if strings.HasPrefix(got, "NOT_LEADER") {
					got = next.fetch()
				}
				require.Equal(t, fmt.Sprintf("%d-1#1", c.reset), got)
			})
		})
	}
}

func TestAFormerMemberDoesNotUndoAResetOfOffsets(t *testing.T) {
	for name, act := range map[string]func(*worker){
		"its lock expires":      func(*worker) { time.Sleep(10 * time.Second) },
		"its connection closes": func(w *worker) { w.client.Close() },
		"it acknowledges":       func(w *worker) { _ = w.acknowledge(inflight.Accept, 1, 1) },
		"it closes its session": func(w *worker) {
			w.epoch = -1
			_ = w.acknowledge(inflight.Accept, 1, 1)
		},
		"it goes on": func(w *worker) {
			w.fetch()
			time.Sleep(time.Millisecond)
			_ = w.acknowledge(inflight.Accept, 1, 1)
			w.client.Close()
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, n *dohletest.Network) {
				b := dohletest.Start(t, dohletest.Net(n), jobs)
				former := newWorker(t, b, 1, shareJobs(t, b, 0), "former")
				write(t, b, "jobs", 2)
				require.Equal(t, "0-1#1", former.fetch())
				require.NoError(t, former.acknowledge(inflight.Accept, 0, 0))
				time.Sleep(25 * time.Second)
				require.Zero(t, ask[*kmsg.DeleteGroupsResponse](t, b, &kmsg.DeleteGroupsRequest{Groups: []string{"workers"}}).Groups[0].ErrorCode)
				next := newWorker(t, b, 1, shareJobs(t, b, 0), "next")
				act(former)
				time.Sleep(time.Second)
				require.Equal(t, "0-1#1", next.fetch())
			})
		})
	}
}

func TestAShareGroupThatBeginsOutsideTheLog(t *testing.T) {
	for start, want := range map[int64]string{-5: "0-1#1", 2: "", 3: ""} {
		bubble(t, func(t *testing.T, n *dohletest.Network) {
			log := &safeLog{}
			b := dohletest.Start(t, dohletest.Net(n), jobs, dohletest.Log(zerolog.New(log)))
			write(t, b, "jobs", 2)
			require.Equal(t, want, newWorker(t, b, 1, shareJobs(t, b, start), "a").fetch())
			b.Stop()
			require.Equal(t, start > 2, strings.Contains(log.String(), "beyond the log end"))
		})
	}
}

func TestALargeShareFetchDoesNotWait(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), jobs)
		id := shareJobs(t, b, 0)
		for _, c := range []struct {
			partitions, step, forgotten int32
			waits                       bool
		}{{10, 1, 10, true}, {300, 1, 0, false}, {5000, 0, 0, false}, {1, 1, 5000, false}} {
			req := &kmsg.ShareFetchRequest{GroupID: new("workers"), MemberID: new("a"), MaxWaitMillis: 1000, MinBytes: 1, MaxBytes: 1, MaxRecords: 1,
				Topics: []kmsg.ShareFetchRequestTopic{{TopicID: id}}, ForgottenTopicsData: []kmsg.ShareFetchRequestForgottenTopicsData{{Partitions: make([]int32, c.forgotten)}}}
			for i := range c.partitions {
				req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: i * c.step})
			}
			began := time.Now()
			require.Zero(t, ask[*kmsg.ShareFetchResponse](t, b, req).ErrorCode)
			require.Equal(t, c.waits, time.Since(began) >= time.Second, "%+v", c)
			time.Sleep(time.Millisecond) // the session ends with its connection
		}
	})
}

func TestOnlyRecordsGetDeadLettersAndARejectedOneCostsNoOthers(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), jobs, dohletest.Topic("dlq.jobs", 1, "errors.deadletterqueue.group.enable", "true", "cleanup.policy", "compact"))
		w := newWorker(t, b, 1, shareJobs(t, b, 0, withDeadLetters...), "a")
		c := client(t, b, kgo.TransactionalID("x"), kgo.DefaultProduceTopic("jobs"))
		defer c.Close()
		require.NoError(t, c.BeginTransaction())
		require.NoError(t, c.ProduceSync(t.Context(), kgo.KeyStringRecord("a", "first"), kgo.StringRecord("no key"), kgo.KeyStringRecord("b", "last")).FirstErr())
		require.NoError(t, c.EndTransaction(t.Context(), kgo.TryCommit))
		b.WaitTransactionEnd("x")
		require.Equal(t, "0-3#1", w.fetch())
		require.NoError(t, w.acknowledge(inflight.Reject, 0, 3))
		b.WaitShareGroupCaughtUp("workers", "jobs")
		require.Equal(t, []string{"0 first", "2 last"}, deadLetters(t, b))
	})
}

func TestAQuotaCostsNoDeliveries(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), jobs)
		w := newWorker(t, b, 1, shareJobs(t, b, 0), "a")
		write(t, b, "jobs", 30)
		setQuota(t, b, "client-id", "a", "consumer_byte_rate", 50)
		w.maxRecords = 1
		empty := 0
		for i := range int64(30) {
			got := w.fetch()
			for ; got == ""; got = w.fetch() {
				empty++
			}
			require.Equal(t, fmt.Sprintf("%d-%d#1", i, i), got)
			require.NoError(t, w.acknowledge(inflight.Accept, i, i))
		}
		require.Positive(t, empty)
	})
}

func TestShareGroupsSkipWhatIsAbortedOrDeleted(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), jobs)
		w := newWorker(t, b, 1, shareJobs(t, b, 0, "share.isolation.level", "read_committed", "share.partition.max.record.locks", "100"), "a")
		write(t, b, "jobs", 5)
		c := client(t, b, kgo.TransactionalID("x"), kgo.DefaultProduceTopic("jobs"))
		defer c.Close()
		_, err := kadm.NewClient(c).DeleteRecords(t.Context(), kadm.Offsets{"jobs": {0: {Topic: "jobs", At: 5}}})
		require.NoError(t, err)
		require.NoError(t, c.BeginTransaction())
		for range 250 {
			require.NoError(t, c.ProduceSync(t.Context(), kgo.StringRecord("aborted")).FirstErr())
		}
		write(t, b, "jobs", 1)
		require.Empty(t, w.fetch())
		got := w.fetchLater()
		require.NoError(t, c.EndTransaction(t.Context(), kgo.TryAbort))
		require.Equal(t, "255-256#1", <-got, "the record and the marker")
	})
}

func TestALargeAbortedBatchIsSkippedAsAWhole(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), jobs)
		w := newWorker(t, b, 1, shareJobs(t, b, 0, "share.isolation.level", "read_committed", "share.partition.max.record.locks", "100"), "a")
		c := client(t, b, kgo.TransactionalID("x"), kgo.DefaultProduceTopic("jobs"), kgo.ManualFlushing())
		defer c.Close()
		require.NoError(t, c.BeginTransaction())
		for range 5000 {
			c.Produce(t.Context(), kgo.StringRecord(""), nil)
		}
		require.NoError(t, c.Flush(t.Context()))
		require.NoError(t, c.EndTransaction(t.Context(), kgo.TryAbort))
		w.mode, w.maxRecords = 1, 1
		require.Equal(t, "5000-5000#1", w.fetch(), "the marker")
	})
}

func TestDeadLettersFitTheSegmentsOfTheirTopic(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), jobs, dohletest.Config("message.max.bytes", "2000000"),
			dohletest.Topic("dlq.jobs", 1, "errors.deadletterqueue.group.enable", "true", "segment.bytes", "1048576"))
		w := newWorker(t, b, 1, shareJobs(t, b, 0, withDeadLetters...), "a")
		c := client(t, b, kgo.ProducerBatchMaxBytes(2_000_000))
		defer c.Close()
		require.NoError(t, c.ProduceSync(t.Context(), &kgo.Record{Topic: "jobs", Value: make([]byte, 1<<20)}).FirstErr())
		require.Equal(t, "0-0#1", w.fetch())
		require.NoError(t, w.acknowledge(inflight.Reject, 0, 0))
		b.WaitShareGroupCaughtUp("workers", "jobs")
		require.Equal(t, []string{"0 "}, deadLetters(t, b))
	})
}

func TestDeadLettersFitTheirTopic(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), dohletest.Topic("jobs", 1, "max.message.bytes", "100000"),
			dohletest.Config("message.max.bytes", "2000"), dohletest.Config("errors.deadletterqueue.auto.create.topics.enable", "true"))
		w := newWorker(t, b, 1, shareJobs(t, b, 0, withDeadLetters...), "a")
		c := client(t, b, kgo.DefaultProduceTopic("jobs"))
		defer c.Close()
		fits := strings.Repeat("x", 1200)
		require.NoError(t, c.ProduceSync(t.Context(), kgo.StringRecord(fits), kgo.StringRecord(fits+fits), kgo.StringRecord("ok"), kgo.StringRecord(fits)).FirstErr())
		require.Equal(t, "0-3#1", w.fetch())
		require.NoError(t, w.acknowledge(inflight.Accept, 2, 2))
		_, err := w.request(false, inflight.Reject, acquired{LastOffset: 1}, acquired{FirstOffset: 3, LastOffset: 3})
		require.NoError(t, err)
		w.client.Close()
		b.WaitShareGroupCaughtUp("workers", "jobs")
		require.Equal(t, []string{"0 " + fits, "1 ", "3 " + fits}, deadLetters(t, b))
	})
}

// apart makes sure that the leader of "jobs" is not the share coordinator, and returns both.
func apart(t *testing.T, c *dohletest.Cluster) (leader, coordinator int) {
	coordinator = c.Leader("__share_group_state", 0)
	admin := client(t, c)
	defer admin.Close()
	others := []int32{int32(coordinator%3 + 1), int32((coordinator+1)%3 + 1)}
	_, err := kadm.NewClient(admin).AlterPartitionAssignments(t.Context(), kadm.AlterPartitionAssignmentsReq{"jobs": {0: others}})
	require.NoError(t, err)
	time.Sleep(time.Second)
	return c.Leader("jobs", 0), coordinator
}

func TestTheFirstRecordsOfAShareGroupSurviveItsLeader(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		c := dohletest.StartCluster(t, 3, dohletest.Net(n), jobs)
		id, leader := shareJobs(t, c.Broker(1), -1), c.Leader("jobs", 0)
		write(t, c, "jobs", 1)
		w := newWorker(t, c, leader, id, "a")
		require.Empty(t, w.fetch())
		write(t, c, "jobs", 1)
		require.Equal(t, "1-1#1", w.fetch())

		p, err := newWorker(t, c, leader%3+1, id, "b").request(true, 0)
		require.ErrorIs(t, err, kerr.NotLeaderForPartition)
		require.EqualValues(t, leader, p.CurrentLeader.LeaderID)

		c.Kill(leader)
		time.Sleep(15 * time.Second)
		require.Equal(t, "1-1#1", newWorker(t, c, c.Leader("jobs", 0), id, "a").fetch())
	})
}

func TestAcknowledgementsWaitForTheShareCoordinator(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		c := dohletest.StartCluster(t, 3, dohletest.Net(n), jobs)
		id := shareJobs(t, c.Broker(1), 0)
		leader, coordinator := apart(t, c)
		write(t, c, "jobs", 1)
		w := newWorker(t, c, leader, id, "a")
		require.Equal(t, "0-0#1", w.fetch())
		heal := dohletest.Intercept(c.Broker(coordinator), func(*kmsg.WriteShareGroupStateRequest) dohletest.Reaction { return dohletest.Drop() })
		require.ErrorIs(t, w.acknowledge(inflight.Accept, 0, 0), kerr.CoordinatorNotAvailable)
		w.wait = 20 * time.Second
		require.Empty(t, w.fetch())
		heal()
		c.Broker(leader).WaitShareGroupCaughtUp("workers", "jobs")
	})
}

func TestADeadLetterIsWrittenOnce(t *testing.T) {
	for _, step := range []string{"before the letter", "after the letter"} {
		t.Run("the leader dies "+step, func(t *testing.T) {
			bubble(t, func(t *testing.T, n *dohletest.Network) {
				c := dohletest.StartCluster(t, 3, dohletest.Net(n), jobs, deadLetterTopic)
				id := shareJobs(t, c.Broker(1), 0, withDeadLetters...)
				leader, coordinator := apart(t, c)
				write(t, c, "jobs", 3)
				w := newWorker(t, c, leader, id, "a")
				require.Equal(t, "0-2#1", w.fetch())
				require.NoError(t, w.acknowledge(inflight.Reject, 2, 2))
				time.Sleep(time.Second)
				heal := dohletest.Intercept(c.Broker(coordinator), func(req *kmsg.WriteShareGroupStateRequest) dohletest.Reaction {
					if b := req.Topics[0].Partitions[0].StateBatches; len(b) == 0 && step == "before the letter" || len(b) > 0 && b[0].DeliveryState == 4 {
						return dohletest.Drop()
					}
					return dohletest.Pass()
				})
				require.NoError(t, w.acknowledge(inflight.Reject, 0, 1))
				require.Len(t, deadLetters(t, c), map[string]int{"before the letter": 1, "after the letter": 3}[step])
				write(t, c, "dlq.jobs", 60) // those of other groups
				c.Kill(leader)
				heal()
				time.Sleep(15 * time.Second)
				require.Empty(t, newWorker(t, c, c.Leader("jobs", 0), id, "a").fetch())
				c.Broker(coordinator).WaitShareGroupCaughtUp("workers", "jobs")
				require.Equal(t, []string{"2 value 2", "0 value 0", "1 value 1"}, deadLetters(t, c))
			})
		})
	}
}

func TestADeadLetterAboutADeletedTopicDoesNotReplaceANewOne(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		c := dohletest.StartCluster(t, 1, dohletest.Net(n), deadLetterTopic)
		for _, value := range []string{"old", "new"} {
			createTopic(t, c.Broker(1), "jobs", 1)
			w := newWorker(t, c, 1, shareJobs(t, c.Broker(1), 0, withDeadLetters...), value)
			require.NoError(t, w.client.ProduceSync(t.Context(), &kgo.Record{Topic: "jobs", Value: []byte(value)}).FirstErr())
			require.Equal(t, "0-0#1", w.fetch())
			heal := dohletest.Intercept(c.Broker(1), func(*kmsg.ProduceRequest) dohletest.Reaction { return dohletest.Drop() })
			require.NoError(t, w.acknowledge(inflight.Reject, 0, 0))
			c.Stop(1)
			heal()
			c.Restart(1)
			w = newWorker(t, c, 1, w.topic, value)
			require.Empty(t, w.fetch())
			c.Broker(1).WaitShareGroupCaughtUp("workers", "jobs")
			_, err := kadm.NewClient(w.client).DeleteTopic(t.Context(), "jobs")
			require.NoError(t, err)
		}
		require.Equal(t, []string{"0 old", "0 new"}, deadLetters(t, c))
	})
}

// With this memory limit, requests have one slot for batches above 4 MiB. The search needs the letter and its original.
func TestALargeDeadLetterIsFoundWithLittleMemory(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1000 << 20))
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		c := dohletest.StartCluster(t, 1, dohletest.Net(n), jobs, deadLetterTopic)
		id := shareJobs(t, c.Broker(1), 0, withDeadLetters...)
		letter := &kgo.Record{Topic: "dlq.jobs", Value: make([]byte, 5<<20)}
		for _, h := range [][2]string{{"topic", "jobs"}, {"partition", "0"}, {"offset", "0"}, {"group", "workers"}} {
			letter.Headers = append(letter.Headers, kgo.RecordHeader{Key: "__dlq.errors." + h[0], Value: []byte(h[1])})
		}
		producer := client(t, c, kgo.ProducerBatchMaxBytes(6<<20), kgo.ProducerBatchCompression(kgo.SnappyCompression()))
		require.NoError(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "jobs", Value: letter.Value}, letter).FirstErr())
		producer.Close()
		w := newWorker(t, c, 1, id, "a")
		require.Equal(t, "0-0#1", w.fetch())
		heal := dohletest.Intercept(c.Broker(1), func(*kmsg.ProduceRequest) dohletest.Reaction { return dohletest.Drop() })
		require.NoError(t, w.acknowledge(inflight.Reject, 0, 0))
		c.Stop(1)
		heal()
		c.Restart(1)
		require.Empty(t, newWorker(t, c, 1, id, "a").fetch())
		c.Broker(1).WaitShareGroupCaughtUp("workers", "jobs")
		require.Equal(t, 1, len(deadLetters(t, c)))
	})
}

// A quota holds up the broker's requests, and they are carried out after it has stopped waiting for them.
func TestADeadLetterThatArrivesLateIsWrittenOnce(t *testing.T) {
	for _, rate := range []float64{10, 7, 2} {
		bubble(t, func(t *testing.T, n *dohletest.Network) {
			b := dohletest.Start(t, dohletest.Net(n), jobs, deadLetterTopic)
			w := newWorker(t, b, 1, shareJobs(t, b, 0, withDeadLetters...), "a")
			write(t, b, "jobs", 3)
			setQuota(t, b, "client-id", "dohle-1", "producer_byte_rate", rate)
			require.Equal(t, "0-2#1", w.fetch())
			for offset := range int64(3) {
				require.NoError(t, w.acknowledge(inflight.Reject, offset, offset))
				require.Len(t, deadLetters(t, b), 1)
			}
			time.Sleep(5 * time.Minute)
			require.Equal(t, []string{"0 value 0", "1 value 1", "2 value 2"}, deadLetters(t, b), "%v bytes a second", rate)
		})
	}
}

// Members accept, release, reject and forget records and lose their sessions, while records arrive and brokers are killed.
// Every tenth record is never accepted.
func TestAShareGroupWithEverythingAtOnce(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		const total = 400
		c := dohletest.StartCluster(t, 3, dohletest.Net(n), jobs, deadLetterTopic, dohletest.Config("min.insync.replicas", "2"),
			dohletest.Config("group.share.min.record.lock.duration.ms", "1000"), dohletest.Config("group.share.max.delivery.count.limit", "25"))
		id := shareJobs(t, c.Broker(1), 0, append(withDeadLetters, "share.record.lock.duration.ms", "2000", "share.delivery.count.limit", "25")...)
		var delivered, confirmed [total]atomic.Int32
		work := func(w *worker, r acquired) {
			for o := r.FirstOffset; o <= r.LastOffset; o++ {
				assert.Zero(t, confirmed[o].Load(), "offset %d is delivered after its acknowledgement", o)
				delivered[o].Add(1)
			}
			for o, began := r.FirstOffset, time.Now(); o <= r.LastOffset && time.Since(began) < time.Second; o++ {
				kind := inflight.Accept
				switch luck := rand.N(40); {
				case luck == 0:
					continue
				case luck < 5:
					kind = inflight.Release
				case o%10 == 0:
					kind = inflight.Reject
				}
				if w.acknowledge(kind, o, o) != nil {
					return
				}
				if kind != inflight.Release {
					assert.EqualValues(t, 1, confirmed[o].Add(1), "offset %d is acknowledged twice", o)
				}
			}
		}
		ctx, stop := context.WithCancel(t.Context())
		var members, producer sync.WaitGroup
		defer members.Wait()
		defer stop()
		for i := range 6 {
			w := newWorker(t, c, 1, id, fmt.Sprint(i))
			w.maxRecords = int32(1 + i)
			members.Go(func() {
				for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
					p, err := w.request(true, 0)
					if err != nil {
						w.broker, w.epoch = w.broker%3+1, 0
					}
					for _, r := range p.AcquiredRecords {
						work(w, r)
					}
				}
			})
		}
		producer.Go(func() {
			p := client(t, c, kgo.DefaultProduceTopic("jobs"))
			defer p.Close()
			for o := range total {
				p.Produce(ctx, kgo.StringRecord(fmt.Sprint(o)), func(_ *kgo.Record, err error) { assert.NoError(t, err) })
				time.Sleep(time.Duration(o%4/3) * 100 * time.Millisecond)
			}
			assert.NoError(t, p.Flush(ctx))
		})
		for _, topic := range []string{"jobs", "__share_group_state", "dlq.jobs", "jobs"} {
			time.Sleep(1010 * time.Millisecond) // when a batch arrives
			victim := c.Leader(topic, 0)
			c.Kill(victim)
			time.Sleep(490 * time.Millisecond)
			c.Restart(victim)
			c.WaitInSync(topic)
		}
		producer.Wait()
		c.Broker(1).WaitShareGroupCaughtUp("workers", "jobs")
		var want []string
		for o := range total {
			require.Positive(t, delivered[o].Load(), "offset %d is lost", o)
			if o%10 == 0 {
				want = append(want, fmt.Sprint(o, o))
			}
		}
		require.ElementsMatch(t, want, deadLetters(t, c))
	})
}
