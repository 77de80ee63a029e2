package logdir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"strings"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage/segment"
)

// Contents is what a log directory holds at startup.
type Contents struct {
	Logs    []Entry  // at most one for each partition
	Deleted []string // paths of directories that were renamed for deletion
	// Cancelled holds the paths of the directories that have a CancelledName, with the broker time in ms of their renaming.
	Cancelled map[string]int64

	Clean bool // the last shutdown flushed and closed every log
	// BrokerEpoch is that of the last shutdown (KIP-966); -1 if it was not clean, or if something is missing or corrupt now.
	BrokerEpoch int64
	Digest      *uint32 // the digest passed to MarkCleanShutdown; nil if there is none
	// Gaps means that an operator has removed the recovery point checkpoint, the usual way to make Apache Kafka recover all
	// logs. Gaps in a compacted log then do not indicate lost data.
	Gaps bool
	// StartTopics holds the ids of the topics that have an Entry.LogStart above 0. If it is not nil, every LogStart is exact,
	// including 0. It is nil for a checkpoint written by Apache Kafka, which stores no ids and only those start offsets that
	// lie inside a segment.
	StartTopics map[protocol.UUID]bool
}

// Entry describes the directory of one log. Its offsets come from the checkpoints, and are 0 if a checkpoint has no entry.
type Entry struct {
	Partition protocol.TopicPartition
	Path      string
	Future    bool // the name ends in -future

	RecoveryPoint, LogStart, HighWatermark int64
}

// Scan removes the clean shutdown marker, reads the checkpoints and lists the logs, except the metadata log. It records a
// Loss for each partition that is in the checkpoints but has no directory. A corrupt checkpoint counts as empty; a checkpoint
// written by a newer release is an error.
func (d *Dir) Scan() (c Contents, err error) {
	if c.Clean, c.BrokerEpoch, err = d.takeCleanShutdown(); err != nil {
		return c, err
	}
	markerEpoch := c.BrokerEpoch
	var files [checkpointCount]Offsets
	var verified, unreadable [checkpointCount]bool
	for i := range checkpointCount {
		files[i], verified[i], err = d.read(i)
		if _, corrupt := errors.AsType[*segment.CorruptError](err); corrupt && (i == CleanerOffsets || !segment.IsNewer(err)) {
			d.o.Log.Warn().Err(err).Msg("corrupt checkpoint file ignored; it will be rewritten")
			d.Changed(i)
			c.BrokerEpoch, unreadable[i] = -1, true
		} else if err != nil {
			return c, err
		}
	}
	if digest, ok := files[RecoveryPoints][shutdownEntry(markerEpoch)]; ok {
		c.Digest = new(uint32(-digest))
	} else if c.Clean && verified[RecoveryPoints] {
		d.o.Log.Warn().Str("dir", d.path).Msg("checkpoints do not match the last clean shutdown; treating it as unclean")
		c.Clean, c.BrokerEpoch = false, -1
	}
	// A process that was killed while it started may have removed the marker without an fsync. After a power failure the marker
	// would be back, and still match the checkpoint.
	if points := files[RecoveryPoints]; !c.Clean && points != nil && (!verified[RecoveryPoints] || hasShutdownEntry(points)) {
		if err := d.o.FS.SyncDir(d.path); err != nil {
			return c, err
		}
	}
	if files[RecoveryPoints] == nil { // nothing shows whether logs are missing
		c.BrokerEpoch = -1
	}
	if verified[LogStarts] {
		c.StartTopics = topicsOf(files[LogStarts])
	} else {
		d.Changed(LogStarts)
	}
	maps.Copy(d.saved, files[RecoveryPoints])
	maps.Copy(d.cleaned, files[CleanerOffsets])
	maps.Copy(d.losses, files[Losses])
	c.Gaps = len(d.saved) == 0 && len(d.cleaned) > 0 && !unreadable[RecoveryPoints] // the cleaner writes the recovery points before anything else

	entries, err := d.o.FS.ReadDir(d.path)
	if err != nil {
		return c, err
	}
	c.Cancelled = map[string]int64{}
	present, renamed := map[protocol.TopicPartition]bool{}, map[protocol.TopicPartition]bool{}
	for _, e := range entries { // sorted, so that a log comes before its future log
		if !e.IsDir() || isMetadataDir(e.Name()) {
			continue
		}
		name := path.Join(d.path, e.Name())
		since, cancelled := cancelledAt(e.Name())
		switch tp, kind, ok := ParseName(e.Name()); {
		case !ok:
			d.o.Log.Warn().Str("path", name).Msg("ignoring a directory that is not a partition directory")
		case cancelled:
			renamed[tp], c.Cancelled[name] = true, since
		case kind == Stray:
			renamed[tp] = true
			d.o.Log.Warn().Str("path", name).Msg("quarantined log uses disk space until you delete it")
		case kind == Deleted:
			renamed[tp], c.Deleted = true, append(c.Deleted, name)
		case present[tp]: // a future log; the checkpoints describe only one log of a partition
			stray := strings.TrimSuffix(name, string(Future)) + string(Stray)
			d.o.Log.Warn().Str("path", name).Str("renamed_to", stray).AnErr("error", vfs.MoveDir(d.o.FS, name, stray)).
				Msg("found a second log of a partition in one log directory and quarantined it; delete it if it is not needed")
		default:
			present[tp] = true
			c.Logs = append(c.Logs, Entry{tp, name, kind == Future, files[RecoveryPoints][tp], files[LogStarts][tp], files[HighWatermarks][tp]})
		}
	}
	for _, file := range files[HighWatermarks:] {
		for tp := range file {
			if present[tp] || isMetadataDir(tp.String()) || strings.HasPrefix(tp.Topic, ownPrefix) && file[tp] <= 0 {
				continue
			}
			d.Remove(tp)
			// A crash can come between the renaming of a log and the next checkpoint.
			if end := max(files[RecoveryPoints][tp], files[HighWatermarks][tp]); end > 0 && (c.Clean || !renamed[tp]) && d.Loss(tp) == NoLoss {
				d.SetLoss(tp, Loss(end))
			}
		}
	}
	return c, nil
}

func hasShutdownEntry(points Offsets) bool {
	for tp := range points {
		if strings.HasPrefix(tp.Topic, shutdownPrefix) {
			return true
		}
	}
	return false
}

func topicsOf(starts Offsets) map[protocol.UUID]bool {
	topics := map[protocol.UUID]bool{}
	for tp := range starts {
		if text, ok := strings.CutPrefix(tp.Topic, topicPrefix); ok {
			id, _ := protocol.ParseUUID(text) // a real topic may also have this prefix, so errors are ignored
			topics[id] = true
		}
	}
	return topics
}

// read returns the content of a checkpoint, and whether it has a valid checksum.
func (d *Dir) read(c Checkpoint) (offsets Offsets, verified bool, err error) {
	name := path.Join(d.path, c.Name())
	b, err := vfs.ReadFile(d.o.FS, name, MaxCheckpointBytes)
	if isNotExist(err) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	offsets, err = ParseOffsets(name, b)
	return offsets, err == nil && bytes.Contains(b, []byte(checksumPrefix)), err
}

// takeCleanShutdown reads the marker and removes it durably, so that a crash from here on counts as an unclean shutdown. The epoch is
// -1 if it cannot be read, as in the empty markers of older Kafka releases.
func (d *Dir) takeCleanShutdown() (clean bool, brokerEpoch int64, err error) {
	name := path.Join(d.path, CleanShutdownName)
	b, err := vfs.ReadFile(d.o.FS, name, maxMetaFile)
	if isNotExist(err) {
		return false, -1, nil
	}
	var marker struct{ BrokerEpoch *int64 }
	brokerEpoch = -1
	if json.Unmarshal(b, &marker) == nil && marker.BrokerEpoch != nil {
		brokerEpoch = *marker.BrokerEpoch
	}
	if err := d.o.FS.Remove(name); err != nil {
		return false, -1, err
	}
	return err == nil, brokerEpoch, d.o.FS.SyncDir(d.path)
}

// MarkCleanShutdown writes the checkpoints and then the clean shutdown marker, which states that every log is flushed and
// closed. The next Scan returns digest, so that the caller can check that the logs are unchanged.
func (d *Dir) MarkCleanShutdown(brokerEpoch int64, digest uint32) error {
	d.mu.Lock()
	d.shutdown = &shutdown{brokerEpoch, digest}
	d.mu.Unlock()
	if err := d.WriteAll(); err != nil {
		return err
	}
	return vfs.WriteFileAtomic(d.o.FS, path.Join(d.path, CleanShutdownName), fmt.Appendf(nil, `{"version":0,"brokerEpoch":%d}`, brokerEpoch), true)
}
