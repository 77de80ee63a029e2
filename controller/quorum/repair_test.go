package quorum

import (
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/compress"
)

// snapshot writes a snapshot with one value at a node's high watermark, and returns the name of its file.
func (s *site) snapshot(id int32, value string) string {
	n := s.nodes[id]
	at := SnapshotID{n.HighWatermark(), n.shown.Load().epoch}
	require.NoError(s.t, n.WriteSnapshot(at.EndOffset, at.Epoch, time.Now().UnixMilli(), func(add func([]byte) error) error { return add([]byte(value)) }))
	time.Sleep(time.Second) // for retention
	return path.Join(logDir, at.String()+snapshotEnding)
}

func (s *site) overwrite(id int32, name, content string) {
	require.NoError(s.t, vfs.WriteFile(s.opts[id].FS, name, []byte(content), true))
}

func TestSnapshotWithTheContentOfAnOlderOneIsCorrupt(t *testing.T) {
	for _, keepsLog := range []bool{true, false} {
		for _, bootstrap := range []bool{true, false} {
			onSite(t, 3, false, func(s *site) {
				if !keepsLog {
					s.edit(3, func(o *Options) { o.Limits.RetentionBytes = 1 })
				}
				s.start(1, 2, 3)
				older := s.files(3)[path.Join(logDir, SnapshotID{}.String()+snapshotEnding)]
				s.commit("a")
				if name := s.snapshot(3, "up to a"); !bootstrap {
					older = s.files(3)[name]
				}
				s.commit("b")
				newest := s.snapshot(3, "up to b")
				s.overwrite(3, newest, older)
				_, corrupt := s.nodes[3].Scrub(s.t.Context())
				require.True(s.t, corrupt)

				s.stop(3)
				s.start(3)
				require.Equal(s.t, !keepsLog, s.quarantined(3))
				if keepsLog {
					s.requireRecords("b", 3)
				} else {
					s.requireRecords("a b", 3)
				}
				s.requireAlerts(3)
			})
		}
	}
}

func TestKafkasSnapshotsAreCheckedAgainstTheEpochInTheirName(t *testing.T) {
	names, err := filepath.Glob("../../metadata/testdata/kafka-4.4.0/*" + snapshotEnding)
	require.NoError(t, err)
	require.NotEmpty(t, names)
	d := &disk{fs: vfs.NewMem(), dir: "d", codecs: compress.NewCodecs()}
	require.NoError(t, d.fs.MkdirAll(d.dir))
	for _, name := range names {
		b, err := os.ReadFile(name)
		require.NoError(t, err)
		id, _, _ := parseSnapshotName(filepath.Base(name))
		later := SnapshotID{id.EndOffset + 1, id.Epoch + 1}
		require.NoError(t, vfs.WriteFile(d.fs, d.snapshotName(id, snapshotEnding), b, false))
		require.NoError(t, vfs.WriteFile(d.fs, d.snapshotName(later, snapshotEnding), b, false))
		require.NoError(t, d.verifySnapshot(id, snapshotEnding))
		require.ErrorIs(t, d.verifySnapshot(later, snapshotEnding), errCorruptSnapshot)
	}
}

// repairer is a RepairListener that leaves the snapshot to the test.
type repairer struct {
	recorder
	requests chan int64
}

func (r *repairer) LogCorrupt(below int64) { r.requests <- below }

func (s *site) repairer(id int32) *repairer {
	r := &repairer{requests: make(chan int64, 100)}
	s.nodes[id].Subscribe(r)
	time.Sleep(time.Second)
	return r
}

func TestLeaderReplacesCorruptionThatAReplacedVoterAsksForFromMemory(t *testing.T) {
	const batchSize = 69
	for name, harm := range map[string]func(s *site, size int){
		"record":      func(s *site, size int) { s.flip(1, firstSegment, size-2, 1) },
		"base offset": func(s *site, size int) { s.flip(1, firstSegment, size-batchSize+7, 1) },
		"epoch":       func(s *site, size int) { s.flip(1, firstSegment, size-batchSize+15, 2) },
		"shortened": func(s *site, size int) {
			f, err := s.opts[1].FS.OpenFile(firstSegment, os.O_WRONLY, 0)
			require.NoError(s.t, err)
			require.NoError(s.t, f.Truncate(int64(size-batchSize)))
			require.NoError(s.t, f.Close())
		},
		"missing snapshot": func(s *site, _ int) { require.NoError(s.t, s.opts[1].FS.Remove(s.snapshot(1, "up to a"))) },
		"snapshot":         func(s *site, _ int) { s.flip(1, s.snapshot(1, "up to a"), 70, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, 3, false, func(s *site) {
				s.start(1, 2, 3)
				require.EqualValues(s.t, 1, s.commit("a"))
				r, end := s.repairer(1), s.nodes[1].LogEndOffset()
				harm(s, len(s.files(1)[firstSegment]))
				s.stop(2)
				s.wipe(2, false)
				s.edit(2, func(o *Options) { o.AutoJoin = true })
				s.start(2)
				require.False(s.t, s.quarantined(1))
				require.Len(s.t, r.requests, 1)
				require.Equal(s.t, end, <-r.requests)

				require.EqualValues(s.t, 1, s.commit("b"))
				s.snapshot(1, "up to b")
				time.Sleep(2 * repairTimeout)
				require.NotContains(s.t, s.files(1), firstSegment)
				require.Contains(s.t, strings.Join(s.nodes[2].heard.all(), " "), "up to b")
				s.stop(3, 1)
				s.start(1)
				s.commit("c") // with the new disk as a voter
				require.False(s.t, s.quarantined(1))
			})
		})
	}
}

func TestLeaderFetchesItsLogAgainIfNoSnapshotReplacesTheCorruption(t *testing.T) {
	onSite(t, 3, false, func(s *site) {
		s.start(1, 2, 3)
		require.EqualValues(s.t, 1, s.commit("a"))
		s.repairer(1)
		s.flip(1, firstSegment, len(s.files(1)[firstSegment])-2, 1)
		s.start(4)
		require.False(s.t, s.quarantined(1))
		time.Sleep(repairTimeout + 10*time.Second)
		require.True(s.t, s.quarantined(1))
		s.commit("b")
		s.requireRecords("a b", 1, 2, 3, 4)
	})
}

func TestCorruptionThatRetentionFindsIsReplacedFromMemory(t *testing.T) {
	onSite(t, 1, false, func(s *site) {
		s.start(1)
		s.commit("a")
		r, older := s.repairer(1), s.snapshot(1, "up to a")
		s.commit("b")
		s.flip(1, older, 70, 1)
		s.snapshot(1, "up to b")
		require.Len(s.t, r.requests, 1)
		s.commit("c")
		s.snapshot(1, "up to c")
		require.NotContains(s.t, s.files(1), older)
	})
}

// The former disk may have the only copy of a committed record, so the quorum must not elect a log without it.
func TestNewDiskDoesNotCompleteAUnanimousElection(t *testing.T) {
	onSite(t, 3, false, func(s *site) {
		s.start(1, 2, 3)
		s.stop(3)
		s.commit("a")
		s.stop(1, 2)
		former := s.opts[2]
		s.wipe(2, false)
		require.NoError(s.t, s.opts[1].FS.RemoveAll(logDir))
		s.start(1, 2, 3)
		time.Sleep(time.Minute)
		require.Empty(s.t, s.leaders())
		s.requireAlerts(1, alert.VoterRecovering)

		s.stop(2)
		s.opts[2] = former
		s.start(2)
		time.Sleep(10 * time.Second)
		s.commit("b")
		s.requireRecords("a b", 1, 2, 3)
	})
}
