package quorum

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"

	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/record"
)

// Extensions of snapshot files. Kafka's names are <end offset, 20 digits>-<epoch, 10 digits>.checkpoint.
const (
	snapshotEnding = ".checkpoint"
	partEnding     = ".checkpoint.part"    // being written or fetched; deleted at open
	deletedEnding  = ".checkpoint.deleted" // deleted after a delay, or at open
	// installingEnding marks a fetched snapshot whose log was not truncated yet. Kafka ignores the file.
	installingEnding = ".installing"
)

const digitsOfOffset, digitsOfEpoch = 20, 10

// parseSnapshotName parses the name of a snapshot or one of its temporary files; ending is the extension.
func parseSnapshotName(name string) (id SnapshotID, ending string, ok bool) {
	const idLength = digitsOfOffset + 1 + digitsOfEpoch
	if len(name) <= idLength || name[digitsOfOffset] != '-' {
		return id, "", false
	}
	offset, err1 := strconv.ParseUint(name[:digitsOfOffset], 10, 63)
	epoch, err2 := strconv.ParseUint(name[digitsOfOffset+1:idLength], 10, 31)
	if err1 != nil || err2 != nil {
		return id, "", false
	}
	ending = name[idLength:]
	if strings.HasPrefix(ending, snapshotEnding) || ending == installingEnding {
		return SnapshotID{int64(offset), int32(epoch)}, ending, true
	}
	return id, "", false
}

// PartitionDir returns the name of the metadata log's directory.
func PartitionDir() string { return fmt.Sprintf("%s-%d", TopicName, Partition) }

// snapshotIDTag is the tagged field of the header record that repeats a snapshot's end offset and epoch, so that a file with
// the content of another snapshot is detected. Apache Kafka skips it and writes none.
const snapshotIDTag = 10_100

// Sizes of the header record's untagged fields, and of the content of snapshotIDTag.
const headerFieldsSize, snapshotIDSize = 2 + 8, 8 + 4

// snapshotIDPrefix is what precedes the id after the untagged fields: the number of tagged fields, the tag and the size.
var snapshotIDPrefix = append(binary.AppendUvarint([]byte{1}, snapshotIDTag), snapshotIDSize)

// snapshotHeader returns the value of the header record. That of 0-0.checkpoint is Kafka's; only that snapshot has epoch 0.
func snapshotHeader(id SnapshotID, lastTimestamp int64) []byte {
	h := record.NewSnapshotHeaderRecord()
	h.LastContainedLogTimestamp = lastTimestamp
	b := h.AppendTo(nil, 0)
	if id.isBootstrap() {
		return b
	}
	return protocol.AppendInt32(protocol.AppendInt64(append(b[:headerFieldsSize], snapshotIDPrefix...), id.EndOffset), id.Epoch)
}

// checkSnapshotID returns an error if first is the first batch of another snapshot than id. Without snapshotIDTag, only the
// epoch can be compared.
func checkSnapshotID(first record.Batch, id SnapshotID) error {
	for r, err := range first.Records(nil, maxControlBytes) {
		if err != nil {
			return err
		}
		if tag, ok := bytes.CutPrefix(r.Value[min(len(r.Value), headerFieldsSize):], snapshotIDPrefix); ok {
			in := protocol.NewReader(tag)
			if written := (SnapshotID{in.Int64(), in.Int32()}); written != id {
				return fmt.Errorf("it has the content of snapshot %s", written)
			}
			return nil
		}
	}
	if epoch := first.PartitionLeaderEpoch(); epoch != id.Epoch {
		return fmt.Errorf("it has the content of a snapshot of epoch %d", epoch)
	}
	return nil
}
