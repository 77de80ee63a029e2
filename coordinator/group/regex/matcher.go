package regex

import (
	"regexp/syntax"
	"unicode/utf8"
)

// A Matcher matches names against a pattern in steps, so that the caller can pause or give up. Package regexp has no such interface,
// and one of its matches takes half a minute with the largest patterns and names.
//
// It runs the pattern's program as a nondeterministic automaton, one character at a time. Not safe for concurrent use.
type Matcher struct {
	program *syntax.Prog

	at       int      // bytes of the name that have been consumed; 0 = no match is in progress
	previous rune     // the character before at; -1 at the start
	threads  []uint32 // instructions that continue at that position
	next     []uint32 // spare capacity for the next position
	visited  []uint64 // for each instruction, the last round in which it ran
	round    uint64
}

// Matcher returns a new Matcher for the pattern.
func (p *Pattern) Matcher() *Matcher {
	return &Matcher{program: p.program, visited: make([]uint64, len(p.program.Inst))}
}

// Match reports whether the pattern matches the whole name. It subtracts the instructions that it runs from *work; each takes
// about 10 ns. When *work is used up it returns with done set to false, and the next call must pass the same name. It overdraws
// *work by at most one character, which runs each instruction of the pattern at most once.
func (m *Matcher) Match(name string, work *int) (matched, done bool) {
	if m.at == 0 {
		m.threads, m.previous = append(m.threads[:0], uint32(m.program.Start)), -1
	}
	for *work > 0 {
		r, width := rune(-1), 0
		if m.at < len(name) {
			r, width = utf8.DecodeRuneInString(name[m.at:])
		}
		accepts := m.consume(r, work)
		if r < 0 || len(m.threads) == 0 {
			m.at = 0
			return accepts && r < 0, true
		}
		m.at, m.previous = m.at+width, r
	}
	return false, false
}

// consume advances all threads over r, which is -1 at the end of the name. It reports whether the pattern matches the text before r.
func (m *Matcher) consume(r rune, work *int) (accepts bool) {
	m.round++
	todo, next := m.threads, m.next[:0]
	for len(todo) > 0 {
		pc := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		if m.visited[pc] == m.round {
			continue
		}
		m.visited[pc] = m.round
		*work--
		switch in := &m.program.Inst[pc]; in.Op {
		case syntax.InstFail:
		case syntax.InstMatch:
			accepts = true
		case syntax.InstAlt, syntax.InstAltMatch:
			todo = append(todo, in.Out, in.Arg)
		case syntax.InstCapture, syntax.InstNop:
			todo = append(todo, in.Out)
		case syntax.InstEmptyWidth:
			if syntax.EmptyOp(in.Arg)&^syntax.EmptyOpContext(m.previous, r) == 0 {
				todo = append(todo, in.Out)
			}
		default:
			if r >= 0 && in.MatchRune(r) {
				next = append(next, in.Out)
			}
		}
	}
	m.threads, m.next = next, todo
	return accepts
}
