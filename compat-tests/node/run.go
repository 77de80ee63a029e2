package node

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Process is a process started by this package. A goroutine waits for its end.
type Process struct {
	cmd    *exec.Cmd
	exited chan struct{}

	mu     sync.Mutex
	text   bytes.Buffer // its output so far
	marker []byte
	seen   chan struct{}
}

// running holds the processes that have not exited, so that EndAll stops exactly these.
var (
	mu      sync.Mutex
	running = map[*Process]bool{}
	ended   bool
)

// EndAll stops every process that this package started; no more can be started afterwards.
func EndAll() {
	mu.Lock()
	ended = true
	all := slices.Collect(maps.Keys(running))
	mu.Unlock()
	together(len(all), func(i int) { all[i].Stop() })
}

// Ended reports whether EndAll was called.
func Ended() bool {
	mu.Lock()
	defer mu.Unlock()
	return ended
}

// together calls f for 0…n-1 concurrently and returns when all are done.
func together(n int, f func(int)) {
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { f(i) })
	}
	all.Wait()
}

// Ended returns nil while the process is running. After it has exited, Ended returns an error with its last output.
func (p *Process) Ended() error {
	select {
	case <-p.exited:
		return fmt.Errorf("%s has ended by itself: %s", filepath.Base(p.cmd.Path), p.Tail(40))
	default:
		return nil
	}
}

// Pid returns the process id.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Exited is closed when the process has ended.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// launch starts a process and returns once it has printed marker.
func launch(marker, name string, args ...string) (*Process, error) {
	p := &Process{exited: make(chan struct{}), seen: make(chan struct{}), marker: []byte(marker)}
	p.cmd = exec.Command(name, args...)
	p.cmd.Stdout, p.cmd.Stderr = p, p
	mu.Lock()
	if ended {
		mu.Unlock()
		return nil, errors.New("the process was stopped")
	}
	err := p.cmd.Start()
	if err == nil {
		running[p] = true
	}
	mu.Unlock()
	if err != nil {
		return nil, err
	}
	go func() {
		p.cmd.Wait()
		mu.Lock()
		delete(running, p)
		mu.Unlock()
		close(p.exited)
	}()
	limit := time.NewTimer(3 * time.Minute)
	defer limit.Stop()
	select {
	case <-p.seen:
		return p, nil
	case <-p.exited:
		return nil, fmt.Errorf("%s ended before it served: %s", filepath.Base(name), p.Tail(5))
	case <-limit.C:
		p.Stop()
		return nil, fmt.Errorf("%s did not serve within three minutes: %s", filepath.Base(name), p.Tail(5))
	}
}

// Write adds to the process's output.
func (p *Process) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.text.Write(b)
	if p.marker != nil && bytes.Contains(p.text.Bytes(), p.marker) {
		p.marker = nil
		close(p.seen)
	}
	return len(b), nil
}

// Tail returns the last lines of its output.
func (p *Process) Tail(lines int) string {
	all := strings.Split(strings.TrimSpace(p.Printed()), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}

// Printed returns its whole output.
func (p *Process) Printed() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.text.String()
}

// Stop sends SIGTERM, and kills the process if it has not exited after five seconds.
func (p *Process) Stop() { p.stopWithin(5 * time.Second) }

// Kill sends SIGKILL and waits until the process has exited.
func (p *Process) Kill() {
	p.cmd.Process.Kill()
	<-p.exited
}

// stopWithin sends SIGTERM and reports whether the process exited within most. If not, it kills the process.
func (p *Process) stopWithin(most time.Duration) bool {
	p.cmd.Process.Signal(syscall.SIGTERM)
	limit := time.NewTimer(most)
	defer limit.Stop()
	select {
	case <-p.exited:
		return true
	case <-limit.C:
		p.Kill()
		return false
	}
}
