package broker

import (
	"time"

	"github.com/dohle-io/dohle/internal/vfs"
)

const (
	descriptorPause    = 10 * time.Millisecond // between two attempts to open a file
	descriptorWarnings = 6000                  // attempts between two warnings: about a minute
)

// waitForDescriptors makes all further file operations of the node wait while the process has too many open files. Otherwise a client that
// uses up the descriptors could take a log directory offline, or stop the metadata log. A node that is starting or stopping does not wait.
// Call it after watchDisks, so that the wait does not count as a stalled disk.
func (b *Broker) waitForDescriptors() {
	b.o.FS = &vfs.Waiting{FS: b.o.FS, Wait: func(attempts int, err error) bool {
		if !b.started.Load() {
			return false
		}
		if b.store != nil {
			b.store.Files.EvictHalf()
		}
		if attempts == 1 {
			return true
		}
		if attempts%descriptorWarnings == 2 {
			b.log.Warn().Err(err).Msg("too many open files: writes wait until a file or a connection is closed")
		}
		pause := b.o.Clocks.Real.NewTimer(descriptorPause)
		defer pause.Stop()
		select {
		case <-pause.C():
			return true
		case <-b.done:
			return false
		}
	}}
}
