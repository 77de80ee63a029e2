package logdir

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage/segment"
)

// Checkpoints are text: a version line, a line with the number of entries, then one line per entry, each ended by a
// newline. Kafka creates them empty before the first write, so an empty file is an empty list.

// MaxCheckpointBytes limits the size of a checkpoint that is read.
const MaxCheckpointBytes = 256 << 20

// CheckpointLines returns the entries of a checkpoint. Errors: *segment.CorruptError, *segment.NewerError.
func CheckpointLines(name string, b []byte) ([]string, error) {
	if len(b) == 0 {
		return nil, nil
	}
	lines := strings.Split(strings.TrimSuffix(string(b), "\n"), "\n")
	if err := KnownVersion(name, strings.TrimSpace(lines[0])); err != nil {
		return nil, err
	}
	if len(lines) < 2 {
		return nil, &segment.CorruptError{File: name, Pos: -1, Reason: "the number of entries is missing"}
	}
	n, err := strconv.Atoi(strings.TrimSpace(lines[1]))
	if err != nil || n < 0 || n != len(lines)-2 || b[len(b)-1] != '\n' {
		return nil, &segment.CorruptError{File: name, Pos: -1, Reason: "wrong number of entries"}
	}
	return lines[2:], nil
}

// KnownVersion accepts version 0, the only one that exists. A higher version is reported as written by a newer release,
// anything else as corruption.
func KnownVersion(name, text string) error {
	if text == "0" {
		return nil
	}
	if v, err := strconv.Atoi(text); err == nil && v > 0 {
		return &segment.NewerError{CorruptError: segment.CorruptError{File: name, Pos: -1, Reason: fmt.Sprintf("version %d, but this "+
			"release reads version 0", v)}}
	}
	return &segment.CorruptError{File: name, Pos: 0, Reason: "unknown version"}
}

// ChecksumTopic names the last entry of an offset checkpoint that Dohle has written. Its offset is the negated CRC-32C of the lines
// before it. Apache Kafka ignores entries of partitions that it does not have, and writes no such entry.
const ChecksumTopic = "__dohle_checksum"

const checksumPrefix = ChecksumTopic + " 0 -"

// topicEntry and shutdownEntry are pseudo-partitions like ChecksumTopic. In LogStarts, a topicEntry holds the id of a topic
// whose offsets the file lists by name. In RecoveryPoints, a shutdownEntry identifies the clean shutdown marker that the file
// belongs to.
func topicEntry(id protocol.UUID) protocol.TopicPartition {
	return protocol.TopicPartition{Topic: topicPrefix + id.String()}
}

func shutdownEntry(brokerEpoch int64) protocol.TopicPartition {
	return protocol.TopicPartition{Topic: fmt.Sprint(shutdownPrefix, brokerEpoch)}
}

const (
	ownPrefix      = "__dohle_"
	topicPrefix    = ownPrefix + "topic."
	shutdownPrefix = ownPrefix + "shutdown."
)

func checksumLine(before []byte) []byte {
	return fmt.Appendf(nil, "%s%d\n", checksumPrefix, crc32.Checksum(before, crc32.MakeTable(crc32.Castagnoli)))
}

// ParseOffsets reads "topic partition offset" lines, and verifies the checksum if there is one. Errors are those of CheckpointLines.
func ParseOffsets(name string, b []byte) (Offsets, error) {
	if at := bytes.LastIndex(b, []byte(checksumPrefix)); at >= 0 && !bytes.Equal(b[at:], checksumLine(b[:at])) {
		return nil, &segment.CorruptError{File: name, Pos: -1, Reason: "wrong checksum"}
	}
	lines, err := CheckpointLines(name, b)
	if err != nil {
		return nil, err
	}
	out := make(Offsets, len(lines))
	for _, line := range lines {
		f := strings.Fields(line)
		if len(f) != 3 {
			return nil, &segment.CorruptError{File: name, Pos: -1, Reason: fmt.Sprintf("line %q", line)}
		}
		partition, err := strconv.ParseInt(f[1], 10, 32)
		if err != nil {
			return nil, &segment.CorruptError{File: name, Pos: -1, Reason: fmt.Sprintf("line %q", line)}
		}
		offset, err := strconv.ParseInt(f[2], 10, 64)
		if err != nil {
			return nil, &segment.CorruptError{File: name, Pos: -1, Reason: fmt.Sprintf("line %q", line)}
		}
		out[protocol.TopicPartition{Topic: f[0], Partition: int32(partition)}] = offset
	}
	delete(out, protocol.TopicPartition{Topic: ChecksumTopic})
	return out, nil
}

func encodeOffsets(offsets Offsets) []byte {
	b := fmt.Appendf(nil, "0\n%d\n", len(offsets)+1)
	for _, tp := range slices.SortedFunc(maps.Keys(offsets), protocol.TopicPartition.Compare) {
		b = append(append(b, tp.Topic...), ' ')
		b = append(strconv.AppendInt(b, int64(tp.Partition), 10), ' ')
		b = append(strconv.AppendInt(b, offsets[tp], 10), '\n')
	}
	return append(b, checksumLine(b)...)
}
