package regex

import (
	"bufio"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/cost"
)

// A golden is the result of RE2J for a pattern, written by testdata/Patterns.java.
type golden struct {
	Pattern string
	Error   string
	Topics  []int // which of the topics match
}

func goldens(t testing.TB) (topics []string, all []golden) {
	file, err := os.Open("testdata/re2j-1.8.json.gz")
	require.NoError(t, err)
	defer file.Close()
	unzipped, err := gzip.NewReader(bufio.NewReader(file))
	require.NoError(t, err)
	d := json.NewDecoder(unzipped)
	require.NoError(t, d.Decode(&topics))
	for d.More() {
		var g golden
		require.NoError(t, d.Decode(&g))
		all = append(all, g)
	}
	return topics, all
}

// rejectedOnlyHere lists the errors for patterns that RE2J accepts; see rows R1 to R3 of docs/divergence.md.
var rejectedOnlyHere = []string{"invalid repeat count", "expression nests too deeply", "more than 250 character classes", "expression too large"}

// matches pauses after each character.
func matches(p *Pattern, name string) bool {
	for m := p.Matcher(); ; {
		if matched, done := m.Match(name, new(1)); done {
			return matched
		}
	}
}

func TestAMatchPausesWhenItsWorkIsUsedUp(t *testing.T) {
	p, err := Compile(`(.*.?){1000}!`)
	require.NoError(t, err)
	m, work := p.Matcher(), 50_000
	_, done := m.Match(strings.Repeat("a", 32_000), &work)
	require.False(t, done)
	require.GreaterOrEqual(t, work, -len(p.program.Inst))
}

func TestAMatcherIsReusable(t *testing.T) {
	p, err := Compile(`^a+\b`)
	require.NoError(t, err)
	m := p.Matcher()
	for _, name := range []string{"aa", "ab", "", "a", "b", "aaa"} {
		matched, done := m.Match(name, new(1000))
		require.True(t, done)
		require.Equal(t, name != "" && !strings.Contains(name, "b"), matched, name)
	}
}

func TestPatternsMeanWhatTheyMeanToRE2J(t *testing.T) {
	topics, all := goldens(t)
	seen := map[string]int{}
	for _, g := range all {
		short := g.Pattern[:min(len(g.Pattern), 100)]
		p, err := Compile(g.Pattern)
		if err == nil {
			require.Empty(t, g.Error, "%q is rejected", short)
			matched := []int{}
			for i, topic := range topics {
				if matches(p, topic) {
					matched = append(matched, i)
				}
			}
			require.Equal(t, g.Topics, matched, "%q", short)
			seen["equal"]++
			continue
		}
		var e *Error
		require.ErrorAs(t, err, &e)
		switch {
		case e.Description == g.Error:
			seen["rejected"]++
		case g.Error != "": // several errors: the parsers report different ones
			seen["rejected for another reason"]++
		default:
			require.Contains(t, rejectedOnlyHere, e.Description, "%q", short)
			seen[e.Description]++
		}
	}
	t.Log(seen)
	require.Less(t, seen["rejected for another reason"], len(all)/200)
	for _, description := range rejectedOnlyHere {
		require.NotZero(t, seen[description], description)
	}
}

func TestErrorMessagesAreKafkas(t *testing.T) {
	for pattern, want := range map[string]string{
		"[a":                 "SubscribedTopicRegex `[a` is not a valid regular expression: missing closing ].",
		"a)":                 "SubscribedTopicRegex `a)` is not a valid regular expression: regexp/syntax: internal error.",
		"(?P<n>a)(?P<n>b)":   "SubscribedTopicRegex `(?P<n>a)(?P<n>b)` is not a valid regular expression: duplicate capture group name.",
		"*":                  "SubscribedTopicRegex `*` is not a valid regular expression: missing argument to repetition operator.",
		"(?=a)":              "SubscribedTopicRegex `(?=a)` is not a valid regular expression: invalid or unsupported Perl syntax.",
		`\p{Latn}`:           "SubscribedTopicRegex `\\p{Latn}` is not a valid regular expression: invalid character class range.",
		"a{+":                "SubscribedTopicRegex `a{+` is not a valid regular expression: invalid nested repetition operator.",
		"(?<":                "SubscribedTopicRegex `(?<` is not a valid regular expression: invalid named capture.",
		"(?:a{100}){100}":    "SubscribedTopicRegex `(?:a{100}){100}` is not a valid regular expression: invalid repeat count.",
		`(\p{Adlam}|[a-z])+`: "SubscribedTopicRegex `(\\p{Adlam}|[a-z])+` is not a valid regular expression: invalid character class range.",
	} {
		_, err := Compile(pattern)
		require.EqualError(t, err, want)
	}
}

func TestTheWholeNameMustMatch(t *testing.T) {
	for pattern, want := range map[string][]string{
		"foo":         {"foo"},
		"foo|foo.bar": {"foo", "foo.bar"},
		"fo*?":        {"foo"},
		`\Qfoo.bar`:   {"foo.bar"},
		".*bar":       {"foo.bar", "bar"},
		"(?i)BAR":     {"bar"},
		"":            nil,
		`bar\é?|bar`:  {"bar"},
	} {
		p, err := Compile(pattern)
		require.NoError(t, err)
		require.Equal(t, pattern, p.String())
		var got []string
		for _, topic := range []string{"foo", "foo.bar", "bar", "foo-bar-baz"} {
			if matches(p, topic) {
				got = append(got, topic)
			}
		}
		require.Equal(t, want, got, pattern)
	}
}

func TestHostilePatternsAreCheap(t *testing.T) {
	for name, pattern := range map[string]string{
		"large classes":        strings.Repeat(`\pL`, 10_000),
		"many classes":         strings.Repeat(`[a-z]`, 6_000),
		"folded classes":       "(?i)" + strings.Repeat("[B-\U0001E942]", 240),
		"folded ranges":        "(?i)[" + strings.Repeat("B-\U0001E942", 5_000) + "]",
		"a few folded ranges":  "(?i)[" + strings.Repeat(`B-\x{1E942}`, 24) + "]",
		"repeated classes":     strings.Repeat(`\pL{1000}`, 240),
		"repeated repetitions": strings.Repeat("(?:(?:a{10}){10}){10}", 1_500),
		"repetitions of all":   "(?:" + strings.Repeat("a?", 15_000) + "){1000}",
		"deep":                 strings.Repeat("(", 16_000) + strings.Repeat(")", 16_000),
		"alternatives":         strings.Repeat("a|bc|", 6_500),
		"empty alternatives":   strings.Repeat("|", 32_000),
		"quotations":           strings.Repeat(`\Q\E`, 8_000),
		"unclosed quotation":   strings.Repeat(`\Qa`, 10_000),
		"unclosed classes":     strings.Repeat(`[[:`, 10_000),
		"unclosed properties":  strings.Repeat(`\x{`, 10_000),
		"flags":                strings.Repeat(`(?i)(?-i)`, 3_500),
		"names":                strings.Repeat(`(?P<n>a)`, 4_000),
	} {
		cost.Bounded(t, len(pattern), 48<<20, func() {
			if p, err := Compile(pattern); err == nil {
				matches(p, strings.Repeat("a", 249))
			} else if len(err.Error()) < 100+len(pattern) {
				t.Logf("%s: %s", name, err.Error()[len(pattern):])
			}
		})
	}
}

func FuzzCompile(f *testing.F) {
	_, all := goldens(f)
	for i, g := range all {
		if len(g.Pattern) < 100 && i%10 == 0 {
			f.Add(g.Pattern)
		}
	}
	f.Fuzz(func(t *testing.T, pattern string) {
		if len(pattern) > 1<<15 {
			return
		}
		cost.Bounded(t, len(pattern), 48<<20, func() { Compile(pattern) })
		p, err := Compile(pattern)
		if err != nil {
			return
		}
		for _, topic := range []string{"", "a", "foo.bar", strings.Repeat("ab-", 83)} {
			matches(p, topic)
		}
	})
}

func BenchmarkMatch(b *testing.B) {
	topics := make([]string, 10_000)
	for i := range topics {
		topics[i] = fmt.Sprintf("team%d.payments-%d.v1", i%7, i)
	}
	for _, pattern := range []string{`team3\..*`, `.*payments-[0-9]*7\.v\d+`, "(team1|team2).*", strings.Join(topics[:50], "|")} {
		b.Run(pattern[:min(len(pattern), 20)], func(b *testing.B) {
			p, err := Compile(pattern)
			require.NoError(b, err)
			m := p.Matcher()
			b.ReportAllocs()
			for b.Loop() {
				for _, topic := range topics {
					m.Match(topic, new(math.MaxInt))
				}
			}
		})
	}
}
