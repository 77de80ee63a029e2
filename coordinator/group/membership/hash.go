package membership

import (
	"encoding/binary"
	"slices"
	"unicode/utf16"

	"github.com/zeebo/xxh3"

	"github.com/dohle-io/dohle/metadata"
)

// MetadataHash returns Kafka's hash of the metadata of topics (KIP-1101): XXH3 over the hashes of the existing ones,
// sorted by name; 0 if there are none. It must equal that of other brokers, otherwise every group rebalances when its
// coordinator changes.
func (p *Partition) MetadataHash(topics Subscriptions) int64 {
	var b []byte
	for _, name := range SortedKeys(topics) {
		if t := p.Image.Topics.ByName(name); t != nil {
			b = binary.LittleEndian.AppendUint64(b, p.topicHash(t))
		}
	}
	if len(b) == 0 {
		return 0
	}
	return int64(xxh3.Hash(b))
}

// topicHash returns the hash of a topic's id, name, and the racks of its partitions. It is cached until the topic
// changes.
func (p *Partition) topicHash(t *metadata.Topic) uint64 {
	if h, ok := p.topicHashes[t.Name]; ok {
		return h
	}
	h := topicHash(p.Image, t)
	p.topicHashes[t.Name] = h
	return h
}

func topicHash(img *metadata.Image, t *metadata.Topic) uint64 {
	b := []byte{0} // version of the hash
	for i := 8; i <= 16; i += 8 {
		b = binary.LittleEndian.AppendUint64(b, binary.BigEndian.Uint64(t.ID[i-8:i]))
	}
	b = appendHashed(b, t.Name)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(t.Partitions)))
	for i, p := range t.Partitions {
		b = binary.LittleEndian.AppendUint32(b, uint32(i))
		var racks []string
		if p != nil {
			for _, id := range p.Replicas {
				if broker := img.Brokers.Get(id); broker != nil && broker.Rack != nil {
					racks = append(racks, *broker.Rack)
				}
			}
		}
		slices.Sort(racks)
		for _, rack := range racks {
			b = binary.LittleEndian.AppendUint32(b, uint32(len(utf16.Encode([]rune(rack)))))
			b = appendHashed(b, rack)
		}
	}
	return xxh3.Hash(b)
}

// appendHashed appends a string as Kafka's hash library does: the UTF-16 units and their number.
func appendHashed(b []byte, s string) []byte {
	units := utf16.Encode([]rune(s))
	for _, u := range units {
		b = binary.LittleEndian.AppendUint16(b, u)
	}
	return binary.LittleEndian.AppendUint32(b, uint32(len(units)))
}
