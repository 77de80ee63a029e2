package memnet

import (
	"net"
	"syscall"
)

// PeerClosed reports whether the other end has closed or reset the connection, or shut down its sending side, even if bytes are
// still unread. It neither reads nor blocks. For sockets of systems other than Linux it returns false.
func PeerClosed(nc net.Conn) (closed bool) {
	switch c := nc.(type) {
	case *conn:
		c.in.mu.Lock()
		defer c.in.mu.Unlock()
		return c.in.broken != nil || c.in.written && !c.in.hold
	case syscall.Conn:
		if raw, err := c.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { closed = hungUp(fd) }) // fails if this end is closed
		}
	}
	return closed
}
