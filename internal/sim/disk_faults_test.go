package sim

import (
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/controller"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol/record"
)

// A fault is something that happens to broker b or partition i. It returns false if it is not possible now, or if the fault plan
// (disk_plan_test.go) forbids it.
type fault struct {
	name   string
	weight int
	do     func(b *broker, i int32) bool
}

// faults can happen at any time. Each seed uses only some of them, so that these meet each other more often.
var faults = []fault{
	{"stop", 4, func(b *broker, _ int32) bool { return b.beginShutdown() }},
	{"kill", 3, func(b *broker, _ int32) bool { return b.up && b.killed() }},
	{"crash", 4, func(b *broker, _ int32) bool { return b.up && b.crashSoon() }},
	{"power", 3, func(b *broker, _ int32) bool { return b.killed() && b.cutPower() }},
	{"outage", 1, (*broker).outage},
	{"pause", 1, func(b *broker, _ int32) bool { b.hangs = b.events + b.rng.IntN(120); return b.up }},
	{"old-metadata", 2, func(b *broker, _ int32) bool { b.stalled = b.events + b.rng.IntN(60); return b.up }},
	{"controller-failover", 1, func(b *broker, _ int32) bool { b.failover(); return true }},

	{"eio", 2, func(b *broker, _ int32) bool {
		return b.failDrive(oneOf(b.rng, everything, vfs.Mutating, vfs.KindRead), syscall.EIO)
	}},
	{"enospc", 2, func(b *broker, _ int32) bool {
		return b.failDrive(vfs.KindWrite|oneOf(b.rng, 0, vfs.KindCreate|vfs.KindMkdir, vfs.KindCreate|vfs.KindMkdir|vfs.KindRename), syscall.ENOSPC)
	}},
	{"fsync", 2, func(b *broker, _ int32) bool { return b.failDrive(vfs.KindSync|vfs.KindSyncDir, syscall.EIO) }},
	{"stall", 2, func(b *broker, _ int32) bool { b.stalledUntil[b.anySlot()] = b.events + b.rng.IntN(100); return b.up }},
	{"flip-segment", 4, (*broker).flipSegment},
	{"flip-index", 2, func(b *broker, i int32) bool { return b.flipDerived(i, ".index", ".timeindex", ".snapshot") }},
	{"flip-txnindex", 1, func(b *broker, i int32) bool { return b.flipSmallFile(i, ".txnindex") }},
	{"flip-epochs", 1, func(b *broker, i int32) bool { return b.flipSmallFile(i, "leader-epoch-checkpoint") }},
	{"flip-topic-id", 1, func(b *broker, i int32) bool { return b.flipSmallFile(i, "partition.metadata") }},
	{"flip-checkpoint", 2, (*broker).flipCheckpoint},
	{"unlink-segment", 1, func(b *broker, i int32) bool { return b.up && b.removeSegment(i) }},
	{"unlink-partition", 1, func(b *broker, i int32) bool { return b.up && b.removePartition(i) }},
	{"unlink-drive", 1, (*broker).unlinkDrive},

	{"produce-burst", 1, (*broker).burst},
	{"move", 5, (*broker).move},
	{"reassign", 2, (*broker).reassignPartition},
	{"change-leader", 2, func(b *broker, i int32) bool { b.moveLeader(i); return true }},
	{"recreate-topic", 1, func(b *broker, i int32) bool { return b.x.recreateTopic(i) }},
	{"delete-records", 2, func(b *broker, i int32) bool { return b.x.leaderOf(i, b).deleteRecords(i) }},
	{"switch-elr", 1, (*broker).switchELR},
	{"backup", 3, (*broker).backUp},
}

// offlineFaults happen to the drives of a stopped broker.
var offlineFaults = []fault{
	{"remove-segment", 2, (*broker).removeSegment},
	{"remove-partition", 2, (*broker).removePartition},
	{"wipe-node", 1, (*broker).wipeNode},
	{"replace-drive", 3, func(b *broker, _ int32) bool { slot := b.anySlot(); return b.swap(slot, newDrive(slot)) }},
	{"remove-drive", 2, func(b *broker, _ int32) bool { return len(b.drives.used()) > 1 && b.swap(b.anySlot(), nil) }},
	{"add-drive", 1, func(b *broker, _ int32) bool { return b.addDrive() }},
	{"put-back", 4, (*broker).putBack},
	{"restore-node", 3, (*broker).restoreNode},
	{"restore-drive", 2, (*broker).restoreDrive},
	{"restore-partition", 2, (*broker).restorePartition},
}

func (b *broker) anySlot() int { return oneOf(b.rng, b.drives.used()...) }

// leaderOf returns the leader of partition i, or otherwise if it has none.
func (x *disks) leaderOf(i int32, otherwise *broker) *broker {
	if id := x.registration(x.image(), i).Leader; id >= 0 {
		return x.brokers[id-1]
	}
	return otherwise
}

func (b *broker) beginShutdown() bool {
	if !b.up || b.stopBy > 0 {
		return false
	}
	b.stopBy = b.events + oneOf(b.rng, 0, 50, 50) // 0: controlled.shutdown.enable=false
	return true
}

// killed ends the process if it is running.
func (b *broker) killed() bool {
	if b.up {
		b.logf("broker %d is killed", b.id)
		b.exit()
	}
	return true
}

// crashSoon ends the process, or the power, in the middle of one of its next changes to the drives.
func (b *broker) crashSoon() bool {
	b.fs.CrashAfter(b.fs.Count() + b.rng.IntN(oneOf(b.rng, 4, 30)))
	b.powerFails = b.x.enabled["power"] && b.rng.IntN(2) == 0
	return true
}

// cutPower loses or tears what the stopped broker has not synced, unless that is the last copy of a record. With
// flush.messages=1 it must never be, unless another fault has destroyed the synced copies.
func (b *broker) cutPower() bool {
	cached, safe := b.drives, b.syncs && !b.reliedOn && b.x.mayLoseAll(nil, "")
	b.drives = cached.copied(func(m *vfs.Mem) *vfs.Mem { return m.CrashClone(b.rng) })
	if !safe && !b.x.mayLoseAll(nil, "") {
		b.drives = cached
		return false
	}
	b.logf("broker %d loses power", b.id)
	for _, w := range b.dropped {
		for i := range b.partitions {
			b.corrupt(i, w.name, w.at, func(rest []byte) []byte { return make([]byte, min(len(rest), 100)) })
		}
	}
	b.dropped = nil
	return true
}

// outage ends all brokers one after the other: by a clean stop, a kill or a power failure.
func (b *broker) outage(int32) bool {
	how := b.rng.IntN(3)
	for _, id := range b.rng.Perm(brokers) {
		b := b.x.brokers[id]
		if how == 0 && b.up {
			b.stopBy = b.events + b.rng.IntN(30)
		} else if b.killed() && how == 1 && b.x.enabled["power"] {
			b.cutPower()
		}
	}
	return true
}

// everything are all kinds of operations on a drive.
const everything = ^vfs.Kind(0)

// driveFault makes operations of a drive fail. The zero value makes none fail.
type driveFault struct {
	kinds vfs.Kind
	err   syscall.Errno
	after int // operations that still succeed
	left  int // operations that fail then
	until int // event at which the drive works again in any case
}

// droppedWrite is a position in a file whose fsync has failed. As on Linux, the page cache still has the bytes and the next fsync
// succeeds, but the drive never gets them.
type droppedWrite struct {
	name string
	at   int
}

func (b *broker) failDrive(kinds vfs.Kind, err syscall.Errno) bool {
	slot := b.anySlot()
	f := driveFault{kinds, err, b.rng.IntN(10), oneOf(b.rng, 1, 1<<30), b.events + b.rng.IntN(150)}
	if kinds == vfs.KindSync|vfs.KindSyncDir {
		f.left = 1
	}
	b.logf("%s of broker %d fails: %+v", mountPoints[slot], b.id, f)
	b.faults[slot] = f
	if b.up {
		b.injectErrors()
	}
	return true
}

// injectErrors makes the file system of the process follow b.faults.
func (b *broker) injectErrors() {
	b.fs.Heal()
	for slot := range b.faults {
		f := &b.faults[slot]
		if f.kinds == 0 {
			continue
		}
		b.fs.Fail(vfs.Rule{Kinds: f.kinds, Nth: 1, Last: -1, Err: f.err, Short: true, If: func(name string) bool {
			if slotOf(name) != slot || f.left == 0 || b.events > f.until {
				return false
			}
			if f.after--; f.after >= 0 {
				return false
			}
			f.left--
			b.count("failed operations")
			if f.kinds != vfs.KindSync|vfs.KindSyncDir || path.Ext(name) != ".log" {
				return true
			}
			if size := len(b.drives.read(name)); size > 0 {
				b.dropped = append(b.dropped, droppedWrite{name, size - 1 - b.rng.IntN(min(size, 100))})
			}
			return true
		}})
	}
}

// file returns one of the files of partition i with a suffix, in the replica or in its copy for a move; "" if there is none.
func (b *broker) anyFile(i int32, suffix string) string {
	var names []string
	for _, root := range b.drives.logDirs() {
		for _, dir := range b.drives.names(root, b.parts[i].String(), "") {
			if path.Base(dir) == b.parts[i].String() || strings.HasSuffix(dir, "-future") {
				names = append(names, b.drives.names(dir, "", suffix)...)
			}
		}
	}
	if len(names) == 0 {
		return ""
	}
	return oneOf(b.rng, names...)
}

// flip inverts one bit of a file.
func (b *broker) flip(name string) bool {
	content := b.drives.read(name)
	if len(content) == 0 {
		return false
	}
	at, bit := b.rng.IntN(len(content)), byte(1)<<b.rng.IntN(8)
	b.logf("broker %d: bit %#x of byte %d of %s flips in %.100q", b.id, bit, at, name, content)
	b.drives.overwrite(name, []byte{content[at] ^ bit}, at)
	return true
}

func (b *broker) flipSegment(i int32) bool {
	name := b.anyFile(i, ".log")
	if name == "" {
		return false
	}
	var starts []int // of the batches
	content := b.drives.read(name)
	for rest := content; ; {
		_, more, err := record.Next(rest)
		if err != nil {
			break
		}
		starts, rest = append(starts, len(content)-len(rest)), more
	}
	if len(starts) == 0 {
		return false
	}
	// Half of the flips hit base offset, length, leader epoch or magic, which the checksum does not cover.
	start, field, bit := oneOf(b.rng, starts...), b.rng.IntN(oneOf(b.rng, 17, 130)), byte(1)<<b.rng.IntN(8)
	batch, _, _ := record.Next(content[start:])
	if b.x.histories[i].compacted && (field < 8 || field%3 == 0) {
		if field%3 == 0 { // a low bit of the base offset, which can move the batch within a gap
			field, bit = 7, 1<<(field/3%2)
		}
		return b.flipNextToGap(i, name, start+field, bit)
	}
	if epoch := field >= 12 && field < 16; field >= len(batch) || epoch && (batch.LastOffset() >= b.recoveryPoint(i, name) || b.suspect[i] > 0) {
		return false // a limit of the file format: only a flushed and intact leader-epoch-checkpoint can contradict these
	}
	fragile := b.fragile[i]
	done := b.corrupt(i, name, start+field, func(rest []byte) []byte { return []byte{rest[0] ^ bit} })
	if field >= record.HeaderSize && batch[field] != bit { // recovery can distinguish this from a torn write
		b.fragile[i] = fragile
	}
	return done
}

// flipNextToGap flips a bit of a base offset in a compacted log. Only the digest in the manifest may show that, and a running broker
// checks it at its first read of the segment and in each pass of the scrubber. So one of these comes next. The digest cannot be checked
// if another header of the segment is corrupt, or the manifest is removed for lack of space.
func (b *broker) flipNextToGap(i int32, name string, at int, bit byte) bool {
	p := b.replica(i)
	if p == nil || p.Log().Path() != path.Dir(name) || b.suspect[i] > 0 || b.moved[i] != "" || b.x.enabled["enospc"] ||
		!b.complete(i, path.Dir(name)) || b.faults[slotOf(name)].until >= b.events {
		return false
	}
	b.scrubAll() // it derives digests that a crash has lost
	if b.store.FlushDirty() != nil || !b.alive() || !b.corrupt(i, name, at, func(rest []byte) []byte { return []byte{rest[0] ^ bit} }) {
		return false
	}
	b.moved[i] = path.Base(name)
	b.count("flipped base offsets in compacted logs")
	if b.rng.IntN(2) == 0 {
		return b.killed()
	}
	b.scrubAll()
	return true
}

// corrupt overwrites committed records of partition i at a position of a segment, with what change makes of the bytes from there on.
// A closed and flushed segment may be hit even if all other replicas are corrupt, too, as long as that is in other places.
func (b *broker) corrupt(i int32, name string, at int, change func(rest []byte) []byte) bool {
	dir := path.Dir(name)
	if !strings.HasPrefix(path.Base(dir), b.parts[i].String()) || b.drives.at(name) == nil || path.Base(name) == b.moved[i] {
		return false
	}
	files := b.segments(i, dir)
	j := slices.IndexFunc(files, func(f segmentFile) bool { return f.name == name })
	if j < 0 || at >= files[j].bytes {
		return false
	}
	if !b.x.mayLose(i, b, affected(dir)) {
		p := b.replica(i)
		if !b.x.enabled["flip-all-replicas"] || p == nil || p.Log().Path() != dir || j == len(files)-1 || !files[j].intact ||
			!b.x.othersHave(i, b, files[j].base, files[j+1].base) || b.store.FlushDirty() != nil || !b.alive() {
			return false
		}
		b.count("flip-all-replicas")
	}
	b.logf("broker %d: %s is corrupted at byte %d", b.id, name, at)
	b.drives.overwrite(name, change(b.drives.read(name)[at:files[j].bytes]), at)
	b.noteCorruption(i, name)
	b.fragile[i] = b.fragile[i] || b.up && files[j].end > b.recoveryPoint(i, name)
	return true
}

func (b *broker) noteCorruption(i int32, name string) {
	b.corrupted[i] = true
	if dir := path.Dir(name); strings.HasSuffix(dir, "-future") {
		b.badTarget[i] = dir
	}
	b.late[i] = b.late[i] || b.x.registration(b.meta.state.Image, i).Reassigning() || b.x.registration(b.x.image(), i).Reassigning()
}

// affected returns the path below which a broker's replicas stop counting when segments in dir are corrupted. The target
// of a move may have been verified already, and then replaces its source.
func affected(dir string) string {
	if strings.HasSuffix(dir, "-future") {
		return "/"
	}
	return dir
}

// flipDerived corrupts a file that can be rebuilt from the segments. That may also happen to the last intact replica.
func (b *broker) flipDerived(i int32, suffixes ...string) bool {
	name := b.anyFile(i, oneOf(b.rng, suffixes...))
	return name != "" && b.flip(name)
}

func (b *broker) flipSmallFile(i int32, suffix string) bool {
	name := b.anyFile(i, suffix)
	if name == "" || b.corrupted[i] || b.x.histories[i].end() == 0 || !b.x.mayLose(i, b, "/") || !b.flip(name) {
		return false
	}
	b.suspect[i] = b.life
	return true
}

func (b *broker) flipCheckpoint(int32) bool {
	names := b.drives.names(mountPoints[b.anySlot()], "", "-checkpoint")
	if len(names) == 0 || b.suspect != [maxPartitions]int{} || !b.x.mayLoseAll(b, "/") || slices.ContainsFunc(b.x.histories, func(h *history) bool { return h.end() == 0 }) ||
		!b.flip(oneOf(b.rng, names...)) {
		return false
	}
	for i := range b.suspect {
		b.suspect[i] = b.life
	}
	return true
}

// removeSegment removes a segment that has only committed records, or the last one. The checkpoints that show it must be intact.
func (b *broker) removeSegment(i int32) bool {
	name := b.anyFile(i, ".log")
	if name == "" || b.suspect[i] > 0 || b.up && len(b.drives.read(name)) == 0 || !b.x.mayLose(i, b, affected(path.Dir(name))) {
		return false
	}
	files := b.segments(i, path.Dir(name))
	if j := slices.IndexFunc(files, func(f segmentFile) bool { return f.name == name }); j+1 < len(files) && files[j+1].base > b.x.histories[i].end() {
		return false
	}
	b.noteCorruption(i, name)
	if b.rng.IntN(2) == 0 {
		for _, other := range b.drives.names(path.Dir(name), strings.TrimSuffix(path.Base(name), "log"), "") {
			b.remove(i, other)
		}
	}
	return b.remove(i, name)
}

func (b *broker) removePartition(i int32) bool {
	name := b.anyFile(i, ".log")
	return name != "" && b.x.mayLose(i, b, path.Dir(name)) && b.remove(i, path.Dir(name))
}

func (b *broker) remove(i int32, name string) bool {
	b.logf("broker %d: %s is removed", b.id, name)
	must(b.drives.RemoveAll(name))
	must(b.drives.SyncDir(path.Dir(name)))
	b.unlinked[i], b.tampered = b.up, b.up
	for j := range b.partitions {
		if p := b.replica(j); p != nil && p.Log().Path() == name {
			b.withoutDir[j] = p.Log()
		}
	}
	return true
}

// unlinkDrive removes all that a log directory has, while the broker runs.
func (b *broker) unlinkDrive(int32) bool {
	root := mountPoints[b.anySlot()]
	if !b.up || !b.x.mayLoseAll(b, root) {
		return false
	}
	for _, name := range b.drives.names(root, "", "") {
		b.remove(0, name)
	}
	b.unlinked[1] = true
	return true
}

// swap puts a drive in the place of another one, which goes on the shelf. nil takes the path out of log.dirs.
func (b *broker) swap(slot int, with *vfs.Mem) bool {
	if b.drives[slot] != nil && !b.x.mayLoseAll(b, mountPoints[slot]) {
		return false
	}
	b.logf("broker %d: the drive at %s changes", b.id, mountPoints[slot])
	b.drives[slot], b.shelf[slot], b.faults[slot] = with, b.drives[slot], driveFault{}
	return true
}

func (b *broker) addDrive() bool {
	slot := b.rng.IntN(len(mountPoints))
	if b.drives[slot] != nil {
		return false
	}
	b.drives[slot] = newDrive(slot)
	return true
}

func (b *broker) putBack(int32) bool {
	slots := b.shelf.used()
	if len(slots) == 0 {
		return false
	}
	slot := oneOf(b.rng, slots...)
	return b.swap(slot, b.shelf[slot])
}

func (b *broker) wipeNode(int32) bool {
	if !b.x.mayLoseAll(b, "/") {
		return false
	}
	for _, slot := range b.drives.used() {
		b.drives[slot], b.shelf[slot] = newDrive(slot), b.drives[slot]
	}
	return true
}

// backUp takes an image of all drives, also of those of a running broker.
func (b *broker) backUp(int32) bool {
	b.backups = append(b.backups, b.drives.copied((*vfs.Mem).Clone))
	return true
}

func (b *broker) restoreNode(int32) bool {
	if len(b.backups) == 0 || !b.x.mayLoseAll(b, "/") {
		return false
	}
	image := oneOf(b.rng, b.backups...)
	b.drives = image.copied((*vfs.Mem).Clone)
	return true
}

func (b *broker) restoreDrive(int32) bool {
	if len(b.backups) == 0 {
		return false
	}
	slot := b.anySlot()
	image := oneOf(b.rng, b.backups...)[slot]
	return image != nil && b.swap(slot, image.Clone())
}

// restorePartition copies a partition's directory from a backup to where it was then, in the place of what is there now.
func (b *broker) restorePartition(i int32) bool {
	if len(b.backups) == 0 {
		return false
	}
	image, slot := oneOf(b.rng, b.backups...), b.anySlot()
	dir := mountPoints[slot] + "/" + b.parts[i].String()
	if image[slot] == nil || len(image.names(dir, "", "")) == 0 || !b.x.mayLose(i, b, dir) || b.hidesGap(i, image, dir) {
		return false
	}
	b.remove(i, dir)
	must(vfs.MakeDir(&b.drives, dir))
	for _, name := range image.names(dir, "", "") {
		if info, _ := image.Stat(name); !info.IsDir() {
			must(vfs.WriteFile(&b.drives, name, image.read(name), true))
		}
	}
	must(b.drives.SyncDir(dir))
	return true
}

// burst writes enough for some segments.
func (b *broker) burst(i int32) bool {
	leader := b.x.leaderOf(i, b)
	for range 6 {
		leader.produce(i)
		leader.alive()
	}
	return true
}

func (b *broker) move(i int32) bool {
	p := b.replica(i)
	if p == nil || !b.serving {
		return false
	}
	to := mountPoints[b.anySlot()]
	err := b.m.MoveTo(b.parts[i], to)
	b.logf("broker %d moves partition %d from %s to %s: %v", b.id, i, p.Log().Path(), to, err)
	return err == nil
}

// reassignPartition gives a partition other replicas, but not fewer. It cancels a reassignment that is in progress.
func (b *broker) reassignPartition(i int32) bool {
	p := b.x.registration(b.meta.state.Image, i)
	if p.Reassigning() {
		return b.cancelReassignment(i)
	}
	b.reassign(i, b.x.someBrokers(min(len(p.Replicas)+b.rng.IntN(4)/3, replicas)))
	return true
}

// cancelReassignment cancels the reassignment of partition i, if one of the replicas that stay is complete. Otherwise an operator
// would have to restore the records from the quarantine (see keepsCancelled).
func (b *broker) cancelReassignment(i int32) bool {
	p := b.x.registration(b.meta.state.Image, i)
	if b.x.histories[i].end() > 0 && !slices.ContainsFunc(b.x.trustedAmong(i, p.Replicas, p.AddingReplicas), func(b *broker) bool {
		return slices.ContainsFunc(b.replicaDirs(i), func(dir string) bool { return b.complete(i, dir) })
	}) {
		return false
	}
	b.reassign(i, nil)
	if b.x.registration(b.meta.state.Image, i).Reassigning() {
		return false
	}
	b.count("reassignments cancelled")
	return true
}

func (b *broker) switchELR(int32) bool {
	update := kmsg.UpdateFeaturesRequestFeatureUpdate{Feature: metadata.FeatureELRVersion, MaxVersionLevel: 1, UpgradeType: 1}
	if b.meta.state.Image.Features.ELREnabled() {
		update.MaxVersionLevel, update.UpgradeType = 0, 2
	}
	d := controller.UpdateFeatures(&b.meta.state, &kmsg.UpdateFeaturesRequest{Version: 2, FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{update}})
	b.logf("%s becomes %d", update.Feature, update.MaxVersionLevel)
	b.decide(d, nil)
	return len(d.Records) > 0
}
