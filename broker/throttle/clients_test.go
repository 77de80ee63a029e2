package throttle

import (
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/quota"
	"github.com/dohle-io/dohle/metadata"
)

const alice, bob = "User:alice", "User:bob"

// rig is a Clients whose clock moves only when it is advanced.
type rig struct {
	*Clients
	clock *clock.Movable
}

func inBubble(t *testing.T, test func(t *testing.T, r rig)) {
	synctest.Test(t, func(t *testing.T) {
		c := clock.NewMovable(clock.Machine)
		test(t, rig{newClients(c), c})
	})
}

func newClients(c clock.Clock) *Clients {
	w := quota.Windows{Number: 11, Length: time.Second}
	return NewClients(c, w, w)
}

func TestConnectionsOfAUserShareOneQuota(t *testing.T) {
	inBubble(t, func(t *testing.T, r rig) {
		r.Set(quotasOf(t, given{User: new("alice"), Most: 1000}))
		for i := range 10 {
			assert.Zero(t, r.Of(nil, alice, new(strconv.Itoa(i))).Use(Produced, 1000), "connection %d", i)
		}
		assert.Equal(t, time.Second, r.Of(nil, alice, new("one more")).Use(Produced, 1000))
		assert.Zero(t, r.Of(nil, bob, new("one more")).Use(Produced, 1e9))
	})
}

func TestAChangedQuotaHoldsFromTheNextRequest(t *testing.T) {
	inBubble(t, func(t *testing.T, r rig) {
		require.Nil(t, r.Of(nil, alice, new("app")))
		r.Set(quotasOf(t, given{ID: new(""), Most: 1e6}))
		client := r.Of(nil, alice, new("app"))
		require.Same(t, client, r.Of(client, alice, new("app")))
		assert.Zero(t, client.Use(Produced, 50_000))
		r.Set(quotasOf(t, given{ID: new(""), Most: 1000}))
		client = r.Of(client, alice, new("app"))
		assert.Equal(t, 40*time.Second, client.Use(Produced, 0), "what was used before the change counts")
		r.Set(quotasOf(t))
		require.Nil(t, r.Of(client, alice, new("app")))
	})
}

func TestAClientWithoutAnIDHasTheDefaultQuota(t *testing.T) {
	inBubble(t, func(t *testing.T, r rig) {
		r.Set(quotasOf(t, given{ID: new(""), Most: 1000}))
		assert.Equal(t, time.Second, r.Of(nil, alice, nil).Use(Produced, 11_000))
	})
}

func TestIdleClientsAreForgottenAndConnectionsGoOnSharing(t *testing.T) {
	inBubble(t, func(t *testing.T, r rig) {
		r.Set(quotasOf(t, given{ID: new(""), Most: 1000}))
		idle := r.Of(nil, alice, new("app"))
		idle.Use(Produced, 1000)
		for i := range 1000 {
			r.Of(nil, alice, new(strconv.Itoa(i))).Use(Produced, 1)
		}
		r.clock.Advance(6 * time.Second)
		r.Forget()
		require.Len(t, r.uses[Produced], 1001, "their use is still measured")
		r.clock.Advance(7 * time.Second)
		r.Forget()
		require.Empty(t, r.uses[Produced])
		other := r.Of(nil, alice, new("app"))
		assert.Zero(t, other.Use(Produced, 10_000))
		assert.Equal(t, time.Second, r.Of(idle, alice, new("app")).Use(Produced, 1000), "a connection from before")
	})
}

func TestTooManyMadeUpClientIDsOfAUserShareAQuota(t *testing.T) {
	inBubble(t, func(t *testing.T, r rig) {
		r.Set(quotasOf(t, given{ID: new(""), Most: 1000}))
		for i := range maxUses {
			r.Of(nil, alice, new(strconv.Itoa(i)))
		}
		assert.Zero(t, r.Of(nil, alice, new("first")).Use(Produced, 10_000))
		assert.Equal(t, time.Second, r.Of(nil, alice, new("second")).Use(Produced, 1000))
		assert.Zero(t, r.Of(nil, "User:bob", new("app")).Use(Produced, 10_000), "another user")
		assert.Zero(t, r.Connect("192.0.2.1"))
		assert.LessOrEqual(t, len(r.uses[Produced]), maxUses+2)
	})
}

func TestFetchedRecordsAreHeldBackUntilTheQuotaAllowsThem(t *testing.T) {
	inBubble(t, func(t *testing.T, r rig) {
		r.Set(quotasOf(t, given{User: new("alice"), Key: keys[Fetched], Most: 1000}))
		c := r.Of(nil, alice, nil)
		assert.Equal(t, 10_000, c.MaxFetchBytes())
		pause, send := c.Fetch(30_000, 0)
		assert.True(t, send, "one large batch must not stop a consumer for ever")
		assert.Equal(t, 20*time.Second, pause)
		pause, send = c.Fetch(10_000, 0)
		assert.False(t, send)
		assert.Equal(t, 30*time.Second, pause)
		r.clock.Advance(30 * time.Second)
		pause, send = c.Fetch(10_000, 0)
		assert.True(t, send)
		assert.Zero(t, pause)
	})
}

func TestRequestTimeIsHeldToItsPercentageOfAThread(t *testing.T) {
	inBubble(t, func(t *testing.T, r rig) {
		r.Set(quotasOf(t, given{User: new("alice"), Key: keys[Busy], Most: 1}))
		c := r.Of(nil, alice, nil)
		assert.Zero(t, c.Work(100*time.Millisecond))
		assert.Equal(t, 500*time.Millisecond, c.Work(5*time.Millisecond))
		assert.Equal(t, time.Second, c.Work(time.Minute), "a pause is at most a window")
		pause, send := c.Fetch(1, 0)
		assert.False(t, send, "who exceeds one quota gets no records")
		assert.Equal(t, time.Second, pause)
	})
}

func TestPartitionsAreChangedWithinTheQuota(t *testing.T) {
	inBubble(t, func(t *testing.T, r rig) {
		r.Set(quotasOf(t, given{User: new("alice"), Key: keys[Changed], Most: 2}))
		c := r.Of(nil, alice, nil)
		strict := c.Changes(true)
		assert.True(t, strict.Allow(32), "a change may exceed the quota")
		assert.Zero(t, strict.Pause())
		assert.False(t, strict.Allow(1), "the next one has to wait")
		assert.Equal(t, 5*time.Second, strict.Pause())
		r.clock.Advance(time.Second)
		assert.Equal(t, 4*time.Second, strict.Pause())

		old := c.Changes(false)
		assert.True(t, old.Allow(2), "a client that does not know the error only pauses")
		assert.Equal(t, 5*time.Second, old.Pause())
		assert.Nil(t, r.Of(nil, bob, nil).Changes(true))
		assert.Nil(t, (*Client)(nil).Changes(true))
	})
}

func TestALongDebtOfChangesIsNotForgotten(t *testing.T) {
	inBubble(t, func(t *testing.T, r rig) {
		r.Set(quotasOf(t, given{User: new("alice"), Key: keys[Changed], Most: 1}))
		require.True(t, r.Of(nil, alice, nil).Changes(true).Allow(1011))
		r.clock.Advance(990 * time.Second)
		r.Forget()
		require.False(t, r.Of(nil, alice, nil).Changes(true).Allow(1))
		r.clock.Advance(22 * time.Second)
		r.Forget()
		require.Empty(t, r.uses[Changed])
	})
}

func TestClientsThatMustPauseAreListed(t *testing.T) {
	inBubble(t, func(t *testing.T, r rig) {
		r.Set(quotasOf(t, given{User: new("alice"), Most: 1000}, given{User: new("bob"), Most: 1000}))
		require.Zero(t, r.Of(nil, alice, nil).Use(Produced, 1000))
		require.Empty(t, r.Throttled(10))
		pause := r.Of(nil, alice, nil).Use(Produced, 20_000)
		longer := r.Of(nil, bob, nil).Use(Produced, 50_000)
		list := r.Throttled(10)
		require.Len(t, list, 2)
		require.Equal(t, Throttled{Produced, metadata.QuotaEntity{User: named("bob")}, longer}, list[0])
		require.Equal(t, pause, list[1].Pause)
		require.Len(t, r.Throttled(1), 1)
		r.clock.Advance(time.Minute)
		require.Empty(t, r.Throttled(10))
	})
}

func TestAnAddressMakesConnectionsWithinItsQuota(t *testing.T) {
	inBubble(t, func(t *testing.T, r rig) {
		assert.Zero(t, r.Connect("192.0.2.1"))
		r.Set(quotasOf(t, given{IP: "", Key: keys[Connected], Most: 1}, given{IP: "::ffff:192.0.2.2", Key: keys[Connected], Most: 5}))
		count := func(ip string) (n int) {
			for range 100 {
				if r.Connect(ip) == 0 {
					n++
				}
			}
			return n
		}
		assert.Equal(t, 10, count("192.0.2.1"))
		assert.Equal(t, 50, count("192.0.2.2"))
		assert.Equal(t, 10, count("2001:db8::1"))
		r.clock.Advance(20 * time.Second)
		assert.Equal(t, 10, count("192.0.2.1"), "rejected connections did not count")
	})
}

// For the race detector: requests, changes of quotas and forgetting at once.
func TestManyClientsAtOnce(t *testing.T) {
	c := newClients(clock.Machine)
	quotas := [2]func(){
		func() {
			c.Set(quotasOf(t, given{ID: new(""), Most: 1000}, given{User: new("alice"), Key: keys[Fetched], Most: 1000}))
		},
		func() { c.Set(quotasOf(t)) },
	}
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			var client *Client
			for n := range 2000 {
				if client = c.Of(client, alice, new(strconv.Itoa(n%(i+1)))); client != nil {
					client.Use(Produced, 1)
					client.Fetch(1, time.Microsecond)
				}
				c.Connect("192.0.2.1")
				if n%100 == 0 {
					quotas[n/100%2]()
					c.Forget()
				}
			}
		})
	}
	all.Wait()
}

func BenchmarkOfWithoutQuotas(b *testing.B) {
	c := newClients(clock.Machine)
	id := new("app")
	for b.Loop() {
		c.Of(nil, alice, id)
	}
}

func BenchmarkUse(b *testing.B) {
	c := newClients(clock.Machine)
	c.Set(quotasOf(b, given{User: new(""), Most: 1e12}))
	b.RunParallel(func(pb *testing.PB) {
		var client *Client
		id := new("app")
		for pb.Next() {
			client = c.Of(client, alice, id)
			client.Use(Produced, 1)
		}
	})
}
