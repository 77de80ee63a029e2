// Package compress implements Kafka's four compression codecs for batches: gzip, snappy (xerial framing, when reading
// also raw blocks), lz4 frames and zstd.
//
// protocol/record uses it, and through it everything that reads or writes compressed batches.
//
// Each broker has one Codecs, shared by all its goroutines. It holds the pools of encoders, decoders and buffers. The
// pools are no package variables because some decoders own channels, which must not be shared between synctest bubbles.
// Everything runs in the caller's goroutine.
//
// Input may be hostile. The size of the decompressed data is limited (DefaultMax unless the caller sets a lower limit),
// buffers grow with the decompressed bytes and not with an impossible size in a header, and requests (Codecs.Use) have only one
// large output per core at a time, with a share for each principal.
// Corrupt data returns kerr.CorruptMessage, wrapped; exceeding the limit returns ErrTooLarge.
//
// The process's memory limit lowers the number of outputs at a time, and the size that clients may produce
// (Codecs.MaxProduced). It never makes stored data unreadable: that is decompressed up to DefaultMax on every node.
//
// Compressed data has the framing of Kafka's Java client and broker, but not necessarily the same bytes.
//
// KIPs: 110 (zstd), 390 (compression levels). KAFKA-3160 (the wrong lz4 header checksum of magic 0: only LZ4Magic0
// accepts it).
package compress
