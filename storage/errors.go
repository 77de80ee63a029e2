package storage

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/storage/logdir"
	"github.com/dohle-io/dohle/storage/segment"
)

// CorruptError reports which bytes are corrupt. It wraps KAFKA_STORAGE_ERROR.
type CorruptError = segment.CorruptError

// errClosed is returned by a log after Close or Delete.
var errClosed = fmt.Errorf("the log is closed: %w", kerr.KafkaStorageError)

// errReload is wrapped by the error of a log that waits for Store.Reload.
var errReload = errors.New("the log must be loaded again")

// postponedError says that a log could not be loaded for lack of disk space. Store.Reload tries again.
type postponedError struct {
	error
	state loadState
}

func (e *postponedError) Unwrap() error { return e.error }

// Postponed reports whether the log is intact as far as is known, but waits for disk space to be loaded.
func (l *Log) Postponed() bool { return errors.As(l.Err(), new(*postponedError)) }

// shortError says that a log ends below its recovery point.
type shortError struct {
	CorruptError
	end int64
}

func (e *shortError) Unwrap() error { return &e.CorruptError }

func storageErr(err error) error { return logdir.StorageError(err) }

func asCorrupt(err error) (*CorruptError, bool) { return errors.AsType[*CorruptError](err) }

func isNotExist(err error) bool { return errors.Is(err, fs.ErrNotExist) }
