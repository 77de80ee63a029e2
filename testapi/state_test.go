package testapi_test

import (
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/dohle-io/dohle/dohletest"
)

// later calls a command in another goroutine, and returns when it waits.
func (r *rig) later(name, parameters string) <-chan string {
	done := make(chan string, 1)
	go func() { done <- r.call(name, parameters) }()
	synctest.Wait()
	require.Empty(r, done, "%s did not wait", name)
	return done
}

func TestAWaitForATopicEndsWhenItIsCreated(t *testing.T) {
	inBubble(t, func(r *rig, _ *dohletest.Broker) {
		ready := r.later("waitTopicReady", `{"topic":"orders"}`)
		began := time.Now()
		c := r.client(kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic("orders"))
		defer c.Close()
		require.NoError(t, c.ProduceSync(r.Context(), kgo.StringRecord("1")).FirstErr())
		require.JSONEq(t, `{"partitions":3}`, <-ready)
		require.Less(t, time.Since(began), time.Second)
		require.Equal(t, "topic orders has 3 partitions, not 4", r.rejected(http.StatusGatewayTimeout, "waitTopicReady", `{"topic":"orders","partitions":4,"timeoutMs":1}`))
	}, dohletest.Config("num.partitions", "3"))
}

func TestGroupsAreWaitedForAndExpired(t *testing.T) {
	inBubble(t, func(r *rig, _ *dohletest.Broker) {
		require.Equal(t, "group billing does not exist", r.rejected(http.StatusGatewayTimeout, "waitGroupStable", `{"group":"billing","timeoutMs":1}`))
		stable := r.later("waitGroupStable", `{"group":"billing","members":2}`)
		for range 2 {
			c := r.client(kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("billing"))
			defer c.Close()
		}
		var members struct{ Members []string }
		require.NoError(t, json.Unmarshal([]byte(<-stable), &members))
		require.Len(t, members.Members, 2)

		gone, _ := json.Marshal(map[string]any{"group": "billing", "members": members.Members[:1]})
		require.JSONEq(t, `{"members":["`+members.Members[0]+`"]}`, r.call("expireMembers", string(gone)))
		r.call("waitGroupStable", `{"group":"billing","members":2}`) // it has joined again
		require.JSONEq(t, `{"members":[]}`, r.call("expireMembers", `{"group":"nobody"}`))
	}, dohletest.Topic("orders", 2))
}

func TestAWaitForLagZeroEndsWithTheLastCommit(t *testing.T) {
	inBubble(t, func(r *rig, _ *dohletest.Broker) {
		lag := func() string {
			return r.rejected(http.StatusGatewayTimeout, "waitGroupCaughtUp", `{"group":"billing","timeoutMs":1}`)
		}
		require.Equal(t, "group billing does not exist, or it subscribes to no existing topic and has committed no offset", lag())
		r.write("orders", "1", "2", "3")
		c := r.client(kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("billing"), kgo.DisableAutoCommit())
		defer c.Close()
		r.read(c, 2)
		require.NoError(t, c.CommitUncommittedOffsets(r.Context()))
		require.Equal(t, "group billing has committed offset 2 of orders-0, which ends at 3", lag())
		caughtUp := r.later("waitGroupCaughtUp", `{"group":"billing"}`)
		r.read(c, 1)
		require.NoError(t, c.CommitUncommittedOffsets(r.Context()))
		require.Equal(t, "{}", <-caughtUp)

		p := r.client(kgo.TransactionalID("pay"), kgo.DefaultProduceTopic("orders"))
		defer p.Close()
		require.NoError(t, p.BeginTransaction())
		require.NoError(t, p.ProduceSync(r.Context(), kgo.StringRecord("4")).FirstErr())
		require.NoError(t, p.EndTransaction(r.Context(), kgo.TryCommit))
		r.read(c, 1)
		require.NoError(t, c.CommitUncommittedOffsets(r.Context()))
		r.call("waitGroupCaughtUp", `{"group":"billing","topics":["orders"]}`) // the marker at the end is not for the client
		require.Equal(t, "there is no topic invoices", r.rejected(http.StatusGatewayTimeout, "waitGroupCaughtUp", `{"group":"billing","topics":["invoices"],"timeoutMs":1}`))
	}, dohletest.Topic("orders", 1))
}

func TestAWaitForLagZeroCoversTheSubscription(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{
		"classic":        {kgo.ConsumeTopics("orders", "refunds")},
		"consumer":       {kgo.ConsumeTopics("orders", "refunds"), kgo.ServerSideBalancer()},
		"consumer regex": {kgo.ConsumeTopics("orders|refunds"), kgo.ConsumeRegex(), kgo.ServerSideBalancer()},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(r *rig, b *dohletest.Broker) {
				r.write("orders", "1")
				r.write("refunds", "2")
				c := r.client(append(opts, kgo.ConsumerGroup("billing"), kgo.DisableAutoCommit())...)
				defer c.Close()
				r.read(c, 2)
				require.NoError(t, c.CommitRecords(r.Context(), &kgo.Record{Topic: "orders", LeaderEpoch: -1}))
				require.Equal(t, "group billing has committed no offset of refunds-0, which ends at 1",
					r.rejected(http.StatusGatewayTimeout, "waitGroupCaughtUp", `{"group":"billing","timeoutMs":1}`))
				b.WaitGroupCaughtUp("billing", "orders")
				require.NoError(t, c.CommitUncommittedOffsets(r.Context()))
				b.WaitGroupCaughtUp("billing")
			}, dohletest.Topic("orders", 1), dohletest.Topic("refunds", 1))
		})
	}
}

func TestTransactionsAreWaitedForAndExpired(t *testing.T) {
	inBubble(t, func(r *rig, _ *dohletest.Broker) {
		require.JSONEq(t, `{"expired":false}`, r.call("expireTransaction", `{"transactionalId":"pay"}`))
		p := r.client(kgo.TransactionalID("pay"), kgo.DefaultProduceTopic("orders"))
		defer p.Close()
		require.NoError(t, p.BeginTransaction())
		require.NoError(t, p.ProduceSync(r.Context(), kgo.StringRecord("1")).FirstErr())
		ended := r.later("waitTransactionEnd", `{"transactionalId":"pay"}`)
		require.JSONEq(t, `{"expired":true}`, r.call("expireTransaction", `{"transactionalId":"pay"}`))
		require.Equal(t, "{}", <-ended)
		require.ErrorIs(t, p.ProduceSync(r.Context(), kgo.StringRecord("2")).FirstErr(), kerr.InvalidProducerEpoch)
	}, dohletest.Topic("orders", 1))
}

func TestTimeMovesAndRetentionRuns(t *testing.T) {
	inBubble(t, func(r *rig, b *dohletest.Broker) {
		r.write("orders", "1", "2")
		var moved struct{ Now time.Time }
		require.NoError(t, json.Unmarshal([]byte(r.call("advanceTime", `{"ms":691200000}`)), &moved))
		require.Equal(t, 8*24*time.Hour, time.Until(moved.Now).Round(time.Minute))
		r.call("runRetention", "")
		r.write("orders", "3")
		c := r.client(kgo.ConsumeTopics("orders"))
		defer c.Close()
		require.Equal(t, []string{"3"}, r.read(c, 1))
	}, dohletest.Topic("orders", 1))
}

func TestCompactionKeepsTheNewestValues(t *testing.T) {
	inBubble(t, func(r *rig, _ *dohletest.Broker) {
		write := func(pairs ...string) {
			c := r.client(kgo.DefaultProduceTopic("accounts"))
			defer c.Close()
			for i := 0; i < len(pairs); i += 2 {
				require.NoError(t, c.ProduceSync(r.Context(), kgo.KeyStringRecord(pairs[i], pairs[i+1])).FirstErr())
			}
		}
		write("a", "1", "b", "1", "a", "2", "a", "3")
		require.Contains(t, r.call("runCompaction", ""), `"accounts-0"`)
		require.NotContains(t, r.call("runCompaction", ""), `"accounts-0"`, "there is nothing to do")
		write("b", "2")
		require.Contains(t, r.call("runCompaction", ""), `"accounts-0"`)
		c := r.client(kgo.ConsumeTopics("accounts"))
		defer c.Close()
		require.Equal(t, []string{"3", "2"}, r.read(c, 2))
	}, dohletest.Topic("accounts", 1, "cleanup.policy", "compact"), dohletest.Topic("orders", 1))
}

func TestWaitsSayWhy(t *testing.T) {
	inBubble(t, func(r *rig, _ *dohletest.Broker) {
		require.JSONEq(t, `{"waits":[]}`, r.call("listWaits", ""))
		waits := func() (why []string) {
			var list struct{ Waits []struct{ Why string } }
			require.NoError(t, json.Unmarshal([]byte(r.call("listWaits", "")), &list))
			for _, w := range list.Waits {
				why = append(why, regexp.MustCompile(`-[0-9a-f-]{36}|\d\d:\d\d:\d\d\.\d{3}`).ReplaceAllString(w.Why, "*"))
			}
			return why
		}
		member := func(id string) *kgo.Client {
			return r.client(kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("billing"), kgo.ClientID(id), kgo.Balancers(kgo.RangeBalancer()),
				kgo.DisableAutoCommit()) // its loop waits for a mutex while the client joins, which stops the bubble's clock
		}
		slow := member("slow")
		defer slow.Close()
		r.call("waitGroupStable", `{"group":"billing","members":1}`)
		r.call("delayRequests", `{"api":"JoinGroup","clientId":"slow","delayMs":20000,"count":1}`)
		quick := member("quick")
		defer quick.Close()
		time.Sleep(10 * time.Second)
		list := waits()
		require.Contains(t, list, "group billing waits for slow* to join again, until *")
		require.Contains(t, list, "group billing waits before it responds to the JoinGroup of member quick*: first slow* must join, until *")
		require.Contains(t, list, "JoinGroup of quick has had no response since *")
		r.call("waitGroupStable", `{"group":"billing","members":2}`)
		time.Sleep(100 * time.Millisecond)
		list = waits()
		require.True(t, slices.Contains(list, "Fetch of quick waits for records, until *") || slices.Contains(list, "Fetch of slow waits for records, until *"), list)

		p := r.client(kgo.TransactionalID("pay"), kgo.DefaultProduceTopic("orders"))
		defer p.Close()
		require.NoError(t, p.BeginTransaction())
		require.NoError(t, p.ProduceSync(r.Context(), kgo.StringRecord("1")).FirstErr())
		require.Contains(t, waits(), "the transaction of pay has been open since *: readers of committed records wait behind it in orders-0")
	}, dohletest.Topic("orders", 1))
}
