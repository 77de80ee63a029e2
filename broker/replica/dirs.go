package replica

import (
	"slices"

	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage"
)

// Cordoned reports whether a log directory takes no new replicas: cordoned.log.dirs has it, or all (KIP-1066).
func Cordoned(v config.View, d *storage.Dir) bool {
	names := config.CordonedLogDirs.Get(v)
	return slices.Contains(names, d.Path()) || slices.Contains(names, "*")
}

// placed returns the log directory in which this broker's replica is to be created: the one that an operator has asked
// for, else the one that the image has, else the emptiest that is not cordoned. vanished means that the image has one that
// is not here any more. offline means that the directory cannot be used now, or that the vanished one may be one of those.
// The replica is not created anew in another directory then (KAFKA-13127).
func (m *Manager) placed(v *View, tp protocol.TopicPartition, reg *metadata.Partition) (dir *storage.Dir, vanished, offline bool) {
	if dir, ok := m.preferred[tp]; ok {
		delete(m.preferred, tp)
		return dir, false, !dir.Online()
	}
	if id, ok := reg.Directory(m.o.NodeID); ok && id != metadata.DirectoryUnassigned && id != metadata.DirectoryMigrating {
		for _, d := range m.o.Store.Dirs() {
			if d.ID() == id {
				return d, false, !d.Online()
			}
			offline = offline || !d.Online()
		}
		vanished = true
	} else if id == metadata.DirectoryMigrating { // the controller does not know where it was
		offline = !m.o.Store.AllOnline()
	}
	dir = m.o.Store.Emptiest(func(d *storage.Dir) bool { return !Cordoned(v.Config, d) })
	return dir, vanished, offline || dir == nil
}

// mayBeOffline reports whether an id may be that of a log directory that is offline. The id of one that can't be read is not known.
func (m *Manager) mayBeOffline(id protocol.UUID) bool {
	online := func(d *storage.Dir) bool { return d.Online() && d.ID() == id }
	return !metadata.ReservedDirectory(id) && !m.o.Store.AllOnline() && !slices.ContainsFunc(m.o.Store.Dirs(), online)
}

// AssignedDir returns the log directory that the controller is told for a replica: the one that it is in, or, as soon as
// its copy in another one is ready to take over, that one. It is nil for a replica without a log.
func (m *Manager) AssignedDir(p *Partition) *storage.Dir {
	if p.log == nil {
		return nil
	}
	if future, ok := m.o.Store.Future(p.tp); ok && p.log.Err() == nil && future.Err() == nil && m.moves.isReady(p.tp, future) {
		return future.Dir()
	}
	return p.log.Dir()
}

// AssignmentsChanged receives a value after AssignedDir has changed for a replica. There may be one reader.
func (m *Manager) AssignmentsChanged() <-chan struct{} { return m.moves.assigned }
