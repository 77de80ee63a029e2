package group

import (
	"fmt"
	"strings"

	"github.com/dohle-io/dohle/coordinator/group/share"
	"github.com/dohle-io/dohle/coordinator/group/streams"
)

// hard returns the persisted state of all groups as text, without soft state.
func (s *State) hard() string {
	var b strings.Builder
	for _, id := range sortedKeys(s.groups) {
		if g, ok := s.groups[id].(*share.Group); ok {
			fmt.Fprintf(&b, "%s %s\n", id, hardShare(g))
		}
		if g := s.consumer(id); g != nil {
			fmt.Fprintf(&b, "%s %s\n", id, hardConsumer(g))
		}
		if g, ok := s.groups[id].(*streams.Group); ok {
			fmt.Fprintf(&b, "%s %s\n", id, hardStreams(g))
		}
		if h, ok := s.groups[id].(interface{ hard() string }); ok {
			if text := h.hard(); text != "" { // empty for a group that has only offsets
				fmt.Fprintf(&b, "%s %s\n", id, text)
			}
		}
	}
	b.WriteString(s.offsets.hard())
	return b.String()
}
