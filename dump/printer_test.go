package dump

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestJSONTextHasNoControlCharacters(t *testing.T) {
	require.Equal(t, `"é\u001b\u009b\u202e\u2028\udb40\udc41"`, string(appendJSONText(nil, "é\x1b\u009b\u202e\u2028\U000e0041")))
}
