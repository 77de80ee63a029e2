package sim

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/record"
)

// history is what the disk simulation knows of one partition, independently of any disk: what clients have written, and
// which of it a leader has committed. Committed records, which include all acknowledged ones, never change.
type history struct {
	topicID     protocol.UUID
	compacted   bool
	written     map[position]written
	committed   []written       // by offset
	epoch       int32           // of the last leader that committed a record
	epochStarts map[int32]int64 // log end offset of each leader at its election
	open        []int64         // producers whose transaction has a committed record and no committed marker
	decided     map[int64]bool  // producers for which a marker has been written, committed or not
	deleted     int64           // records below it may be deleted
	forgotten   int64           // all replicas have deleted the records below it, and still have the checkpoint that says so
	givenUp     int64           // the operator has accepted the loss of records below it, which were to be deleted
	removable   []bool          // by offset; see mayBeCompacted
}

// position identifies a record in all replicas.
type position struct {
	epoch  int32
	offset int64
}

// written is a record. Its value is unique in the simulation.
type written struct {
	epoch    int32
	key      byte
	value    uint32
	producer int64 // of a transaction; each has a producer of its own. Otherwise record.NoProducerID
	marker   bool
}

// commits reports whether the transaction of a producer ends with a commit.
func commits(producer int64) bool { return producer%2 == 0 }

func (h *history) end() int64 { return int64(len(h.committed)) }

func (h *history) commit(r written) {
	h.committed = append(h.committed, r)
	switch {
	case r.marker:
		h.open = slices.DeleteFunc(h.open, func(id int64) bool { return id == r.producer })
	case r.producer >= 0 && !slices.Contains(h.open, r.producer):
		h.open = append(h.open, r.producer)
	}
}

// mayBeCompacted reports whether compaction may remove a committed record: it is aborted, a marker, or a later record has its key.
func (h *history) mayBeCompacted(offset int64) bool {
	if !h.compacted {
		return false
	}
	if len(h.removable) != len(h.committed) {
		h.removable = make([]bool, len(h.committed))
		var later [keys]bool
		for at, r := range slices.Backward(h.committed) {
			switch {
			case r.marker:
				h.removable[at] = true
			case r.producer >= 0 && !h.decided[r.producer]:
			case r.producer >= 0 && !commits(r.producer):
				h.removable[at] = true
			default:
				h.removable[at], later[r.key] = later[r.key], true
			}
		}
	}
	return h.removable[offset]
}

// skips returns an error unless all committed records in [from, to) may have been removed by compaction.
func (h *history) skips(from, to int64) error {
	for at := max(from, h.givenUp); at < min(to, h.end()); at++ {
		if !h.mayBeCompacted(at) {
			return fmt.Errorf("the record at offset %d is missing", at)
		}
	}
	return nil
}

// continues returns an error unless a batch has the committed records from offset next up to its end.
func (h *history) continues(next int64, b record.Batch) error {
	if !b.VerifyCRC() {
		return fmt.Errorf("the batch at offset %d has a wrong checksum", b.BaseOffset())
	}
	if b.BaseOffset() < 0 || b.NextOffset() <= next {
		return fmt.Errorf("the batch at offset %d comes where %d is expected", b.BaseOffset(), next)
	}
	for r, err := range b.Records(nil, 1<<20) {
		if err != nil {
			return err
		}
		if r.Offset >= h.end() {
			break
		}
		got := written{epoch: b.PartitionLeaderEpoch(), producer: b.ProducerID(), marker: b.IsControl()}
		if !got.marker {
			got.key, got.value = r.Key[0], binary.BigEndian.Uint32(r.Value)
		}
		if got != h.committed[r.Offset] {
			return fmt.Errorf("offset %d has %+v instead of %+v", r.Offset, got, h.committed[r.Offset])
		}
		if err := h.skips(next, r.Offset); err != nil {
			return err
		}
		next = max(next, r.Offset+1)
	}
	return h.skips(next, b.NextOffset())
}
