package segment

import (
	"io/fs"
	"os"
	"sync"

	"github.com/dohle-io/dohle/internal/vfs"
)

// Files limits how many segment files are open. A file is opened when it is first used. When the limit is reached, an
// unused file is closed; the clock algorithm selects it, so that using a file takes no shared lock.
type Files struct {
	fs    *vfs.Waiting
	limit int

	mu   sync.Mutex
	open []*handle
	hand int
}

// handle is a file that may be open. Lock order: handle.mu, then Files.mu. Eviction holds Files.mu first and therefore
// only tries to lock handle.mu.
type handle struct {
	mu   sync.Mutex
	file vfs.File // nil while closed
	slot int      // in Files.open while file is set; guarded by Files.mu
	pins int      // number of current users; a file in use stays open
	used bool     // used since the last eviction sweep
	drop bool     // the last user closes it
	gone bool     // renamed or removed: never opened again
}

func (h *handle) isGone() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.gone
}

// NewFiles keeps at most limit files open, unless more are in use at once.
func NewFiles(fs vfs.FS, limit int) *Files {
	return &Files{fs: vfs.WaitingOf(fs), limit: max(limit, 8)}
}

// FS is the file system that the files are on.
func (c *Files) FS() vfs.FS { return c.fs }

// acquire returns h's file, which stays open until release. If necessary it opens the file for reading and writing
// under name(). With create, a missing file is created. It does not wait for a file descriptor, since a reader may hold many.
func (c *Files) acquire(h *handle, name func() string, create bool) (vfs.File, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.file == nil {
		if h.gone {
			return nil, fs.ErrNotExist
		}
		flag := os.O_RDWR
		if create {
			flag |= os.O_CREATE
		}
		f, err := c.fs.FS.OpenFile(name(), flag, vfs.FileMode)
		for vfs.NoDescriptors(err) && c.EvictHalf() {
			f, err = c.fs.FS.OpenFile(name(), flag, vfs.FileMode)
		}
		if err != nil {
			return nil, err
		}
		h.file = f
		c.add(h)
	}
	h.pins++
	h.used = true
	return h.file, nil
}

// acquireToWrite is like acquire, but waits for a file descriptor if the file system is a *vfs.Waiting. Readers of h do not wait with it.
func (c *Files) acquireToWrite(h *handle, name func() string, create bool) (f vfs.File, err error) {
	err = c.fs.Retry(func() error { f, err = c.acquire(h, name, create); return err })
	return f, err
}

// release ends one use.
func (c *Files) release(h *handle) {
	h.mu.Lock()
	h.pins--
	if h.pins == 0 && h.drop {
		c.closeHolding(h)
	}
	h.mu.Unlock()
}

// forget closes the file now, or when its last user releases it. It may be opened again.
func (c *Files) forget(h *handle) {
	h.mu.Lock()
	defer h.mu.Unlock()
	c.closeHolding(h)
}

// retire is like forget, for a file that is about to be renamed or removed: current users keep it, but it is never reopened.
func (c *Files) retire(h *handle) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.gone = true
	c.closeHolding(h)
}

func (c *Files) closeHolding(h *handle) {
	if h.file == nil {
		return
	}
	if h.drop = h.pins > 0; h.drop {
		return
	}
	c.mu.Lock()
	c.dropLocked(h)
	c.mu.Unlock()
	h.file.Close() // written data stays in the page cache
	h.file = nil
}

func (c *Files) add(h *handle) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shrinkLocked(c.limit - 1)
	h.slot = len(c.open)
	c.open = append(c.open, h)
}

// EvictHalf closes up to half of the files, because the process has run out of descriptors. It reports whether it closed any.
func (c *Files) EvictHalf() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := len(c.open)
	c.shrinkLocked(before / 2)
	return len(c.open) < before
}

// shrinkLocked closes unused files until at most n are open, or all are in use.
func (c *Files) shrinkLocked(n int) {
	for open := len(c.open); open > n; open-- {
		if c.evictLocked(); len(c.open) == open {
			return
		}
	}
}

func (c *Files) dropLocked(h *handle) {
	last := len(c.open) - 1
	c.open[h.slot] = c.open[last]
	c.open[h.slot].slot = h.slot
	c.open[last] = nil
	c.open = c.open[:last]
}

// evictLocked closes one unused file. When all are in use the cache grows past its limit.
func (c *Files) evictLocked() {
	for range 2 * len(c.open) {
		if c.hand >= len(c.open) {
			c.hand = 0
		}
		h := c.open[c.hand]
		if h.mu.TryLock() {
			if h.pins == 0 && !h.used {
				c.dropLocked(h)
				h.file.Close() // written data stays in the page cache; a later flush opens the file again
				h.file = nil
				h.mu.Unlock()
				return
			}
			h.used = false
			h.mu.Unlock()
		}
		c.hand++
	}
}

// Open is the number of open files.
func (c *Files) Open() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open)
}
