package quorum

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/internal/cost"
	"github.com/dohle-io/dohle/internal/vfs"
)

const (
	logDir       = "data/__cluster_metadata-0"
	firstSegment = logDir + "/00000000000000000000.log"
)

// site runs Nodes on disks in memory, in a bubble. Node n listens at host n<id> unless its options say otherwise.
type site struct {
	t     *testing.T
	w     *wire
	opts  map[int32]Options
	nodes map[int32]*running
}

// onSite runs f with formatted, stopped voters 1 to n and a broker after them.
func onSite(t *testing.T, n int32, static bool, f func(*site)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, w: newWire(), opts: map[int32]Options{}, nodes: map[int32]*running{}}
		var ids []int32
		var voters []Voter
		var servers []string
		for id := range n {
			ids, voters = append(ids, id+1), append(voters, Voter{ID: id + 1, Endpoints: endpointOf(id + 1)})
			servers = append(servers, fmt.Sprintf("n%d:9093", id+1))
		}
		for id := int32(1); id <= n+1; id++ {
			o := testOptions(vfs.NewMem(), id, s.w)
			o.Observer, o.BootstrapServers, o.Timeouts.RetryBackoff = id > n, servers, 100*time.Millisecond
			if static {
				o.StaticVoters, o.BootstrapServers = voters, nil
				require.NoError(t, WriteBootstrap(o.FS, "data", Bootstrap{}))
			} else {
				format(t, o.FS, ids...)
			}
			s.opts[id] = o
		}
		defer func() {
			for id := range s.nodes {
				s.stop(id)
			}
		}()
		f(s)
	})
}

func (s *site) edit(id int32, f func(*Options)) {
	o := s.opts[id]
	f(&o)
	s.opts[id] = o
}

func (s *site) start(ids ...int32) {
	for _, id := range ids {
		s.edit(id, func(o *Options) { o.Alerts = alert.NewSet(zerolog.Nop()) })
		s.nodes[id] = run(s.t, s.opts[id], s.w)
	}
	time.Sleep(6 * time.Second)
}

func (s *site) stop(ids ...int32) {
	for _, id := range ids {
		s.nodes[id].kill(s.t, s.w)
		delete(s.nodes, id)
	}
}

// wipe gives a node an empty disk with another directory id. It is formatted without voters, or as the only one.
func (s *site) wipe(id int32, standalone bool) {
	s.edit(id, func(o *Options) {
		o.FS = vfs.NewMem()
		o.DirectoryID[1]++
		b := Bootstrap{}
		if standalone {
			b = Bootstrap{KRaftVersion: 1, Voters: []Voter{{ID: id, DirectoryID: o.DirectoryID, Endpoints: o.Endpoints, MaxVersion: 1}}}
		}
		require.NoError(s.t, WriteBootstrap(o.FS, "data", b))
	})
}

// image returns a function that puts the present files of a stopped node back.
func (s *site) image(id int32) func() {
	files := s.files(id)
	return func() {
		mem := vfs.NewMem()
		require.NoError(s.t, mem.MkdirAll(logDir))
		for name, b := range files {
			require.NoError(s.t, vfs.WriteFile(mem, name, []byte(b), true))
		}
		s.edit(id, func(o *Options) { o.FS = mem })
	}
}

func (s *site) files(id int32) map[string]string {
	entries, err := s.opts[id].FS.ReadDir(logDir)
	require.NoError(s.t, err)
	files := map[string]string{}
	for _, e := range entries {
		b, err := vfs.ReadFile(s.opts[id].FS, path.Join(logDir, e.Name()), 1<<20)
		require.NoError(s.t, err)
		files[path.Join(logDir, e.Name())] = string(b)
	}
	return files
}

// copyLog gives a stopped controller the log of a broker, as docs/lost-controllers.md describes.
func (s *site) copyLog(from, to int32) {
	require.NoError(s.t, s.opts[to].FS.Rename(logDir, logDir+".old-stray"))
	require.NoError(s.t, s.opts[to].FS.MkdirAll(logDir))
	for name, b := range s.files(from) {
		if path.Base(name) != quorumStateFile {
			require.NoError(s.t, vfs.WriteFile(s.opts[to].FS, name, []byte(b), true))
		}
	}
}

func (s *site) flip(id int32, name string, at int, mask byte) {
	b := []byte{s.files(id)[name][at] ^ mask}
	f, err := s.opts[id].FS.OpenFile(name, os.O_WRONLY, 0)
	require.NoError(s.t, err)
	_, err = f.WriteAt(b, int64(at))
	require.NoError(s.t, err)
	require.NoError(s.t, f.Close())
}

func (s *site) leaders() (ids []int32) {
	for id, n := range s.nodes {
		if n.shown.Load().leads {
			ids = append(ids, id)
		}
	}
	return ids
}

// commit commits a record through the only leader, and returns that.
func (s *site) commit(value string) int32 {
	s.t.Helper()
	require.Len(s.t, s.leaders(), 1)
	n := s.nodes[s.leaders()[0]]
	last, err := n.Append(s.t.Context(), n.shown.Load().epoch, values(value))
	require.NoError(s.t, err)
	time.Sleep(time.Second)
	require.Greater(s.t, n.HighWatermark(), last)
	return n.o.NodeID
}

// requireRecords checks which records the listeners of the nodes have got.
func (s *site) requireRecords(want string, ids ...int32) {
	s.t.Helper()
	for _, id := range ids {
		var got []string
		for _, line := range s.nodes[id].heard.all() {
			if _, value, ok := strings.Cut(line, ":"); ok {
				got = append(got, strings.TrimSuffix(value, "."))
			}
		}
		require.Equal(s.t, want, strings.Join(got, " "), "node %d", id)
	}
}

func (s *site) requireAlerts(id int32, want ...alert.Kind) {
	s.t.Helper()
	var got []alert.Kind
	for _, a := range s.opts[id].Alerts.Active() {
		got = append(got, a.Kind)
	}
	require.Equal(s.t, want, got, "node %d: %v", id, s.opts[id].Alerts.Active())
}

func (s *site) quarantined(id int32) bool {
	o := s.opts[id]
	_, dir := clusterEvidence(&o)
	return dir != ""
}

func TestNewClusterBeginsWhenAllItsVotersRun(t *testing.T) {
	onSite(t, 3, true, func(s *site) {
		s.start(1, 2)
		require.Empty(t, s.leaders())
		require.Contains(t, s.opts[1].Alerts.Active()[0].Reason, "waits for the controllers at n3:9093")
		s.nodes[3] = run(s.t, s.opts[3], s.w)
		time.Sleep(500 * time.Millisecond)
		s.commit("a")
		s.requireAlerts(1)
	})
}

func TestEmptyStaticVotersWaitForTheOnlyIntactReplica(t *testing.T) {
	onSite(t, 3, true, func(s *site) {
		s.start(1, 2, 3)
		s.stop(3)
		s.commit("a")
		s.stop(1, 2)
		s.wipe(1, false)
		s.start(1, 3) // 3 lags
		require.Empty(t, s.leaders())
		s.requireAlerts(1, alert.VoterRecovering)
		s.stop(3)
		s.wipe(3, false)
		s.start(3)
		require.Empty(t, s.leaders())
		s.start(2)
		s.commit("b")
		s.requireRecords("a b", 1, 2, 3)
		s.stop(2)
		time.Sleep(5 * time.Second)
		s.commit("c")
	})
}

func TestVoterFormattedAsANewClusterIsIgnoredAndJoins(t *testing.T) {
	for _, restarts := range []int{1, 4} { // with one, its epoch and offsets are those of the others
		onSite(t, 3, false, func(s *site) {
			s.start(1, 2, 3, 4)
			s.commit("a")
			s.stop(2, 3, 4, 1)
			s.wipe(1, true)
			for range restarts - 1 {
				s.start(1)
				s.stop(1)
			}
			s.start(1)
			s.commit("x")
			s.commit("y")
			s.start(2, 4)
			s.requireRecords("", 2, 4)
			s.requireAlerts(4, alert.MetadataConflict)
			_, _, _, known := s.nodes[4].Leader()
			require.False(t, known, "a broker must not register there")

			s.start(3)
			require.Len(t, s.nodes[1].done, 1)
			require.ErrorIs(t, <-s.nodes[1].done, errDisplaced)
			delete(s.nodes, 1)
			require.NoError(t, s.opts[1].FS.MkdirAll("data/made-meanwhile-0"))
			_, err := Open(s.opts[1])
			require.ErrorContains(t, err, setAsideCommand("data"))
			require.NoError(t, s.opts[1].FS.RemoveAll("data/made-meanwhile-0"))
			s.start(1)
			leader := s.commit("b")
			s.requireRecords("a b", 1, 2, 3, 4)
			require.True(t, s.quarantined(1))
			s.requireAlerts(1, alert.VoterReplaced)
			s.requireAlerts(leader, alert.VoterReplaced)
		})
	}
}

func TestVoterFormattedAsANewClusterBeginsNoneIfItCanKnowBetter(t *testing.T) {
	for name, prepare := range map[string]func(*site){
		"another controller runs": func(s *site) { s.start(2) },
		"in a container":          func(s *site) { s.edit(1, func(o *Options) { o.AwaitBootstrap = true }) },
		"it has partitions": func(s *site) {
			s.edit(1, func(o *Options) { o.LogDirs = []string{"disk2"} })
			require.NoError(s.t, s.opts[1].FS.MkdirAll("disk2/orders-0"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, 3, false, func(s *site) {
				s.start(1, 2, 3)
				s.commit("a")
				s.stop(1, 2, 3)
				s.wipe(1, true)
				s.edit(1, func(o *Options) { o.AutoJoin = true })
				prepare(s)
				s.start(1)
				require.Empty(t, s.leaders())
				s.requireAlerts(1, alert.VoterRecovering)
				if s.nodes[2] != nil {
					s.stop(2, 1)
					s.start(1)
					require.Empty(t, s.leaders(), "it remembers")
				}
				s.start(2, 3)
				time.Sleep(10 * time.Second)
				s.stop(2)
				time.Sleep(5 * time.Second)
				s.commit("b")
				s.requireRecords("a b", 1, 3)
			})
		})
	}
}

func TestContainersFormOneClusterWhenAllAreFormattedAsTheOnlyVoter(t *testing.T) {
	onSite(t, 3, false, func(s *site) {
		for id := int32(1); id <= 3; id++ {
			s.wipe(id, true)
			s.edit(id, func(o *Options) { o.AwaitBootstrap = true })
		}
		s.start(3, 2, 1)
		s.commit("a")
		s.requireRecords("a", 1, 2, 3)
	})
}

func TestRestoredVoterDoesNotElectALogWithoutWhatItAcknowledged(t *testing.T) {
	onSite(t, 3, false, func(s *site) {
		s.start(1, 2, 3)
		s.stop(2)
		restore := s.image(2)
		s.start(2)
		s.commit("a")
		s.stop(3)
		s.commit("b")
		s.stop(1, 2)
		restore()
		s.start(2, 3)
		require.Empty(t, s.leaders())
		s.requireAlerts(2, alert.VoterRecovering)
		s.start(1)
		s.requireRecords("a b", 1, 2, 3)
		s.requireAlerts(2)
	})
}

func TestBrokerKeepsWhatARestoredOnlyControllerLacks(t *testing.T) {
	for _, restarts := range []int{1, 3} { // with one, the epoch has the same number and more records
		onSite(t, 1, false, func(s *site) {
			s.start(1)
			s.stop(1)
			restore := s.image(1)
			s.start(1, 2)
			s.commit("a")
			s.stop(1, 2)
			before := s.files(2)[firstSegment]
			restore()
			for range restarts - 1 {
				s.start(1)
				s.stop(1)
			}
			s.start(1)
			s.commit("x")
			s.commit("y")
			s.start(2)
			s.requireRecords("", 2)
			s.requireAlerts(1, alert.MetadataConflict)
			s.requireAlerts(2, alert.MetadataConflict)
			require.NotContains(t, s.opts[2].Alerts.Active()[0].Remedy, setAsideCommand(s.opts[2].Dir), "this node's log is the good one")
			require.Equal(t, before, s.files(2)[firstSegment])

			s.stop(1, 2)
			s.copyLog(2, 1)
			s.start(1, 2)
			s.commit("b")
			s.requireRecords("a b", 1, 2)
		})
	}
}

func TestVoterRestoredFromWhenItWasAloneDoesNotStopTheQuorum(t *testing.T) {
	onSite(t, 3, false, func(s *site) {
		for id := int32(1); id <= 3; id++ {
			s.wipe(id, id == 1)
			s.edit(id, func(o *Options) { o.AutoJoin = true })
		}
		s.start(1)
		s.stop(1)
		restore := s.image(1)
		s.start(1, 2, 3)
		s.commit("a")
		s.stop(1, 2, 3)
		restore()
		for range 3 {
			s.start(1)
			s.stop(1)
		}
		s.start(1, 2, 3)
		time.Sleep(10 * time.Second)
		_, epoch, _, _ := s.nodes[2].Leader()
		s.commit("b")
		time.Sleep(time.Minute)
		_, later, _, _ := s.nodes[2].Leader()
		require.Equal(t, epoch, later)
		s.requireRecords("a b", 2, 3)
		s.requireAlerts(1, alert.MetadataConflict)

		s.stop(1)
		require.NoError(t, s.opts[1].FS.Rename(logDir, logDir+".old-stray"))
		s.start(1)
		s.requireRecords("a b", 1)
	})
}

func TestSecondNodeWithAVotersIDIsReported(t *testing.T) {
	for _, static := range []bool{false, true} {
		onSite(t, 3, static, func(s *site) {
			s.start(1, 2, 3)
			voters := s.nodes[1].members.Load().voters
			s.wipe(4, false)
			s.edit(4, func(o *Options) { o.NodeID, o.Observer, o.AutoJoin = 2, false, true })
			s.start(4)
			time.Sleep(10 * time.Second)
			require.Equal(t, voters, s.nodes[1].members.Load().voters)
			s.requireAlerts(1, alert.VoterDuplicate)
			s.commit("a")
		})
	}
}

func TestWipedVoterRejoinsAtOnceAndIsNoDuplicate(t *testing.T) {
	onSite(t, 3, false, func(s *site) {
		s.start(1, 2, 3)
		leader := s.commit("a")
		id := leader%3 + 1
		former := s.nodes[leader].members.Load().voters
		s.stop(id)
		s.wipe(id, false)
		s.edit(id, func(o *Options) { o.AutoJoin = true })
		s.edit(id, func(o *Options) { o.Alerts = alert.NewSet(zerolog.Nop()) })
		s.nodes[id] = run(s.t, s.opts[id], s.w)
		var weak time.Duration
		for range 1500 {
			time.Sleep(10 * time.Millisecond)
			if len(s.nodes[leader].members.Load().voters) < 3 {
				weak += 10 * time.Millisecond
			}
			for _, n := range []int32{leader, id} {
				for _, a := range s.opts[n].Alerts.Active() {
					require.NotEqual(s.t, alert.VoterDuplicate, a.Kind)
				}
			}
		}
		require.NotEqual(s.t, former, s.nodes[leader].members.Load().voters)
		require.Less(s.t, weak, 200*time.Millisecond)
	})
}

func TestQuorumFormsWhenAllAddressesHaveChanged(t *testing.T) {
	onSite(t, 3, false, func(s *site) {
		s.start(1, 2, 3, 4)
		s.commit("a")
		s.stop(1, 2, 3, 4)
		for id := int32(1); id <= 4; id++ {
			s.edit(id, func(o *Options) {
				o.Endpoints, o.BootstrapServers = endpointOf(id+10), []string{"n11:9093", "n12:9093", "n13:9093"}
				o.Transport = s.w.from(o.Endpoints[0].Host)
			})
		}
		s.start(2, 3, 4) // without the last leader
		s.commit("b")
		s.start(1)
		s.requireRecords("a b", 1, 2, 3, 4)
		for _, v := range s.nodes[4].members.Load().voters {
			require.Equal(t, endpointOf(v.ID+10), v.Endpoints)
		}
	})
}

// One bit is flipped in every file of a stopped voter in turn, at many positions and at all those of the last batch's header. It either
// does no harm or is noticed.
func TestVoterWithAFlippedBitNeverHasWrongRecords(t *testing.T) {
	onSite(t, 3, false, func(s *site) {
		s.start(1, 2, 3)
		s.commit("a")
		s.commit("b")
		s.stop(3)
		files, restore := s.files(3), s.image(3)
		lastBatch, repairs := len(files[firstSegment])-69, 0
		for name, content := range files {
			for at := range min(len(content), 500) {
				if at%23 != 0 && (name != firstSegment || at < lastBatch || at > lastBatch+17) {
					continue
				}
				restore()
				s.flip(3, name, at, 1<<(at%3))
				s.nodes[3] = run(s.t, s.opts[3], s.w)
				time.Sleep(300 * time.Millisecond)
				s.requireRecords("a b", 3)
				require.Equal(t, files[firstSegment], s.files(3)[firstSegment], "%s at %d", name, at)
				if s.quarantined(3) {
					repairs++
				}
				s.stop(3)
			}
		}
		require.Greater(t, repairs, 25)
	})
}

func TestRunningVoterRepairsItsDirectory(t *testing.T) {
	for name, harm := range map[string]func(s *site){
		"the leader's is removed": func(s *site) { require.NoError(s.t, s.opts[1].FS.RemoveAll(logDir)); s.nodes[1].CheckDir() },
		"a base offset that the leader is asked for": func(s *site) {
			s.flip(1, firstSegment, len(s.files(1)[firstSegment])-69+7, 1)
		},
		"a record that the leader is asked for": func(s *site) { s.flip(1, firstSegment, len(s.files(1)[firstSegment])-2, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, 3, false, func(s *site) {
				s.start(1, 2, 3)
				require.EqualValues(t, 1, s.commit("a"))
				harm(s)
				s.start(4)
				s.commit("b")
				s.requireRecords("a b", 1, 2, 3, 4)
				require.Equal(t, s.files(2)[firstSegment], s.files(1)[firstSegment])
				s.requireAlerts(1)
				s.stop(2)
				time.Sleep(5 * time.Second)
				s.commit("c")
			})
		})
	}
}

func TestVotersThatAreAllCorruptBeginNoEmptyCluster(t *testing.T) {
	onSite(t, 3, true, func(s *site) {
		s.start(1, 2, 3, 4)
		s.commit("a")
		s.stop(1, 2, 3, 4)
		for id := int32(1); id <= 3; id++ {
			s.flip(id, firstSegment, 70, 1)
		}
		s.start(1, 2, 3)
		require.Empty(t, s.leaders())
		s.requireAlerts(1, alert.MetadataCorrupt, alert.VoterRecovering)
		require.Contains(t, s.opts[1].Alerts.Active()[1].Reason, "has reached at least 2")

		s.stop(1, 2, 3)
		s.copyLog(4, 1)
		s.start(1, 2, 3)
		s.requireRecords("a", 1, 2, 3)
	})
}

func TestOnlyControllerSaysWhatIsLostAndChangesNothing(t *testing.T) {
	onSite(t, 1, true, func(s *site) {
		s.start(1)
		s.commit("a")
		s.stop(1)
		s.flip(1, firstSegment, len(s.files(1)[firstSegment])-2, 1)
		before := s.files(1)[firstSegment]
		_, err := Open(s.opts[1])
		require.ErrorContains(t, err, "committed up to offset 2")
		require.Equal(t, before, s.files(1)[firstSegment])
		require.False(t, s.quarantined(1))

		require.NoError(t, s.opts[1].FS.RemoveAll(logDir))
		require.NoError(t, s.opts[1].FS.MkdirAll("data/orders-0"))
		_, err = Open(s.opts[1])
		require.ErrorContains(t, err, "data/orders-0 shows")
	})
}

func TestCorruptSnapshotIsReplacedByTheLog(t *testing.T) {
	onSite(t, 1, false, func(s *site) {
		s.edit(1, func(o *Options) { o.Limits.RetentionAge = -1 })
		s.start(1)
		s.commit("a")
		require.NoError(t, s.nodes[1].WriteSnapshot(4, 1, 1, func(add func([]byte) error) error { return add([]byte("all")) }))
		s.stop(1)
		name := path.Join(logDir, SnapshotID{4, 1}.String())
		s.flip(1, name+snapshotEnding, len(s.files(1)[name+snapshotEnding])-80, 1)
		for range 2 {
			s.start(1)
			s.requireRecords("a", 1)
			s.stop(1)
		}
		require.Contains(t, s.files(1), name+".corrupt")
	})
}

func TestScrubbedCorruptionIsReplacedByASnapshotOnAllVoters(t *testing.T) {
	const batchSize = 69
	all := func(add func([]byte) error) error { return add([]byte("all")) }
	for _, ids := range [][]int32{{1}, {1, 2, 3}} {
		for _, c := range []struct {
			snapshot bool
			back     int // bytes before the end of the file
		}{{true, 80}, {false, 2}, {false, batchSize - 7}, {false, batchSize - 15}, {false, 2*batchSize + 2}} {
			onSite(t, int32(len(ids)), false, func(s *site) {
				s.start(ids...)
				n := s.nodes[s.commit("a")]
				old := SnapshotID{n.HighWatermark(), n.shown.Load().epoch}
				s.commit("b")
				name := firstSegment
				if c.snapshot {
					name = path.Join(logDir, old.String()+snapshotEnding)
				}
				for _, id := range ids {
					require.NoError(t, s.nodes[id].WriteSnapshot(old.EndOffset, old.Epoch, 1, all))
					synctest.Wait() // for retention
					_, corrupt := s.nodes[id].Scrub(t.Context())
					require.False(t, corrupt)
					s.flip(id, name, len(s.files(id)[name])-c.back, 1)
					below, corrupt := s.nodes[id].Scrub(t.Context())
					require.True(t, corrupt, "%+v", c)
					require.Equal(t, old.EndOffset+1, below)
				}
				s.commit("c")
				for _, id := range ids {
					require.NoError(t, s.nodes[id].WriteSnapshot(old.EndOffset+2, old.Epoch, 1, all))
					synctest.Wait() // for retention
					require.NotContains(t, s.files(id), name)
					_, corrupt := s.nodes[id].Scrub(t.Context())
					require.False(t, corrupt)
				}
				s.stop(ids...)
				s.start(ids...)
				s.commit("d")
				for _, id := range ids {
					require.Contains(t, strings.Join(s.nodes[id].heard.all(), " "), "all")
					require.False(t, s.quarantined(id))
				}
			})
		}
	}
}

func TestOnlyControllerStartsWithoutQuorumState(t *testing.T) {
	onSite(t, 1, false, func(s *site) {
		s.start(1)
		s.commit("a")
		s.stop(1)
		s.flip(1, logDir+"/quorum-state", strings.Index(s.files(1)[logDir+"/quorum-state"], `"leaderEpoch":`)+14, 1)
		_, err := Open(s.opts[1])
		require.ErrorContains(t, err, "fails its checksum. Restore the file or rename it")
		require.NoError(t, s.opts[1].FS.Rename(logDir+"/quorum-state", logDir+"/quorum-state.old"))
		s.start(1)
		s.requireRecords("a", 1)
	})
}

func FuzzMarksAndStatus(f *testing.F) {
	f.Add((&status{At: Address{"n1", 1}}).bytes())
	f.Add((&storedMarks{RecoveryPoint: 1}).bytes())
	f.Fuzz(func(t *testing.T, b []byte) {
		cost.Bounded(t, len(b), 16<<10, func() { _, _ = parseMarks(slices.Clip(b)); parseStatus(b) })
	})
}
