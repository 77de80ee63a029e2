package main

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync"
	"unicode/utf8"

	"github.com/dohle-io/dohle/cmd/dohle/client"
)

// escaped returns a writer for f, which is standard output or standard error. If f is a terminal, the writer escapes control
// characters: records, names and error messages come from other clients, and must not be able to control the terminal. Pipes
// and files get the bytes unchanged.
func escaped(f *os.File) io.Writer {
	if !watched(f) {
		return f
	}
	return &escapingWriter{to: f, stat: f.Stat}
}

// An escapingWriter escapes the characters of client.IsControl, except tab and line feed, and bytes that are not UTF-8.
type escapingWriter struct {
	to   io.Writer
	stat func() (fs.FileInfo, error)

	mu      sync.Mutex
	partial []byte // the first bytes of a character that the next Write completes
}

// Stat returns the FileInfo of the underlying file, so that the function watched can detect a terminal.
func (w *escapingWriter) Stat() (fs.FileInfo, error) { return w.stat() }

func (w *escapingWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.partial = append(w.partial, p...)
	rest, out := w.partial, make([]byte, 0, len(p))
	for utf8.FullRune(rest) {
		r, size := utf8.DecodeRune(rest)
		invalid := r == utf8.RuneError && size == 1
		switch {
		case r == '\t' || r == '\n' || !invalid && !client.IsControl(r):
			out = append(out, rest[:size]...)
		case size == 1:
			out = fmt.Appendf(out, `\x%02x`, rest[0])
		case r <= 0xffff:
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			out = fmt.Appendf(out, `\U%08x`, r)
		}
		rest = rest[size:]
	}
	w.partial = append([]byte(nil), rest...)
	if _, err := w.to.Write(out); err != nil {
		return 0, err
	}
	return len(p), nil
}
