package group

import (
	"encoding/binary"
	"hash/maphash"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/coordinator"
	"github.com/dohle-io/dohle/coordinator/group/record"
	"github.com/dohle-io/dohle/internal/budget"
	"github.com/dohle-io/dohle/protocol"
)

// Memory accounting. A group's size is the sum of its newest records, its offsets and Group.Bytes. Replay and classicStep mark
// the groups that they change, and Settle charges those to the budget. A group is charged to the principal that last made it
// grow.

// Estimates of memory in bytes, without names and metadata.
const (
	groupBytes          = 1200
	recordBytes         = 200
	offsetBytes         = 96
	offsetTopicBytes    = 128
	pendingBytes        = 900 // an offset of an open transaction, with the maps that may exist only for it
	classicBytes        = 600 // a member or pending member id, with its timer
	protocolBytes       = 128
	subscribedBytes     = 48   // a topic in the subscription of a classic member
	sharePartitionBytes = 1024 // for its state in the share coordinator
	maxExpansion        = 256  // upper limit of estimated bytes per encoded byte
)

// usage is the size of one group.
type usage struct {
	id      string
	charge  budget.Charge
	stored  int64            // records and offsets
	records map[uint64]int64 // sizes by the hash of the key
	touched bool
}

// usages has the sizes of a partition's groups.
type usages struct {
	account budget.Account
	seed    maphash.Seed
	byID    map[string]*usage
	touched []*usage // since the last Settle
}

// touch returns the usage of a group, creating it if necessary, and marks it to be charged by the next Settle.
func (all *usages) touch(id string) *usage {
	u := all.byID[id]
	if u == nil {
		u = &usage{id: id}
		all.byID[id] = u
	}
	if !u.touched {
		u.touched, all.touched = true, append(all.touched, u)
	}
	return u
}

func (all *usages) add(id string, n int64) {
	if n != 0 {
		all.touch(id).stored += n
	}
}

// put records the size of rec, the newest record of a key, replacing the size of the previous one.
func (all *usages) put(id string, key []byte, rec record.Record) {
	u, hash, size := all.touch(id), maphash.Bytes(all.seed, key), sizeOfRecord(rec)
	u.stored += size - u.records[hash]
	if u.records == nil {
		u.records = map[uint64]int64{}
	}
	if u.records[hash] = size; size == 0 {
		delete(u.records, hash)
	}
}

// drop subtracts the size of a group's records from its usage. Its offsets still count.
func (all *usages) drop(id string) {
	u := all.touch(id)
	for _, size := range u.records {
		u.stored -= size
	}
	u.records = nil
}

func sizeOfRecord(rec record.Record) int64 {
	if rec.Value == nil {
		return 0
	}
	n := protocol.MemoryOf(rec.Value)
	switch v := rec.Value.(type) {
	case *record.ConsumerGroupCurrentMemberAssignmentValue, *record.StreamsGroupCurrentMemberAssignmentValue, *record.StreamsGroupTopologyValue:
		n *= 6 // allows for the in-memory indexes by partition and topic
	case *record.ShareGroupStatePartitionMetadataValue:
		each := sharePartitionBytes + protocol.MemoryOf(rec.Key) // the state of each has the group id
		for _, t := range v.InitializingTopics {
			n += len(t.Partitions) * each
		}
		for _, t := range v.InitializedTopics {
			n += len(t.Partitions) * each
		}
	}
	return int64(recordBytes + protocol.MemoryOf(rec.Key) + n)
}

// Admit implements coordinator.Budgeted. It rejects records that could not be decoded when the partition is next loaded. It
// also rejects records that exceed the memory budget, but only if the handler that produced them has named a principal to
// charge, by calling [membership.Partition.ChargeTo].
func (s *State) Admit(records []coordinator.Record) *kerr.Error {
	encoded, key := 0, 0
	for _, r := range records {
		encoded, key = encoded+len(r.Key)+len(r.Value), max(key, len(r.Key))
		if max(len(r.Key), len(r.Value)) > protocol.MaxStringBytes { // a string that is too long would keep the partition from loading
			if _, err := record.Decode(r.Key, r.Value); err != nil {
				return kerr.MessageTooLarge
			}
		}
	}
	// Skip the exact estimate if even the worst case fits. A share partition is encoded in 4 bytes, but its state in memory
	// includes a copy of the record key, which adds up to key/4 bytes per encoded byte.
	if !s.Charging || s.Budget.Spare(int64(encoded)*int64(maxExpansion+key/4)) {
		return nil
	}
	id, code, growth := string(record.GroupOf(records[0].Key)), kerr.GroupMaxSizeReached, int64(0)
	for _, r := range records {
		rec, err := record.Decode(r.Key, r.Value)
		if err != nil {
			continue // Replay reports it
		}
		if k, ok := rec.Key.(*record.OffsetCommitKey); ok {
			if v, ok := rec.Value.(*record.OffsetCommitValue); ok {
				id, code = k.Group, kerr.InvalidCommitOffsetSize
				growth += (&offset{Metadata: v.Metadata}).bytes(len(id)) - s.offsets.committed.get(k.Group, k.Topic, k.Partition).bytes(len(id))
				growth += s.pendingGrowth
			}
			continue
		}
		growth += sizeOfRecord(rec)
		if u := s.usages.byID[id]; u != nil {
			growth -= u.records[maphash.Bytes(s.usages.seed, r.Key)]
		}
	}
	if s.grow(id, growth) != nil {
		return code
	}
	return nil
}

// grow returns an error unless the budget allows the current Payer to add n bytes to a group. The group need not exist yet.
func (s *State) grow(id string, n int64) error {
	if s.groups[id] == nil {
		return s.Budget.Check(s.Payer, n+groupBytes+2*int64(len(id)))
	}
	return s.Budget.Extend(s.Payer, n)
}

// Settle implements coordinator.Budgeted.
func (s *State) Settle() {
	for _, u := range s.usages.touched {
		size, owner := u.stored, u.charge.Principal
		if g := s.groups[u.id]; g != nil {
			size += groupBytes + 2*int64(len(u.id)) + g.Bytes()
		}
		if s.Charging && size > u.charge.Bytes {
			owner = s.Payer
		}
		u.charge.Set(&s.usages.account, owner, size)
		if u.touched = false; size == 0 {
			delete(s.usages.byID, u.id)
		}
	}
	clear(s.usages.touched)
	s.usages.touched, s.Charging, s.pendingGrowth = s.usages.touched[:0], false, 0
}

// Release implements coordinator.Budgeted.
func (s *State) Release() { s.usages.account.Release() }

// bytes returns the size of an offset of a group whose id has idBytes; 0 for nil. A long id counts because the tombstones of all
// offsets, which repeat it, are built at once when the group is deleted or expires.
func (o *offset) bytes(idBytes int) int64 {
	if o == nil {
		return 0
	}
	return int64(max(offsetBytes, idBytes) + len(o.Metadata))
}

// Bytes implements Group.
func (g *classicGroup) Bytes() int64 {
	if g.soft == nil {
		return 0
	}
	return g.soft.memberBytes + int64(len(g.soft.pending))*(classicBytes+g.soft.longestPending)
}

// bytes returns the estimated memory of a member. The member id changes when a static member rejoins, so it is not counted; the
// client id and instance id, from which it is built, are counted twice instead.
func (m *classicMember) bytes() int64 {
	n, topics := classicBytes+2*len(m.clientID), 0
	if m.instance != nil {
		n += 2 * len(*m.instance)
	}
	for _, p := range m.protocols {
		n += protocolBytes + len(p.name) + 2*len(p.metadata) // the waiting request has a copy
		if len(p.metadata) >= 6 {                            // a consumer's subscription: version, number of topics
			topics = max(topics, int(min(binary.BigEndian.Uint32(p.metadata[2:]), uint32(len(p.metadata)/2))))
		}
	}
	return int64(n + topics*subscribedBytes)
}

// admitJoin returns an error if the member of a JoinGroup would exceed the memory budget. Admit can't check this, because
// classic members are held in memory before any record is written for them.
func (s *State) admitJoin(by Caller, req *kmsg.JoinGroupRequest) error {
	joining := classicMember{clientID: by.ClientID, instance: req.InstanceID}
	for _, p := range req.Protocols {
		joining.protocols = append(joining.protocols, classicProtocol{p.Name, p.Metadata})
	}
	growth := joining.bytes()
	switch g := s.groups[req.Group].(type) {
	case *classicGroup:
		old := g.round().byID[req.MemberID]
		if old == nil && req.InstanceID != nil {
			old = g.round().static[*req.InstanceID]
		}
		if old != nil {
			growth -= old.bytes()
		}
	case Group:
		if !g.Empty() {
			return nil // members of other group types are stored as records, which Admit checks
		}
	}
	return s.grow(req.Group, growth)
}
