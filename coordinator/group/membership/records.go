package membership

import (
	"github.com/dohle-io/dohle/coordinator"
	"github.com/dohle-io/dohle/coordinator/group/record"
)

// RecordType names the records that groups of every kind have, each kind in schemas of its own.
type RecordType uint8

const (
	EpochRecord       RecordType = iota // the group epoch; its tombstone deletes the group
	TargetEpochRecord                   // the epoch of the target assignment
	MemberRecord                        // what a member has said about itself
	TargetRecord                        // what a member should have
	CurrentRecord                       // what a member has, and its epoch
)

// Encode returns a record for the log; a nil value makes a tombstone.
func Encode(k record.Key, v record.Value) coordinator.Record {
	key, value := record.Encode(k, v)
	return coordinator.Record{Key: key, Value: value}
}

// Record returns a record of the group, or of one of its members; a nil value makes a tombstone.
func (g *Core[K, D]) Record(r RecordType, member string, v record.Value) coordinator.Record {
	return Encode(g.rules.Key(r, member), v)
}

// WriteMember writes the member record of m if it differs from that of old, and reports whether it does.
func (g *Core[K, D]) WriteMember(d *Decision, old, m *Member[K, D]) (changed bool) {
	if changed = old == nil || !m.SameMetadata(old); changed {
		d.Write(g.Record(MemberRecord, m.ID, g.rules.MemberValue(m)))
	}
	return changed
}

// WriteCurrent writes the epoch, state and partitions of a member.
func (g *Core[K, D]) WriteCurrent(d *Decision, m *Member[K, D]) {
	d.Write(g.Record(CurrentRecord, m.ID, g.rules.CurrentValue(m)))
}

// WriteTarget writes the target assignment of a member.
func (g *Core[K, D]) WriteTarget(d *Decision, member string, a Assignment[K]) {
	d.Write(g.Record(TargetRecord, member, g.rules.TargetValue(a)))
}

// WriteTargetEpoch writes for which group epoch the target assignment was computed, and when; 0 = not known.
func (g *Core[K, D]) WriteTargetEpoch(d *Decision, epoch int32, millis int64) {
	d.Write(g.Record(TargetEpochRecord, "", g.rules.TargetEpochValue(epoch, millis)))
}

func (g *Core[K, D]) writeRemoval(d *Decision, member string) {
	d.Write(g.Record(CurrentRecord, member, nil), g.Record(TargetRecord, member, nil), g.Record(MemberRecord, member, nil))
}

// Deletion returns the tombstones of a group with these members and these records of its own kind, in the order in which
// Apache Kafka can replay them.
func (g *Core[K, D]) Deletion(members []string, own ...record.Key) (list []coordinator.Record) {
	add := func(r RecordType, members ...string) {
		for _, id := range members {
			list = append(list, g.Record(r, id, nil))
		}
	}
	add(CurrentRecord, members...)
	add(TargetRecord, members...)
	add(TargetEpochRecord, "")
	add(MemberRecord, members...)
	for _, k := range own {
		list = append(list, Encode(k, nil))
	}
	add(EpochRecord, "")
	return list
}
