package acl

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/internal/clock"
)

// Limits of the audit log. A client can retry a denied request at any rate, and must not be able to fill the disk that way.
const (
	auditPeriod   = time.Minute
	auditLines    = 10   // lines per subject and period; further decisions are only counted
	auditSubjects = 1000 // subjects that are counted separately; further ones share a counter
	auditText     = 256  // maximum bytes of a name in a log line
)

// audit logs authorization decisions: denied operations at level info, allowed ones at debug.
type audit struct {
	clock clock.Clock
	log   zerolog.Logger
	begun chan struct{} // one slot: a period has begun

	mu     sync.Mutex
	counts map[subject]int // of this period
}

// A subject is the key by which the audit log counts and rate-limits decisions.
type subject struct {
	principal string
	do        kmsg.ACLOperation
	allowed   bool
}

func newAudit(clock clock.Clock, log zerolog.Logger) audit {
	return audit{clock: clock, log: log, begun: make(chan struct{}, 1), counts: map[subject]int{}}
}

// writes reports whether logging is enabled for allowed, or for denied, operations.
func (a *audit) writes(allowed bool) bool { return a.log.WithLevel(a.level(allowed)).Enabled() }

func (a *audit) level(allowed bool) zerolog.Level {
	if allowed {
		return zerolog.DebugLevel
	}
	return zerolog.InfoLevel
}

func (a *audit) write(q *accessRequest, v verdict) {
	s := subject{q.principal, q.do, v.allowed}
	if a.count(s) <= auditLines {
		a.log.WithLevel(a.level(v.allowed)).Msgf("Principal = %s is %s operation = %v from host = %s on resource = %s:LITERAL:%s based on rule %s",
			shown(q.principal), decisionText(v.allowed), q.do, q.host, typeName(q.on), shown(q.name), v)
	}
}

func (a *audit) count(s subject) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.counts) == 0 {
		select {
		case a.begun <- struct{}{}:
		default:
		}
	}
	if _, known := a.counts[s]; !known && len(a.counts) >= auditSubjects {
		s = subject{allowed: s.allowed}
	}
	a.counts[s]++
	return a.counts[s]
}

// sum ends a period. It logs how many decisions of each subject were suppressed, and resets the counts.
func (a *audit) sum() {
	a.mu.Lock()
	counts := a.counts
	a.counts = map[subject]int{}
	a.mu.Unlock()
	for s, n := range counts {
		if n -= auditLines; n <= 0 {
			continue
		}
		line := a.log.WithLevel(a.level(s.allowed)).Int("more", n).Dur("period", auditPeriod)
		if s.principal == "" {
			line.Msgf("Requests of further principals were %s; there are too many to log each one", decisionText(s.allowed))
		} else {
			line.Msgf("Principal = %s is %s operation = %v in further requests, which were not logged one by one",
				shown(s.principal), decisionText(s.allowed), s.do)
		}
	}
}

func decisionText(allowed bool) string {
	if allowed {
		return "Allowed"
	}
	return "Denied"
}

func (v verdict) String() string {
	if v.by == nil {
		return v.rule
	}
	e := v.by
	return fmt.Sprintf("MatchingAcl(acl=StandardAcl[resourceType=%v, resourceName=%s, patternType=%v, principal=%s, host=%s, operation=%v, permissionType=%v])",
		kmsg.ACLResourceType(e.ResourceType), shown(e.ResourceName), kmsg.ACLResourcePatternType(e.PatternType), shown(e.Principal), shown(e.Host),
		kmsg.ACLOperation(e.Operation), kmsg.ACLPermissionType(e.PermissionType))
}

// typeName returns a resource type as Kafka's authorizer log spells it, such as TransactionalId.
func typeName(t kmsg.ACLResourceType) string {
	var name strings.Builder
	for word := range strings.SplitSeq(t.String(), "_") {
		name.WriteString(word[:1] + strings.ToLower(word[1:]))
	}
	return name.String()
}

// shown makes a client-supplied string safe for a log line. It truncates the string to auditText bytes, and quotes it if it
// contains characters that need escaping.
func shown(text string) string {
	if len(text) > auditText {
		text = strings.ToValidUTF8(text[:auditText], "") + "…"
	}
	if quoted := strconv.Quote(text); !utf8.ValidString(text) || len(quoted) != len(text)+2 {
		return quoted
	}
	return text
}
