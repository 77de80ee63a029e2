package acl

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/internal/clock"
)

// A journal keeps what is written until it is taken.
type journal struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (j *journal) Write(p []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(p)
}

func (j *journal) take() *bytes.Buffer {
	j.mu.Lock()
	defer j.mu.Unlock()
	taken := j.text
	j.text = bytes.Buffer{}
	return &taken
}

// audited returns a world whose log can be read, as level and message.
func audited(t *testing.T, level zerolog.Level) (w *world, lines func() []string) {
	var out journal
	w = newWorld(t, false)
	w.audit = newAudit(clock.Machine, zerolog.New(&out).Level(level))
	return w, func() (list []string) {
		for d := json.NewDecoder(out.take()); d.More(); {
			var line struct {
				Level, Message string
				More           int
			}
			require.NoError(t, d.Decode(&line))
			text := line.Level + " " + line.Message
			if line.More > 0 {
				text += fmt.Sprintf(" %d more", line.More)
			}
			list = append(list, text)
		}
		return list
	}
}

func TestTheLogHasKafkasLines(t *testing.T) {
	w, lines := audited(t, zerolog.DebugLevel)
	w.apply(w.add(topic, prefixed, "t", "User:a", "*", read, allow), w.add(topic, literal, "tt", "User:a", "*", read, deny))
	w.Authorized("User:a", "10.0.0.1", read, topic, "t")
	w.Authorized("User:a", "10.0.0.1", read, topic, "tt")
	w.Authorized("User:a", "10.0.0.1", read, kmsg.ACLResourceTypeTransactionalId, "x\n\x1b[2J")
	w.Authorized("User:root", "10.0.0.1", read, group, strings.Repeat("g", 40_000))
	w.AuthorizedQuietly("User:a", "10.0.0.1", read, topic, "tt")
	w.AuthorizedForAny("User:a", "10.0.0.1", read, topic)
	require.Equal(t, []string{
		"debug Principal = User:a is Allowed operation = READ from host = 10.0.0.1 on resource = Topic:LITERAL:t based on rule " +
			"MatchingAcl(acl=StandardAcl[resourceType=TOPIC, resourceName=t, patternType=PREFIXED, principal=User:a, host=*, operation=READ, permissionType=ALLOW])",
		"info Principal = User:a is Denied operation = READ from host = 10.0.0.1 on resource = Topic:LITERAL:tt based on rule " +
			"MatchingAcl(acl=StandardAcl[resourceType=TOPIC, resourceName=tt, patternType=LITERAL, principal=User:a, host=*, operation=READ, permissionType=DENY])",
		`info Principal = User:a is Denied operation = READ from host = 10.0.0.1 on resource = TransactionalId:LITERAL:"x\n\x1b[2J" based on rule DefaultDeny`,
		"debug Principal = User:root is Allowed operation = READ from host = 10.0.0.1 on resource = Group:LITERAL:" + strings.Repeat("g", auditText) + "… based on rule SuperUser",
	}, lines())
}

func TestAClientCannotFloodTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, lines := audited(t, zerolog.InfoLevel)
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- w.Run(ctx) }()
		ask := func(principal string, times int) {
			for i := range times {
				w.Authorized(principal, "10.0.0.1", read, topic, fmt.Sprint("t", i))
			}
		}
		ask("User:a", 1000)
		ask("User:b", 3)
		ask("User:root", 50) // allowed: not at this level
		require.Len(t, lines(), auditLines+3)
		synctest.Wait()
		require.NoError(t, clock.Sleep(ctx, clock.Machine, auditPeriod))
		synctest.Wait()
		require.Equal(t, []string{fmt.Sprintf("info Principal = User:a is Denied operation = READ in further requests, which were not logged one by one %d more", 1000-auditLines)}, lines())
		for i := range 3 * auditSubjects {
			ask(fmt.Sprint("User:", i), 1)
		}
		require.Len(t, lines(), auditSubjects+auditLines)
		stop()
		require.ErrorIs(t, <-ended, context.Canceled)
		require.Equal(t, []string{fmt.Sprintf("info Requests of further principals were Denied; there are too many to log each one %d more", 2*auditSubjects-auditLines)}, lines(), "the end of the node ends the period")
	})
}
