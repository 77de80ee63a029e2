package main

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/dohle-io/dohle/dohletest"
)

func TestATerminalGetsNoControlCharacters(t *testing.T) {
	var out strings.Builder
	w := &escapingWriter{to: &out}
	for _, part := range []string{"a\t\x1b]0;title\a\r é€\n\xc2", "\x9b2J \u202e\u2066\u200b\u2028\U000e0041\x9b \xe2\x80", "\xae \xe2", "\x82\xac"} {
		_, err := io.WriteString(w, part)
		require.NoError(t, err)
	}
	require.Equal(t, "a\t"+`\x1b]0;title\x07\x0d é€`+"\n"+`\u009b2J \u202e\u2066\u200b\u2028\U000e0041\x9b \u202e €`, out.String())
}

func TestGroupNamesWithControlCharactersAreQuoted(t *testing.T) {
	const name = "evil\x1b[2J\nforged\tline\u009b\u202e"
	b := dohletest.Start(t, dohletest.Topic("orders", 1))
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Bootstrap()))
	require.NoError(t, err)
	defer cl.Close()
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 0, -1)
	require.NoError(t, kadm.NewClient(cl).CommitAllOffsets(t.Context(), name, offsets))
	t.Setenv("KAFKA_BOOTSTRAP_SERVERS", b.Bootstrap())
	for _, args := range [][]string{{"groups", "list"}, {"groups", "describe", name}} {
		var out strings.Builder
		require.Zero(t, run(terminal{t.Context(), strings.NewReader(""), &out, &out}, args), out.String())
		require.Contains(t, out.String(), `"evil\x1b[2J\nforged\tline\u009b\u202e"`)
		require.NotContains(t, out.String(), "\x1b")
	}
	var out strings.Builder
	require.Zero(t, run(terminal{t.Context(), strings.NewReader(""), &out, &out}, []string{"groups", "list", "--json"}), out.String())
	require.Contains(t, out.String(), `"evil\u001b[2J\nforged\tline\u009b\u202e"`)
}
