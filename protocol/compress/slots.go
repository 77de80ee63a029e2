package compress

import (
	"slices"
	"sync"
)

// slots is a semaphore with a share for each principal. As with a memory budget, a principal may hold three times as many slots as remain
// free, but at least one. Principals that wait take turns, however many waiters each has. A nil *slots limits nothing.
type slots struct {
	total int

	mu      sync.Mutex
	used    int
	held    map[string]int // by principal; no zero entries
	waiting []queue        // in the order of their turns; none of them may take a slot now
}

// queue has the waiters of one principal, oldest first. It is not empty.
type queue struct {
	principal string
	waiters   []chan struct{}
}

func newSlots(total int) *slots { return &slots{total: total, held: map[string]int{}} }

// take waits for a slot.
func (s *slots) take(principal string) {
	if s == nil {
		return
	}
	s.mu.Lock()
	if s.tryLocked(principal) {
		s.mu.Unlock()
		return
	}
	i := slices.IndexFunc(s.waiting, func(q queue) bool { return q.principal == principal })
	if i < 0 {
		i, s.waiting = len(s.waiting), append(s.waiting, queue{principal: principal})
	}
	granted := make(chan struct{})
	s.waiting[i].waiters = append(s.waiting[i].waiters, granted)
	s.mu.Unlock()
	<-granted
}

// tryLocked takes a slot if the principal's share allows it.
func (s *slots) tryLocked(principal string) bool {
	held, left := s.held[principal], s.total-s.used-1
	if left < 0 || held > 0 && held+1 > 3*left {
		return false
	}
	s.used++
	s.held[principal]++
	return true
}

// release frees a slot, and passes free slots on to the waiters.
func (s *slots) release(principal string) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used--
	if s.held[principal]--; s.held[principal] == 0 {
		delete(s.held, principal)
	}
	for i := 0; i < len(s.waiting) && s.used < s.total; {
		q := s.waiting[i]
		if !s.tryLocked(q.principal) {
			i++
			continue
		}
		close(q.waiters[0])
		s.waiting = slices.Delete(s.waiting, i, i+1)
		if q.waiters = q.waiters[1:]; len(q.waiters) > 0 {
			s.waiting = append(s.waiting, q)
		}
	}
}
