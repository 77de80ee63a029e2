package regex

import (
	"errors"
	"fmt"
	"regexp/syntax"
	"strings"
)

// Limits on patterns. Their length is limited by the protocol to 32,767 bytes.
const (
	maxClasses  = 250    // [...] and \p, each of which may be a large table
	wideClasses = 10     // a non-ASCII character in [...] counts as this many classes, because case folding of a range takes up to 2 ms
	maxSize     = 50_000 // nodes after expanding repetitions: about 6 MB when compiled
)

// Pattern is a compiled regular expression.
type Pattern struct {
	text    string
	program *syntax.Prog
	cost    int
}

// An Error describes an invalid pattern. Clients get INVALID_REGULAR_EXPRESSION with its text.
type Error struct {
	Pattern     string
	Description string // RE2J's message if RE2J rejects the pattern too
}

func (e *Error) Error() string {
	return fmt.Sprintf("SubscribedTopicRegex `%s` is not a valid regular expression: %s.", e.Pattern, e.Description)
}

// Compile compiles a pattern. Every error is an *Error.
func Compile(text string) (*Pattern, error) {
	ours, ok := translate(text)
	if !ok {
		return nil, &Error{text, "more than 250 character classes"}
	}
	tree, err := syntax.Parse(ours.text, syntax.Perl)
	switch {
	case err != nil:
		return nil, &Error{text, description(err, ours.text)}
	case ours.problem != "":
		return nil, &Error{text, ours.problem}
	case hasDuplicate(tree.CapNames()):
		return nil, &Error{text, "duplicate capture group name"}
	}
	cost := size(tree, maxSize)
	if cost > maxSize {
		return nil, &Error{text, "expression too large"}
	}
	program, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return nil, &Error{text, description(err, ours.text)}
	}
	return &Pattern{text, program, cost}, nil
}

// String returns the pattern as the member sent it.
func (p *Pattern) String() string { return p.text }

// Cost returns the number of nodes after expanding repetitions, at most 50,000. The time to compile increases with it.
func (p *Pattern) Cost() int { return p.cost }

// description returns the message of RE2J for an error of Go's parser.
func description(err error, text string) string {
	var e *syntax.Error
	if !errors.As(err, &e) {
		return err.Error()
	}
	switch {
	case e.Code == syntax.ErrUnexpectedParen:
		return "regexp/syntax: internal error"
	case e.Code == syntax.ErrInvalidPerlOp && (e.Expr == "(?P<" || e.Expr == "(?<") && strings.HasSuffix(text, e.Expr),
		e.Code == syntax.ErrInvalidPerlOp && e.Expr == "(?" && (strings.HasSuffix(text, "(?P<") || strings.HasSuffix(text, "(?<")):
		return string(syntax.ErrInvalidNamedCapture)
	}
	return string(e.Code)
}

// hasDuplicate reports whether a name that is not empty occurs twice.
func hasDuplicate(names []string) bool {
	seen := map[string]bool{}
	for _, name := range names {
		if name != "" && seen[name] {
			return true
		}
		seen[name] = true
	}
	return false
}

// size returns the number of nodes of a tree after expanding repetitions. It may stop counting above limit.
func size(tree *syntax.Regexp, limit int) int {
	n := 1
	if tree.Op == syntax.OpLiteral {
		n = len(tree.Rune)
	}
	for _, sub := range tree.Sub {
		if n > limit {
			return n
		}
		n += size(sub, limit)
	}
	if tree.Op == syntax.OpRepeat {
		n *= max(1, tree.Min, tree.Max)
	}
	return n
}
