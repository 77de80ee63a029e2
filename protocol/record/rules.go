package record

import "github.com/dohle-io/dohle/protocol/compress"

// Origin says where an append comes from.
type Origin int8

// The origins, named as in Kafka's AppendOrigin.
const (
	Client      Origin = iota // everything is checked
	Coordinator               // a coordinator of this broker, also for markers: the header is not checked
	Raft                      // the metadata log: the batch header is not checked
	Follower                  // records fetched from the leader: only the CRC is checked
)

// Target is the compression.type of a topic: keep the producer's codec, or store with Codec.
type Target struct {
	Recompress bool // false: compression.type=producer
	Codec      compress.Codec
	Level      int // on the codec's scale (KIP-390), 0 its default
}

// Rules are the topic configs and request properties that a leader uses to validate a batch.
type Rules struct {
	Origin          Origin
	Compacted       bool          // cleanup.policy contains compact: every record needs a key
	TimestampType   TimestampType // message.timestamp.type
	BeforeMaxMs     int64         // message.timestamp.before.max.ms
	AfterMaxMs      int64         // message.timestamp.after.max.ms
	NowMs           int64         // broker time, ms since 1970
	ProduceVersion  int16         // of the request; 0 when there is none. zstd needs 7 (KIP-110)
	Target          Target        // compression.type
	MaxDecompressed int           // max.decompressed.message.bytes, of one record in a compressed batch; <= 0: no limit
	Partition       string        // "topic-3", for error texts
	Principal       string        // whose share of the decompression slots is used; empty: the node's own
}

// Info is the result of Validate.
type Info struct {
	// MaxTimestamp is the largest timestamp of the records in ms (-1 none), or the append time.
	MaxTimestamp int64
	// OffsetOfMaxTimestamp is the offset, relative to the base offset, of the first record with MaxTimestamp.
	// For origin Follower, which does not read records, it is the last offset.
	OffsetOfMaxTimestamp int32
	Records              int32
	// ReEncode means that the batch must be encoded again before it is stored, because the topic has another codec.
	ReEncode bool
}

// reencodes reports whether a batch is stored with another codec than it was sent with. Control batches are not
// changed.
func (r *Rules) reencodes(b Batch) bool {
	return r.Target.Recompress && r.Target.Codec != b.Codec() && r.Origin != Follower && !b.IsControl()
}

// Finish returns the batch as it is to be stored: with the topic's timestamp type and the correct max timestamp in the
// header (changed in place), or, when i.ReEncode is set, as a new batch. b must have passed Validate with the same
// rules, and i is the result. Base offset and leader epoch are kept; the caller sets them. A new batch may be larger
// than b: check its size again.
func (i Info) Finish(b Batch, rules Rules, c *compress.Codecs) (Batch, error) {
	if i.ReEncode {
		return Reencode(nil, b, rules, c)
	}
	if rules.Origin != Follower {
		b.setTimestamps(rules.TimestampType, i.MaxTimestamp)
	}
	return b, nil
}

// Reencode appends the batch b to dst, encoded with the codec and timestamp type of rules, and returns the new batch.
// Producer fields, flags, offsets, leader epoch and the records' own timestamps are kept; a delete horizon is not, as
// in Kafka.
func Reencode(dst []byte, b Batch, rules Rules, c *compress.Codecs) (Batch, error) {
	codec, level := b.Codec(), 0
	if rules.Target.Recompress {
		codec, level = rules.Target.Codec, rules.Target.Level
	}
	w := NewBuilder(Options{
		BaseOffset: b.BaseOffset(), LeaderEpoch: b.PartitionLeaderEpoch(),
		Codec: codec, Level: level, Codecs: c,
		TimestampType: rules.TimestampType, LogAppendTime: rules.NowMs,
		ProducerID: b.ProducerID(), ProducerEpoch: b.ProducerEpoch(), BaseSequence: b.BaseSequence(),
		Transactional: b.IsTransactional(), DeleteHorizon: NoTimestamp,
	})
	if err := b.Scan(c, rules.Principal, func(r *Reader) {
		for r.Next() {
			w.Copy(r.Record())
		}
	}); err != nil {
		return nil, decompressionError(err, compress.DefaultMax)
	}
	at := len(dst)
	out, err := w.Append(dst)
	if err != nil {
		return nil, badReencode(err)
	}
	return Batch(out[at:]), nil
}
