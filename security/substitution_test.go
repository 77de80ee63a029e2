package security

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAQuotationMayLastToTheEndOfAPattern(t *testing.T) {
	s, err := ParseSubstitution(`\Q.`, "-")
	require.NoError(t, err)
	require.Equal(t, "a-b-", s.All("a.b."))
}
