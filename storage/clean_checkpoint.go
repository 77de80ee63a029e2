package storage

import (
	"path"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
)

// cleanedTo returns the offset below which a partition is clean, and false if it has never been cleaned. It is stored
// in the directory's cleaner-offset-checkpoint.
func (d *Dir) cleanedTo(tp protocol.TopicPartition) (int64, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	end, ok := d.cleaned[tp]
	return end, ok
}

func (d *Dir) setCleaned(tp protocol.TopicPartition, end int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.cleaned == nil {
		d.cleaned = map[protocol.TopicPartition]int64{}
	}
	d.cleaned[tp], d.cleanedMoved = end, true
}

// lowerCleaned lowers the checkpoint to offset, on the disk, before a truncation: records that are appended there later
// have not been cleaned.
func (d *Dir) lowerCleaned(tp protocol.TopicPartition, offset int64) error {
	end, ok := d.cleanedTo(tp)
	if !ok || end <= offset || d.store == nil {
		return nil
	}
	d.setCleaned(tp, offset)
	err := d.writeCleaned()
	if err != nil {
		d.setCleaned(tp, end)
	}
	return err
}

func (d *Dir) writeCleaned() error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	return d.writeCleanedHolding()
}

// writeCleanedHolding writes the checkpoint if it has changed. Call with writeMu held.
func (d *Dir) writeCleanedHolding() error {
	d.mu.Lock()
	moved := d.cleanedMoved
	d.cleanedMoved = false
	list := make([]offsetEntry, 0, len(d.cleaned))
	for tp, end := range d.cleaned {
		list = append(list, offsetEntry{tp, end})
	}
	d.mu.Unlock()
	if !moved {
		return nil
	}
	err := d.write(cleanerName, list)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.cleanedMoved = d.cleanedMoved || err != nil
	return err
}

// loadCleaned reads the checkpoint. A damaged one is ignored: all logs are cleaned again from their start.
func (d *Dir) loadCleaned() error {
	name := path.Join(d.path, cleanerName)
	b, err := vfs.ReadFile(d.store.o.FS, name, maxCheckpoint)
	if isNotExist(err) {
		return nil
	}
	if err != nil {
		return err
	}
	if d.cleaned, err = parseOffsets(name, b); err != nil {
		d.store.o.CleanerLog.Warn().Err(err).Msg("the cleaner's checkpoint is dropped: compacted logs are cleaned from their start")
		d.cleaned, d.cleanedMoved = nil, true
	}
	return nil
}

// raiseRecoveryPoint makes sure that the checkpoint on the disk has a recovery point of at least offset. The log's own
// must have been raised before.
func (d *Dir) raiseRecoveryPoint(tp protocol.TopicPartition, offset int64) error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	d.mu.Lock()
	low := d.saved[tp] < offset
	d.mu.Unlock()
	if !low {
		return nil
	}
	return d.writePointsHolding()
}
