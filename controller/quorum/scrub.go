package quorum

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"time"

	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/segment"
)

// Scrub reads the newest snapshot and the committed log from the disk. If they are corrupt, it starts a new segment and returns its
// base offset with corrupt true. The caller then writes a snapshot that ends above that offset, from the state that it has in
// memory, and the node deletes everything older. No other controller is needed, so this also works if all of them are corrupt.
func (n *Node) Scrub(ctx context.Context) (below int64, corrupt bool) {
	d := n.disk.Load()
	start, snapshots := d.log.LogStartOffset(), d.listSnapshots()
	cause := d.verify(ctx, snapshots, start, n.HighWatermark())
	if cause == nil {
		return 0, false
	}
	var rolled error
	if n.ask(context.Background(), func() {
		// Otherwise the files were deleted or replaced while they were read.
		if corrupt = d == n.disk.Load() && start == d.log.LogStartOffset() && slices.Equal(snapshots, d.listSnapshots()); corrupt {
			below, rolled = d.isolateCorrupt()
		}
	}) != nil || !corrupt {
		return 0, false
	}
	if rolled != nil {
		n.o.Log.Error().Err(rolled).AnErr("corruption", cause).
			Msg("the metadata log is corrupt, and a new segment cannot be created; the corruption is not repaired yet")
		return 0, false
	}
	n.o.Log.Warn().Err(cause).Msg(replacingCorrupt)
	return below, true
}

const replacingCorrupt = "the metadata log or its snapshot is corrupt; replacing both with a new snapshot from memory"

// isolateCorrupt starts a new segment and returns its base offset. The next snapshot above it deletes everything older.
func (d *disk) isolateCorrupt() (below int64, err error) {
	if err := d.log.Roll(); err != nil {
		return 0, err
	}
	below = d.log.LogEndOffset()
	d.corruptBelow = &below
	return below, nil
}

// repairTimeout limits the wait for a snapshot from memory. The snapshot needs a new committed record, and there is none if
// the followers that are needed for a majority cannot fetch past the corruption.
const repairTimeout = 30 * time.Second

// repairRequest says when a RepairListener was asked for a snapshot.
type repairRequest struct {
	epoch int32
	at    time.Time
}

// repairsFromMemory handles corruption that a read has found as Scrub does, so that the node stays a voter with all its
// records. It returns false if there is no RepairListener, or no snapshot after repairTimeout in one epoch.
func (l *loop) repairsFromMemory(cause error) bool {
	d, epoch := l.disk, l.core.state.Epoch
	if r := d.requested; r != nil && r.epoch == epoch {
		return l.now().Sub(r.at) < repairTimeout
	}
	listener := l.out.repairListener()
	if listener == nil {
		return false
	}
	below, err := d.isolateCorrupt()
	if err != nil {
		return false
	}
	d.requested = &repairRequest{epoch, l.now()}
	l.o.Log.Warn().Err(cause).Msg(replacingCorrupt)
	listener.LogCorrupt(below)
	return true
}

// verify reads the last of snapshots and the segments up to offset end, of which start is the lowest that must exist. It bypasses
// the page cache, and also storage.Log, which an unreadable sector would take offline. It returns nil if ctx ends.
func (d *disk) verify(ctx context.Context, snapshots []SnapshotID, start, end int64) error {
	if n := len(snapshots); n > 0 {
		if s, err := openSnapshot(d.fs, d.dir, snapshots[n-1], d.codecs); err == nil {
			vfs.DropCache(s.file, 0, s.size)
			s.close()
		}
		if err := d.verifySnapshot(snapshots[n-1], snapshotEnding); err != nil {
			return err
		}
	}
	entries, err := d.fs.ReadDir(d.dir)
	if err != nil {
		return err
	}
	next := start
	for _, e := range entries { // sorted, so the segments are in order
		if base, suffix, _ := segment.ParseName(e.Name()); suffix == segment.LogSuffix && base <= next && base < end {
			name := path.Join(d.dir, e.Name())
			if base, err = d.verifySegment(ctx, name, base, end); err != nil {
				return fmt.Errorf("%s at offset %d: %w", name, base, err)
			}
			next = max(next, base)
		}
	}
	if next < end && ctx.Err() == nil {
		return fmt.Errorf("metadata log %s: offset %d is missing", d.dir, next)
	}
	return nil
}

// verifySegment checks the batches of a segment that starts at offset, up to offset end, and returns the offset that it has reached.
func (d *disk) verifySegment(ctx context.Context, name string, offset, end int64) (int64, error) {
	f, err := d.fs.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return offset, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return offset, err
	}
	vfs.DropCache(f, 0, size)
	r := bufio.NewReaderSize(io.NewSectionReader(f, 0, size), 64<<10)
	var buf []byte
	for pos := int64(0); pos < size && offset < end && ctx.Err() == nil; pos += int64(len(buf)) {
		head, err := r.Peek(record.Overhead)
		if err != nil {
			return offset, err
		}
		n, err := record.StoredSize(head)
		if err != nil || n > maxSnapshotBatch {
			return offset, errors.New("invalid batch length")
		}
		buf = slices.Grow(buf[:0], n)[:n]
		if _, err := io.ReadFull(r, buf); err != nil {
			return offset, err
		}
		b, _, err := record.Next(buf)
		if err == nil {
			err = d.checkStored(b, offset)
		}
		if err != nil {
			return offset, err
		}
		offset = b.NextOffset()
	}
	return offset, nil
}

// dropCorrupt deletes the log and the snapshots before the new snapshot id, if that replaces the corruption that was found.
func (l *loop) dropCorrupt(id SnapshotID) error {
	d := l.disk
	if d.corruptBelow == nil || id.EndOffset <= *d.corruptBelow {
		return nil
	}
	d.corruptBelow, d.requested = nil, nil
	err := d.dropLogBelow(id.EndOffset)
	if err == nil {
		err = d.dropSnapshotsBefore(id)
	}
	if err != nil {
		return fmt.Errorf("deleting the corrupt metadata log: %w", err)
	}
	if !d.refetching {
		l.o.Alerts.Clear(alert.MetadataCorrupt, d.dir)
	}
	l.o.Log.Info().Stringer("snapshot", id).Msg("corrupt metadata log replaced by a snapshot")
	return nil
}
