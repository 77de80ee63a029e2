package panics

import (
	"fmt"
	"runtime/debug"
)

// Error is a recovered panic.
type Error struct {
	Value any
	Stack []byte
}

func (e *Error) Error() string { return fmt.Sprintf("panic: %.300s", fmt.Sprint(e.Value)) }

// fatal is the value of a panic that Recover does not stop.
type fatal struct{ value any }

func (f fatal) Error() string { return fmt.Sprint(f.value) }

// Recover stops a panic and stores an *Error in err, unless the panic has passed through Fatal. It must be deferred directly.
func Recover(err *error) {
	switch p := recover().(type) {
	case nil:
	case fatal:
		panic(p)
	default:
		*err = &Error{Value: p, Stack: debug.Stack()}
	}
}

// Fatal makes a panic end the process, even if a caller has deferred Recover. It must be deferred directly.
func Fatal() {
	if p := recover(); p != nil {
		panic(fatal{p})
	}
}
