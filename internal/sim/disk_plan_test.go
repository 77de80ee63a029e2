package sim

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/dohle-io/dohle/protocol/record"
)

// The fault plan leaves an intact copy of every committed record, so that recovery can be required. It finds the copies by
// reading the drives itself, and does not ask the brokers.

// segmentFile is a .log file, compared with the history.
type segmentFile struct {
	name      string
	base, end int64 // the file has the committed records of [base, end)
	bytes     int   // that these take
	intact    bool  // no committed record of the file is corrupt or missing
}

// segments reads the segments in a directory of partition i.
func (b *broker) segments(i int32, dir string) (files []segmentFile) {
	h := b.x.histories[i]
	for _, name := range b.drives.names(dir, "", ".log") {
		base, _ := strconv.ParseInt(strings.TrimSuffix(path.Base(name), ".log"), 10, 64)
		f := segmentFile{name: name, base: base, end: base}
		rest := b.drives.read(name)
		for len(rest) > 0 && f.end < h.end() {
			batch, more, err := record.Next(rest)
			if err != nil || f.bytes > 0 && batch.BaseOffset() < f.end || h.continues(f.end, batch) != nil {
				break
			}
			f.end, f.bytes, rest = batch.NextOffset(), f.bytes+len(batch), more
		}
		f.intact = len(rest) == 0 || f.end >= h.end()
		if last := len(files) - 1; last >= 0 && files[last].intact && base <= b.recoveryPoint(i, name) && h.skips(files[last].end, base) == nil {
			files[last].end = base
		}
		files = append(files, f)
	}
	return files
}

// recoveryPoint returns the offset that the checkpoint on the drive of a file has for partition i; 0 if it has none.
func (b *broker) recoveryPoint(i int32, name string) (offset int64) {
	_, rest, _ := strings.Cut(string(b.drives.read(mountPoints[slotOf(name)]+"/recovery-point-offset-checkpoint")), "\n"+b.parts[i].Topic+" 0 ")
	number, _, _ := strings.Cut(rest, "\n")
	offset, _ = strconv.ParseInt(number, 10, 64)
	return offset
}

// bytesIn returns the size of the segments in a directory.
func (b *broker) bytesIn(dir string) (sum int64) {
	for _, name := range b.drives.names(dir, "", ".log") {
		info, _ := b.drives.Stat(name)
		sum += info.Size()
	}
	return sum
}

// replicaDirs returns the directories that have the name and the topic id of partition i, on formatted drives.
func (b *broker) replicaDirs(i int32) (dirs []string) {
	for _, root := range b.drives.logDirs() {
		dir := root + "/" + b.parts[i].String()
		if _, err := b.drives.Stat(root + "/meta.properties"); err == nil &&
			bytes.HasPrefix(b.drives.read(dir+"/partition.metadata"), []byte("version: 0\ntopic_id: "+b.x.histories[i].topicID.String())) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// complete reports whether a directory has all committed records that are not deleted, with nothing corrupt before them.
func (b *broker) complete(i int32, dir string) bool {
	h := b.x.histories[i]
	files := b.segments(i, dir)
	if len(files) == 0 || files[0].base > h.deleted || b.lacksSegment(i, dir) || b.lostItsEpoch(i, dir) || b.epochLooksFlipped(i, dir, files) {
		return false
	}
	for j, f := range files {
		switch {
		case !f.intact || j > 0 && f.base != files[j-1].end:
			return false
		case f.end >= h.end():
			return true
		}
	}
	return false
}

// lacksSegment reports whether the manifest or an index in a directory shows a missing segment, even one whose records compaction could
// have removed.
func (b *broker) lacksSegment(i int32, dir string) bool {
	manifest, each := b.drives.read(dir+"/dohle-manifest.deleted"), 32
	if bytes.HasPrefix(manifest, []byte{0, 0, 0, 1}) { // the version with digests of gaps
		each = 56
	}
	for at := 48; at+each <= len(manifest) && b.corrupted[i] && b.x.histories[i].compacted; at += each {
		base, size := binary.BigEndian.Uint64(manifest[at:]), binary.BigEndian.Uint64(manifest[at+8:])
		if _, err := b.drives.Stat(fmt.Sprintf("%s/%020d.log", dir, base)); err != nil && size > 0 && int64(base) < b.recoveryPoint(i, dir) {
			return true
		}
	}
	return slices.ContainsFunc(b.drives.names(dir, "", ".index"), func(name string) bool {
		_, err := b.drives.Stat(strings.TrimSuffix(name, "index") + "log")
		return err != nil
	})
}

// hidesGap reports whether a directory of an image has lost the end of an unflushed segment of a compacted topic. Without its recovery
// point and a manifest, nothing distinguishes that from compaction.
func (b *broker) hidesGap(i int32, image drives, dir string) bool {
	h := b.x.histories[i]
	if !h.compacted || len(image.names(dir, "dohle-manifest", "")) > 0 {
		return false
	}
	files := (&broker{node: b.node, x: b.x, drives: image}).segments(i, dir)
	for j := 1; j < len(files); j++ {
		if before := files[j-1]; before.intact && before.end < min(files[j].base, h.end()) {
			return true
		}
	}
	return false
}

// lostItsEpoch reports whether a diverging log could win an election against the one in dir: the committed records were inherited by
// a leader whose epoch the directory does not have, and a leader in between has written others, or had fewer.
func (b *broker) lostItsEpoch(i int32, dir string) bool {
	h := b.x.histories[i]
	if h.end() == 0 || h.committed[h.end()-1].epoch >= h.epoch {
		return false
	}
	latest := max(h.committed[h.end()-1].epoch, b.savedEpoch(dir))
	for epoch, start := range h.epochStarts {
		if epoch > latest && epoch < h.epoch && start < h.end() {
			return true
		}
	}
	return false
}

// savedEpoch returns the latest leader epoch in the checkpoint of a partition directory; -1 if there is none.
func (b *broker) savedEpoch(dir string) int32 {
	fields := strings.Fields(string(b.drives.read(dir + "/leader-epoch-checkpoint")))
	if len(fields) < 4 {
		return -1
	}
	saved, _ := strconv.ParseInt(fields[len(fields)-2], 10, 32)
	return int32(saved)
}

// epochLooksFlipped reports whether a committed batch counts as flushed, but is the only one of a leader epoch that the directory's
// checkpoint lacks. That happens if the directory is restored from a copy of a running broker. A segment without an index is
// recognized as unflushed.
func (b *broker) epochLooksFlipped(i int32, dir string, files []segmentFile) bool {
	h, saved := b.x.histories[i], b.savedEpoch(dir)
	if saved < 0 || h.end() == 0 || h.committed[h.end()-1].epoch <= saved {
		return false
	}
	for _, f := range files {
		if _, err := b.drives.Stat(strings.TrimSuffix(f.name, "log") + "index"); err != nil {
			continue
		}
		byEpoch := map[int32][]record.Batch{}
		for batch, rest, err := record.Next(b.drives.read(f.name)); err == nil; batch, rest, err = record.Next(rest) {
			byEpoch[batch.PartitionLeaderEpoch()] = append(byEpoch[batch.PartitionLeaderEpoch()], batch)
		}
		for epoch, list := range byEpoch {
			if epoch > saved && len(list) == 1 && list[0].NextOffset() <= min(h.end(), b.recoveryPoint(i, f.name)) {
				return true
			}
		}
	}
	return false
}

// trusted returns the replicas of partition i whose files count as copies. Those that a reassignment will remove do not, nor those
// that the corrupt target of a move will replace.
func (x *disks) trusted(i int32) []*broker {
	p := x.registration(x.meta.state.Image, i)
	return x.trustedAmong(i, p.Replicas, p.RemovingReplicas)
}

func (x *disks) trustedAmong(i int32, replicas, leaving []int32) (list []*broker) {
	for _, id := range replicas {
		b := x.brokers[id-1]
		doomed := b.badTarget[i] != "" && b.drives.at(b.badTarget[i]) != nil && len(b.drives.names(b.badTarget[i], "", ".log")) > 0
		if b.suspect[i] == 0 && !slices.Contains(leaving, id) && !doomed {
			list = append(list, b)
		}
	}
	return list
}

// mayLose reports whether partition i has a complete replica besides what victim has below a path. With a nil victim it
// reports whether there is any.
func (x *disks) mayLose(i int32, victim *broker, below string) bool {
	if x.histories[i].end() == 0 {
		return true
	}
	return slices.ContainsFunc(x.trusted(i), func(b *broker) bool {
		if b == victim && below == "/" {
			return false
		}
		return slices.ContainsFunc(b.replicaDirs(i), func(dir string) bool {
			ok := (b != victim || !strings.HasPrefix(dir, below)) && b.complete(i, dir)
			b.reliedOn = b.reliedOn || ok && victim != nil && b.replica(i) == nil
			return ok
		})
	})
}

// mayLoseAll is mayLose for all partitions.
func (x *disks) mayLoseAll(victim *broker, below string) bool {
	for i := range x.partitions {
		if !x.mayLose(i, victim, below) {
			return false
		}
	}
	return true
}

// othersHave reports whether the committed records of [from, to) are in intact segments of replicas other than victim. These may
// be corrupt elsewhere.
func (x *disks) othersHave(i int32, victim *broker, from, to int64) bool {
	var files []segmentFile
	for _, b := range x.trusted(i) {
		if dirs := b.replicaDirs(i); b != victim && len(dirs) == 1 {
			own := b.segments(i, dirs[0])
			for j, f := range own {
				if j > 0 && f.base != own[j-1].end && f.base > b.recoveryPoint(i, f.name) { // recovery ends the log at an unflushed gap
					break
				}
				files = append(files, f)
			}
		}
	}
	for at := from; at < min(to, x.histories[i].end()); at++ {
		if !slices.ContainsFunc(files, func(f segmentFile) bool { return f.intact && f.base <= at && at < f.end }) {
			return false
		}
	}
	return true
}
