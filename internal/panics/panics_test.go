package panics

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func recovered(f func()) (err error) {
	defer Recover(&err)
	f()
	return nil
}

func TestRecoverReturnsThePanicWithItsStack(t *testing.T) {
	require.NoError(t, recovered(func() { defer Fatal() }))
	var p *Error
	require.ErrorAs(t, recovered(func() { panic("bug") }), &p)
	require.EqualError(t, p, "panic: bug")
	require.Contains(t, string(p.Stack), t.Name())
}

func TestFatalPanicIsNotRecovered(t *testing.T) {
	require.PanicsWithError(t, "bug", func() {
		_ = recovered(func() {
			defer Fatal()
			panic("bug")
		})
	})
}
