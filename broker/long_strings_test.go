package broker_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/internal/memnet"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
)

// The error message repeats the name, and is therefore longer than a string may be.
func TestTheLongestPossibleTopicNameGetsAnError(t *testing.T) {
	n, err := start(t, memnet.New(), vfs.NewMem(), nil)
	require.NoError(t, err)
	_, err = n.createTopic(strings.Repeat("n", protocol.MaxStringBytes), 1)
	require.ErrorContains(t, err, kerr.InvalidTopicException.Message)
}
