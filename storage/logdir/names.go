package logdir

import (
	"fmt"
	"math/rand/v2"
	"path"
	"strconv"
	"strings"

	"github.com/dohle-io/dohle/protocol"
)

// Names inside a log directory, beside those of the checkpoints.
const (
	CleanShutdownName   = ".kafka_cleanshutdown"
	lockName            = ".lock"
	metaPropertiesName  = "meta.properties"
	metadataTopicPrefix = "__cluster_metadata-"
)

// Kind is the state of a partition directory: the suffix of its name.
type Kind string

const (
	Current Kind = ""
	Deleted Kind = "-delete" // to be removed
	Stray   Kind = "-stray"  // quarantined: the broker does not load it, and removes it only if it has a CancelledName
	Future  Kind = "-future" // the target of a move between log directories
)

// FutureNameFits reports whether a partition can move to another log directory: the name of its future log's directory must
// not exceed 255 bytes, the limit of Kafka and of most file systems.
func FutureNameFits(tp protocol.TopicPartition) bool {
	return len(tp.String())+len(".")+32+len(Future) <= 255
}

// ParseName reads "topic-3", "topic-3.<32 hex digits>-delete", "-stray" or "-future".
func ParseName(name string) (tp protocol.TopicPartition, kind Kind, ok bool) {
	for _, k := range []Kind{Deleted, Stray, Future} {
		if dot := strings.LastIndexByte(name, '.'); dot >= 0 && strings.HasSuffix(name, string(k)) {
			name, kind = name[:dot], k
			break
		}
	}
	dash := strings.LastIndexByte(name, '-')
	if dash <= 0 {
		return tp, Current, false
	}
	n, err := strconv.ParseInt(name[dash+1:], 10, 32)
	if err != nil || n < 0 || strconv.FormatInt(n, 10) != name[dash+1:] {
		return tp, Current, false
	}
	tp = protocol.TopicPartition{Topic: name[:dash], Partition: int32(n)}
	return tp, kind, kind == Deleted || protocol.CheckTopicName(tp.Topic) == nil
}

// UniqueName returns a new name for a directory of tp of any kind but Current. It has at most 255 bytes, so a long topic name is cut.
func UniqueName(tp protocol.TopicPartition, kind Kind, rng *rand.Rand) string {
	return dirName(tp, fmt.Sprintf("%016x%016x%s", rng.Uint64(), rng.Uint64(), kind))
}

// cancelledSuffix ends the name of a Stray directory that is kept only for a limited time.
const cancelledSuffix = "-cancelled" + string(Stray)

// CancelledName is like UniqueName, for the quarantined log of a cancelled reassignment. The name contains nowMs.
func CancelledName(tp protocol.TopicPartition, nowMs int64, rng *rand.Rand) string {
	return dirName(tp, fmt.Sprintf("%d-%08x%s", nowMs, rng.Uint32(), cancelledSuffix))
}

// cancelledAt returns the time in a name from CancelledName; ok is false for any other name.
func cancelledAt(name string) (ms int64, ok bool) {
	_, err := fmt.Sscanf(path.Ext(name), ".%d-", &ms)
	return ms, err == nil && strings.HasSuffix(name, cancelledSuffix)
}

func dirName(tp protocol.TopicPartition, extension string) string {
	suffix := fmt.Sprintf("-%d.%s", tp.Partition, extension)
	return tp.Topic[:min(len(tp.Topic), 255-len(suffix))] + suffix
}

// isMetadataDir reports whether name is the directory of the quorum's log.
func isMetadataDir(name string) bool { return strings.HasPrefix(name, metadataTopicPrefix) }
