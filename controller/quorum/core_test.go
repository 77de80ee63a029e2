package quorum

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/protocol/record"
)

func TestTruncateBelowTheHighWatermarkIsRejected(t *testing.T) {
	c := newCluster(1, 3, 0, 1)
	for _, m := range c.members {
		c.start(m)
	}
	core := c.members[0].core
	core.log.End, core.log.Epochs, core.hw = 10, []EpochStart{{1, 0, 0}}, 8
	require.False(t, core.truncate(1, 7))
	require.EqualValues(t, 10, core.log.End)
	core.truncate(1, 9)
	require.EqualValues(t, 9, core.log.End)
}

func TestFetchResponseAboutAnEarlierLogEndIsIgnored(t *testing.T) {
	c := newCluster(1, 3, 0, 1)
	for _, m := range c.members {
		c.start(m)
	}
	core := c.members[0].core
	core.state = ElectionState{Epoch: 1, LeaderID: 2, Voted: noReplica}
	core.endpoints = endpointOf(2)
	core.become(&follower{})
	core.log.End, core.log.Epochs = 12, []EpochStart{{1, 0, 0}}
	req := core.fetchRequest().(*kmsg.FetchRequest)
	core.log.End, core.hw = 10, 8
	resp := core.fetchResponse(req, 0)
	p := &resp.Topics[0].Partitions[0]
	p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = 2, 1
	p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset = 1, 7
	core.onFetchResponse(req, resp)
	require.EqualValues(t, 10, core.log.End)
	require.False(t, core.conflictsWith(2))
	core.onFetchResponse(core.fetchRequest().(*kmsg.FetchRequest), resp)
	require.True(t, core.conflictsWith(2), "a response for this log end offset counts")
}

// FuzzRequests sends requests and responses with any content to a leader and a follower. They must not panic or change
// what is committed.
func FuzzRequests(f *testing.F) {
	for _, key := range []int16{1, 52, 53, 54, 55, 59, 80, 81, 82} {
		req := kmsg.RequestForKey(key)
		req.SetVersion(req.MaxVersion())
		f.Add(key, req.MaxVersion(), req.AppendTo(nil), uint64(1))
	}
	f.Fuzz(func(t *testing.T, key, version int16, body []byte, seed uint64) {
		if len(body) > 1<<12 {
			return
		}
		switch key {
		case 1, 52, 53, 54, 55, 59, 80, 81, 82:
		default:
			return
		}
		req := kmsg.RequestForKey(key)
		if version < 0 || version > req.MaxVersion() {
			return
		}
		c := newCluster(seed, 3, 0, 1)
		for _, m := range c.members {
			c.start(m)
		}
		settle(c)
		rng := rand.New(rand.NewPCG(seed, 1))
		m := c.members[rng.IntN(3)]
		hw := m.core.HighWatermark()
		if rng.IntN(2) == 0 {
			req.SetVersion(version)
			if len(body) > 200 || req.ReadFrom(body) != nil {
				return
			}
			m.core.Step(m.now, Request{99, req})
		} else {
			resp := req.ResponseKind()
			resp.SetVersion(version)
			if len(body) > 200 || resp.ReadFrom(body) != nil {
				return
			}
			for _, x := range m.core.links.all {
				m.core.Step(m.now, Response{ID: x.id, Resp: resp})
			}
		}
		require.GreaterOrEqual(t, m.core.HighWatermark(), hw)
	})
}

// settle makes member 1 the leader of epoch 1.
func settle(c *cluster) {
	m := c.members[0]
	m.now = deadline(m.core.role)
	c.step(m, Tick{})
	for range 200 {
		if len(c.mail) == 0 {
			return
		}
		l := c.mail[0]
		c.mail = c.mail[1:]
		c.deliver(l)
	}
}

func TestUnreadableMembershipRecordsAreErrors(t *testing.T) {
	w := controlBatch(0, 1)
	addMembership(w, 1, math.MaxInt16, nil, false)
	_, err := membershipIn(mustBuild(w))
	require.ErrorContains(t, err, "kraft.version 32767")
	o := record.NewOptions()
	o.Control = true
	b := record.NewBuilder(o)
	b.AddControl(1, record.ControlVoters, []byte{1, 2, 3})
	_, err = membershipIn(mustBuild(b))
	require.Error(t, err)
}

func TestEndOffsetForEpochIsKafkas(t *testing.T) {
	l := LogView{Start: 5, End: 30, Epochs: []EpochStart{{2, 5, 0}, {4, 10, 0}, {7, 20, 0}}, Snapshots: []SnapshotID{{5, 2}}}
	for _, c := range []struct {
		epoch, e int32
		end      int64
	}{{1, 1, 5}, {2, 2, 10}, {3, 2, 10}, {4, 4, 20}, {6, 4, 20}, {7, 7, 30}, {9, 7, 30}} {
		e, end := l.endOffsetForEpoch(c.epoch)
		require.Equal(t, []any{c.e, c.end}, []any{e, end}, "epoch %d", c.epoch)
	}
	where, id := l.locate(4, 2)
	require.Equal(t, []any{positionSnapshot, SnapshotID{5, 2}}, []any{where, id})
	where, _ = l.locate(5, 2)
	require.Equal(t, positionValid, where)
	where, id = l.locate(12, 2)
	require.Equal(t, []any{positionDiverging, SnapshotID{10, 2}}, []any{where, id})
	l.raiseStart(15)
	require.Equal(t, []EpochStart{{4, 15, 0}, {7, 20, 0}}, l.Epochs)
	l.truncateTo(20)
	require.Equal(t, []EpochStart{{4, 15, 0}}, l.Epochs)
	require.EqualValues(t, 4, l.lastEpoch())
}

func TestTruncatingAVotersRecordRestoresTheOldVoters(t *testing.T) {
	set := func(ids ...int32) VoterSet {
		var s []Voter
		for _, id := range ids {
			s = append(s, Voter{ID: id})
		}
		return NewVoterSet(s)
	}
	h := voterHistory{static: set(9)}
	voters := func() []int32 { s, _, _ := h.voters(); return s.ids() }
	require.Equal(t, []int32{9}, voters())
	h.add(Membership{Offset: -1, Voters: set(1, 2), HasVoters: true, KRaftVersion: 1, HasVersion: true})
	h.add(Membership{Offset: 10, Voters: set(3, 1, 2), HasVoters: true})
	require.Equal(t, []int32{1, 2, 3}, voters()) // in force before it is committed
	at, _, _ := h.votersAt(9)
	require.Equal(t, []int32{1, 2}, at.ids())
	require.EqualValues(t, 1, h.versionAt(20))
	h.truncateTo(10)
	require.Equal(t, []int32{1, 2}, voters())
	h.truncateTo(0)
	require.Equal(t, []int32{1, 2}, voters()) // the membership in a snapshot is never truncated
	h.reset()
	require.Equal(t, []int32{9}, voters())
	require.False(t, set(1).has(ReplicaKey{2, dirOf(2)}))
	require.True(t, set(2).has(ReplicaKey{2, dirOf(2)})) // a static voter has no directory id
	require.False(t, NewVoterSet([]Voter{{ID: 2, DirectoryID: dirOf(2)}}).has(ReplicaKey{2, dirOf(3)}))
}

// Controllers that were discovered are asked for the leader, by a node that does not know one. For all others they mean
// nothing.
func TestDiscoveredControllersAreOnlyAskedForTheLeader(t *testing.T) {
	c := newCluster(1, 3, 0, 1)
	for _, m := range c.members {
		c.start(m)
	}
	settle(c)
	elsewhere := Address{"elsewhere", 9093}
	for _, m := range c.members {
		before := m.core.Election()
		for _, s := range m.core.Step(m.now, Discovered{[]Address{elsewhere}}).Sends {
			require.NotEqual(t, elsewhere, s.To)
		}
		require.Equal(t, before, m.core.Election())
	}

	cfg := c.members[0].core.cfg
	cfg.Self, cfg.Observer, cfg.Bootstrap = ReplicaKey{ID: 9}, true, nil
	alone := NewCore(cfg, Stored{State: ElectionState{LeaderID: -1, Voted: noReplica}}, rand.New(rand.NewPCG(1, 1)))
	now := c.members[0].now
	require.Empty(t, alone.Step(now, Tick{}).Sends, "it knows nobody")
	sends := alone.Step(now, Discovered{[]Address{elsewhere}}).Sends
	require.Len(t, sends, 1)
	require.Equal(t, elsewhere, sends[0].To)
	require.IsType(t, (*kmsg.FetchRequest)(nil), sends[0].Req)
}

// A leader that resigns rejects requests and still names itself as the leader. Followers must back off before they retry.
func TestResponseWithNothingNewIsFollowedByAPause(t *testing.T) {
	c := newCluster(1, 3, 0, 1)
	for _, m := range c.members {
		c.start(m)
	}
	core := c.members[0].core
	notLeader := responseFields{code: kerr.NotLeaderForPartition.Code, leaderID: 2, epoch: 5, endpoints: endpointOf(2)}
	require.Equal(t, done, core.common(notLeader), "a new leader")
	require.Equal(t, dropped, core.common(notLeader))
	require.Equal(t, dropped, core.common(responseFields{code: kerr.UnknownLeaderEpoch.Code, leaderID: -1, epoch: 4}))
	notLeader.epoch++
	require.Equal(t, done, core.common(notLeader), "a new epoch")
}
