package quorum

import (
	"errors"
	"io/fs"
	"time"

	"github.com/dohle-io/dohle/internal/vfs"
)

// cleanEvery is the interval of retention checks.
const cleanEvery = time.Minute

// clean deletes old snapshots and the log below the oldest remaining one: while log and snapshots are larger than
// metadata.max.retention.bytes, and snapshots whose last record is older than the retention time. The newest snapshot
// always stays. It returns whether anything changed, and the files to delete later.
func (d *disk) clean(l Limits, nowMs int64) (changed bool, remove []string, err error) {
	ids := d.listSnapshots()
	if len(ids) < 2 {
		return false, nil, nil
	}
	sizes := make([]int64, len(ids))
	total := int64(0)
	for i, id := range ids {
		s, err := openSnapshot(d.fs, d.dir, id, d.codecs)
		if err != nil {
			return false, nil, err
		}
		sizes[i] = s.size
		total += s.size
		s.close()
	}
	first := 0
	for ; first < len(ids)-1; first++ {
		tooMuch := l.RetentionBytes >= 0 && d.log.Size()+total > l.RetentionBytes
		if !tooMuch {
			old, err := d.olderThan(ids[first], l.RetentionAge, nowMs)
			if err != nil {
				return false, nil, err
			}
			if !old {
				break
			}
		}
		if err := d.dropLogBelow(ids[first+1].EndOffset); err != nil {
			return false, nil, err
		}
		total -= sizes[first]
	}
	for _, id := range ids[:first] {
		gone := d.snapshotName(id, deletedEnding)
		err := d.fs.Rename(d.snapshotName(id, snapshotEnding), gone)
		if vfs.NoSpace(err) { // the disk is too full even for a longer file name
			err = d.fs.Remove(d.snapshotName(id, snapshotEnding))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false, nil, err
		}
		remove = append(remove, gone)
	}
	d.setSnapshots(ids[first:])
	return first > 0, remove, nil
}

// dropLogBelow raises the log start to offset, at which a snapshot ends, and deletes the segments below it.
func (d *disk) dropLogBelow(offset int64) error {
	if offset > d.log.LogStartOffset() {
		if err := d.log.IncrementLogStartOffset(offset); err != nil {
			return err
		}
	}
	_, err := d.log.DeleteSegmentsBefore(offset)
	return err
}

func (d *disk) olderThan(id SnapshotID, age time.Duration, nowMs int64) (bool, error) {
	if age < 0 {
		return false, nil
	}
	s, err := openSnapshot(d.fs, d.dir, id, d.codecs)
	if err != nil {
		return false, err
	}
	defer s.close()
	last, _, err := s.head(id)
	return err == nil && nowMs-last > age.Milliseconds(), err
}
