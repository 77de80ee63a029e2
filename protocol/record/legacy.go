package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/protocol/compress"
)

// Positions of the fields in a message of magic 0 and 1, the format before Kafka 0.11. All integers are big endian.
//
//	0  offset       int64    of a compressed message: of the last one inside
//	8  length       int32    of what follows
//	12 CRC-32       uint32   of everything from byte 16
//	16 magic        int8     0 or 1
//	17 attributes   int8     0-2 codec, 3 timestamp type (magic 1)
//	18 timestamp    int64    magic 1 only (KIP-32)
//	   key length   int32    -1 null, then the key
//	   value length int32    -1 null, then the value
//
// The value of a compressed message is a sequence of messages. Their offsets are absolute in magic 0; in magic 1 they
// are relative to the first message that it originally contained (KIP-31).
const (
	offMessageCRC        = 12
	offMessageAttributes = 17
	offMessageTimestamp  = 18
	minMessage           = Overhead + minLegacySize
	minMessage1          = minMessage + 8
)

// Stored is the bytes of one whole entry of a log, as returned by NextStored: a batch, or a message of magic 0 or 1
// from before Kafka 0.11. Such messages cannot be appended any more, see Next.
type Stored []byte

// NextStored splits the first whole entry off bytes of a log. It checks only the length and the magic. The error is
// ErrShort when b ends inside the entry, UNSUPPORTED_FOR_MESSAGE_FORMAT for a magic that a newer release may know, and
// CORRUPT_MESSAGE for bytes that cannot be an entry.
func NextStored(b []byte) (entry Stored, rest []byte, err error) {
	if len(b) <= offMagic || b[offMagic] == 2 {
		batch, rest, err := Next(b)
		return Stored(batch), rest, err
	}
	size, err := StoredSize(b)
	if err != nil {
		return nil, b, err
	}
	if len(b) < size {
		return nil, b, ErrShort
	}
	return Stored(b[:size:size]), b[size:], nil
}

// StoredSize returns the size of the whole entry that starts at b, from its first 17 bytes, or from 12 bytes without
// checking the magic. Errors are those of NextStored.
func StoredSize(b []byte) (int, error) {
	if len(b) < Overhead {
		return 0, ErrShort
	}
	length := int32(binary.BigEndian.Uint32(b[offLength:]))
	least := int32(minLegacySize)
	if len(b) > offMagic {
		switch magic := int8(b[offMagic]); {
		case magic < 0:
			return 0, reject(kerr.CorruptMessage, "Invalid magic found in record: %d", magic)
		case magic == 1:
			least = minMessage1 - Overhead
		case magic == 2:
			least = HeaderSize - Overhead
		case magic > 2 && length >= least:
			return 0, reject(kerr.UnsupportedForMessageFormat, "a batch of format version %d, where this release reads up to 2", magic)
		}
	}
	if length < least {
		return 0, errSize(length)
	}
	return int(length) + Overhead, nil
}

// StoredHeader returns the header of the entry that starts at b. b must have its first HeaderSize bytes or, if it is
// shorter, the whole entry. For a batch the result is b itself. For a message a header is created: Magic and Size are
// those of the message in the log, and there is no producer and no leader epoch. The base offset of a compressed
// message is only known after decompression; here it is the last offset.
func StoredHeader(b []byte) (Batch, error) {
	if len(b) >= HeaderSize && b[offMagic] == 2 && int32(binary.BigEndian.Uint32(b[offLength:])) >= HeaderSize-Overhead {
		return Batch(b), nil
	}
	return otherHeader(b)
}

// otherHeader is the slow path of StoredHeader, for legacy messages and invalid bytes.
func otherHeader(b []byte) (Batch, error) {
	size, err := StoredSize(b)
	if err != nil {
		return nil, err
	}
	if len(b) < min(size, HeaderSize) {
		return nil, ErrShort
	}
	return Stored(b).Header(), nil
}

// Header is StoredHeader for a whole entry.
func (s Stored) Header() Batch {
	if s[offMagic] == 2 {
		return Batch(s)
	}
	h := make(Batch, HeaderSize)
	o := s.options()
	o.header(h, 0, s.timestamp(), s.timestamp(), 1)
	copy(h, s[:offEpoch])
	h[offMagic] = s[offMagic]
	return h
}

// Magic is the format version, 0 to 2.
func (s Stored) Magic() int8 { return int8(s[offMagic]) }

// CRC is the stored checksum.
func (s Stored) CRC() uint32 {
	if s[offMagic] == 2 {
		return Batch(s).CRC()
	}
	return binary.BigEndian.Uint32(s[offMessageCRC:])
}

// VerifyCRC reports whether the stored checksum matches the bytes.
func (s Stored) VerifyCRC() bool {
	if s[offMagic] == 2 {
		return Batch(s).VerifyCRC()
	}
	return s.CRC() == crc32.ChecksumIEEE(s[offMagic:])
}

// Batch returns the entry as a batch of magic 2: the entry itself, or a new batch with the message's records, offsets,
// timestamps and codec. The error is CORRUPT_MESSAGE if the message cannot be read, and compress.ErrTooLarge if it
// decompresses to more than compress.DefaultMax.
func (s Stored) Batch(c *compress.Codecs) (Batch, error) {
	if s[offMagic] == 2 {
		return Batch(s), nil
	}
	key, value, ok := s.body()
	if !ok {
		return nil, errMessage("its fields run past its end")
	}
	o := s.options()
	o.Codecs = c
	if o.Codec == compress.None {
		w := NewBuilder(o)
		w.Add(s.timestamp(), key, value)
		return built(w)
	}
	codec := o.Codec
	switch {
	case !codec.Valid() || codec == compress.Zstd:
		return nil, errMessage("its codec is not one of its format version")
	case value == nil:
		return nil, errMessage("it is compressed and has no value")
	case codec == compress.LZ4 && s[offMagic] == 0:
		codec = compress.LZ4Magic0
	}
	var b Batch
	var invalid error
	if err := c.Use("", codec, value, 0, func(inside []byte) { b, invalid = s.unfold(o, inside) }); err != nil {
		return nil, err
	}
	return b, invalid
}

// unfold makes a batch from the messages inside the compressed message s.
func (s Stored) unfold(o Options, inside []byte) (Batch, error) {
	first, last := int64(-1), int64(-1)
	if err := messages(inside, func(m Stored) error {
		if last = m.offset(); first < 0 {
			first = last
		}
		return nil
	}); err != nil {
		return nil, err
	}
	if first < 0 {
		return nil, errMessage("it is compressed and holds no message")
	}
	base := int64(0)
	if s[offMagic] == 1 && s.offset() != 0 {
		base = s.offset() - last
	}
	if base < 0 {
		return nil, errMessage("the offsets inside do not fit its own")
	}
	o.BaseOffset = base + first
	w := NewBuilder(o)
	if err := messages(inside, func(m Stored) error {
		key, value, ok := m.body()
		if !ok {
			return errMessage("the fields of a message inside run past its end")
		}
		w.AddAt(base+m.offset(), m.timestamp(), key, value)
		return nil
	}); err != nil {
		return nil, err
	}
	w.KeepLastOffset(max(s.offset(), base+last))
	return built(w)
}

// messages calls visit for the messages inside a compressed one. An incomplete message at the end is ignored, as in
// Kafka.
func messages(b []byte, visit func(m Stored) error) error {
	for {
		m, rest, err := NextStored(b)
		switch {
		case errors.Is(err, ErrShort):
			return nil
		case err != nil:
			return errMessage(err.Error())
		case m[offMagic] > 1 || m.codec() != compress.None:
			return errMessage("what lies inside is compressed again")
		}
		if err := visit(m); err != nil {
			return err
		}
		b = rest
	}
}

func built(w *Builder) (Batch, error) {
	b, err := w.Build()
	if err != nil {
		return nil, errMessage(err.Error())
	}
	return b, nil
}

// options returns the options for a batch with the message's header fields.
func (s Stored) options() Options {
	o := NewOptions()
	o.BaseOffset, o.Codec = s.offset(), s.codec()
	if s[offMagic] == 1 && s[offMessageAttributes]&attrLogAppendTime != 0 {
		o.TimestampType, o.LogAppendTime = LogAppendTime, s.timestamp()
	}
	return o
}

func (s Stored) offset() int64 { return int64(binary.BigEndian.Uint64(s)) }

func (s Stored) codec() compress.Codec { return compress.Codec(s[offMessageAttributes] & attrCodec) }

func (s Stored) timestamp() int64 {
	if s[offMagic] == 0 {
		return NoTimestamp
	}
	return int64(binary.BigEndian.Uint64(s[offMessageTimestamp:]))
}

// body returns key and value; false when they do not lie inside the message.
func (s Stored) body() (key, value []byte, ok bool) {
	rest := []byte(s[offMessageTimestamp:])
	if s[offMagic] == 1 {
		rest = rest[8:]
	}
	if key, rest, ok = sized(rest); ok {
		value, _, ok = sized(rest)
	}
	return key, value, ok
}

// sized splits a field with an int32 length prefix off b. A negative length means null.
func sized(b []byte) (field, rest []byte, ok bool) {
	if len(b) < 4 {
		return nil, b, false
	}
	n := int(int32(binary.BigEndian.Uint32(b)))
	if b = b[4:]; n < 0 {
		return nil, b, true
	}
	if n > len(b) {
		return nil, b, false
	}
	return b[:n:n], b[n:], true
}

func errMessage(why string) error {
	return fmt.Errorf("a message from before format version 2 cannot be read: %s: %w", why, kerr.CorruptMessage)
}
