package storage

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage/logdir"
)

// File names inside a partition directory, beside those of the segments (package segment).
const (
	snapshotSuffix = ".snapshot" // follows an offset of twenty digits
	tempSuffix     = ".tmp"      // a file being replaced

	epochCheckpointName = "leader-epoch-checkpoint"
	partitionMetaName   = "partition.metadata"
)

const maxMetaFile = 64 << 10

// partitionMeta is the content of partition.metadata: the id of the topic that the directory belongs to (KIP-516). Apache
// Kafka reads only the first two lines. The third holds the partition number and a checksum, so that an id with a flipped bit
// is not read as another topic's id.
type partitionMeta struct {
	topicID   protocol.UUID
	partition int32 // -1 in a file written by Apache Kafka
}

const (
	partitionLine = "\npartition: "

	idSize        = 22
	kafkaMetaSize = len("version: 0\ntopic_id: ") + idSize
	metaSize      = kafkaMetaSize + len(partitionLine+"0123456789 crc32: 01234567")
)

func (m partitionMeta) encode() []byte {
	b := fmt.Appendf(nil, "version: 0\ntopic_id: %s%s%010d", m.topicID, partitionLine, m.partition)
	return fmt.Appendf(b, " crc32: %08x", crc32.ChecksumIEEE(b))
}

func (l *Log) encodeMeta() []byte { return partitionMeta{l.TopicID(), l.tp.Partition}.encode() }

func parsePartitionMeta(name string, b []byte) (m partitionMeta, err error) {
	head, id, ok := strings.Cut(strings.TrimSpace(string(b)), "\n")
	version, named := strings.CutPrefix(strings.TrimSpace(head), "version: ")
	id, rest, extended := strings.Cut(id, partitionLine)
	if ok && named && !extended {
		if err := logdir.KnownVersion(name, version); err != nil {
			return m, err
		}
	}
	if !ok || !named || !strings.HasPrefix(id, "topic_id: ") {
		return m, &CorruptError{File: name, Pos: -1, Reason: "not a partition.metadata of version 0"}
	}
	m.partition = -1
	if extended {
		n, _ := strconv.ParseInt(rest[:min(len(rest), 10)], 10, 32) // the comparison below rejects anything else
		m.partition = int32(n)
	}
	m.topicID, err = protocol.ParseUUID(strings.TrimSpace(strings.TrimPrefix(id, "topic_id: ")))
	if err != nil || extended && !bytes.Equal(b, m.encode()) {
		return partitionMeta{}, &CorruptError{File: name, Pos: -1, Reason: "invalid topic id or checksum"}
	}
	return m, nil
}

// repairPartitionMeta recovers the content of a partition.metadata file b that has one flipped bit or a torn last line. ok is
// false for other corruption.
func repairPartitionMeta(b []byte, partition int32) (m partitionMeta, ok bool) {
	if len(b) > kafkaMetaSize && len(b) < metaSize {
		m, err := parsePartitionMeta("", b[:kafkaMetaSize])
		m.partition = partition
		return m, err == nil && bytes.HasPrefix(m.encode(), b)
	}
	if len(b) != metaSize {
		return m, false
	}
	for bit := range 8 * metaSize {
		repaired := bytes.Clone(b)
		repaired[bit/8] ^= 1 << (bit % 8)
		if m, err := parsePartitionMeta("", repaired); err == nil && bytes.Equal(repaired, m.encode()) {
			return m, true
		}
	}
	return m, false
}

// BelongsToOtherTopic reports whether the partition.metadata of a log without a topic id, although corrupt, shows that id is not its id.
func (l *Log) BelongsToOtherTopic(id protocol.UUID) bool {
	b, _ := vfs.ReadFile(l.fs(), l.file(partitionMetaName), maxMetaFile) // an unreadable file shows nothing
	if len(b) < kafkaMetaSize {
		return false
	}
	want := partitionMeta{topicID: id}.encode()
	mostlyEqual := func(from, end int) bool {
		equal := 0
		for i := from; i < end; i++ {
			if b[i] == want[i] {
				equal++
			}
		}
		return 2*equal > end-from
	}
	return mostlyEqual(0, kafkaMetaSize-idSize) && !mostlyEqual(kafkaMetaSize-idSize, kafkaMetaSize) && !bytes.Contains(b, []byte{0, 0})
}

// parseEpochs reads "epoch start" lines; both numbers must increase from line to line.
func parseEpochs(name string, b []byte) (epochs, error) {
	if !epochChecksumMatches(b) {
		return nil, &CorruptError{File: name, Pos: -1, Reason: "the checksum does not match"}
	}
	lines, err := logdir.CheckpointLines(name, b)
	if err != nil {
		return nil, err
	}
	var out epochs
	for _, line := range lines {
		f := strings.Fields(line)
		if len(f) != 2 {
			return nil, &CorruptError{File: name, Pos: -1, Reason: fmt.Sprintf("line %q", line)}
		}
		epoch, err1 := strconv.ParseInt(f[0], 10, 32)
		start, err2 := strconv.ParseInt(f[1], 10, 64)
		if err1 != nil || err2 != nil || epoch < 0 || start < 0 {
			return nil, &CorruptError{File: name, Pos: -1, Reason: fmt.Sprintf("line %q", line)}
		}
		if n := len(out); n > 0 && (int64(out[n-1].epoch) >= epoch || out[n-1].start >= start) {
			return nil, &CorruptError{File: name, Pos: -1, Reason: "epochs are not in order"}
		}
		out = append(out, epochStart{int32(epoch), start})
	}
	return out, nil
}

func encodeEpochs(list epochs) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "0\n%d\n", len(list))
	for _, e := range list {
		fmt.Fprintf(&b, "%d %d\n", e.epoch, e.start)
	}
	if len(list) == 0 {
		return b.Bytes()
	}
	return withEpochChecksum(b.Bytes()[:b.Len()-1])
}

// epochChecksumSize is the number of bytes that follow the last entry of leader-epoch-checkpoint: 32 blanks and the newline.
const epochChecksumSize = 33

// withEpochChecksum ends the last line of a leader-epoch-checkpoint with the CRC-32 of text: a space for each 0 and a tab for each 1.
// Apache Kafka rejects further lines and fields, but ignores trailing blanks. A checksum in another file could not be replaced atomically
// with this one.
func withEpochChecksum(text []byte) []byte {
	sum, b := crc32.ChecksumIEEE(text), bytes.Clone(text)
	for bit := 31; bit >= 0; bit-- {
		b = append(b, " \t"[sum>>bit&1])
	}
	return append(b, '\n')
}

// epochChecksumMatches reports whether the checksum in the leader-epoch-checkpoint b is valid. It also returns true for a
// file written by Apache Kafka, which has no checksum and so at most one blank per line.
func epochChecksumMatches(b []byte) bool {
	if bytes.Count(b, []byte(" "))+bytes.Count(b, []byte("\t")) <= bytes.Count(b, []byte("\n")) {
		return true
	}
	return len(b) > epochChecksumSize && bytes.Equal(b, withEpochChecksum(b[:len(b)-epochChecksumSize]))
}
