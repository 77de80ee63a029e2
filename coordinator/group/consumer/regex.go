package consumer

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/coordinator"
	"github.com/dohle-io/dohle/coordinator/group/membership"
	"github.com/dohle-io/dohle/coordinator/group/regex"
)

// resolvedRegex is the topics that a regular expression matches, ascending.
type resolvedRegex struct {
	Topics    []string
	version   int64 // offset of the image that it was resolved against
	timestamp int64 // milliseconds
}

// patternChange says how a request changed the regular expression of its member.
type patternChange uint8

const (
	patternSame     patternChange = iota
	patternChanged                // changed, but its topics are not known yet; the group epoch increases once they are
	patternResolved               // changed, and the resulting topics are known
)

// regexPause is the minimal time between two resolutions of a group's regular expressions.
const regexPause = 10 * time.Second

// changePattern handles a member's change from the regular expression of old to that of m, and returns the kind of change. It
// starts a resolution of the group's expressions if there are new expressions or new topics, or if the last resolution is too
// old. The resolution runs later, from a timer. As in Apache Kafka, it matches only topics that this member's client is
// authorized to describe; this also applies to the expressions of other members, until the next resolution.
func (g *Group) changePattern(d *membership.Decision, old, m *Member, by membership.Caller) (patternChange, error) {
	status, due := patternSame, false
	was, is := old.Details.Pattern(), m.Details.Pattern()
	if !membership.EqualText(old.Details.Regex, m.Details.Regex) {
		status = patternChanged
		if was != "" && g.Patterns[was] == 1 {
			d.Write(regexTombstone(g.ID(), was))
		}
		switch {
		case is != "" && g.Patterns[is] == 0:
			if err := checkRegex(is); err != nil {
				return status, err
			}
			due = true
		case is != "":
			if g.Resolved[is] != nil {
				status = patternResolved
			}
		case was != "":
			status = patternResolved
		}
	}
	if !due && len(g.Patterns) == 0 || g.Resolution != nil {
		return status, nil
	}
	last, version := g.lastResolved()
	now := d.Now.UnixMilli()
	recent := func(t int64) bool { return t >= 0 && t <= now && now <= t+regexPause.Milliseconds() } // a time in the future was written by a broker whose clock was ahead
	if recent(last) || recent(g.failedAt) {
		return status, nil
	}
	patterns := maps.Clone(g.Patterns)
	if was != "" && patterns[was] > 0 {
		membership.Count(patterns, &was, -1)
	}
	if is != "" {
		membership.Count(patterns, &is, +1)
	}
	due = due || len(patterns) != len(g.Resolved) || version < g.Partition.NewTopicsAt ||
		now > last+config.GroupConsumerRegexRefreshIntervalMs.Get(g.Partition.View).Milliseconds() || now < last
	if due && len(patterns) > 0 {
		d.Start(membership.TimerRegexRefresh, "", d.Now)
		membership.Soft(d, func(g *Group) { g.Resolution = &resolution{mayDescribe: by.MayDescribe} })
	}
	return status, nil
}

// lastResolved returns the time and the metadata version of the last resolution; -1 and 0 if there was none.
func (g *Group) lastResolved() (millis, version int64) {
	for _, p := range membership.SortedKeys(g.Resolved) {
		return g.Resolved[p].timestamp, g.Resolved[p].version
	}
	return -1, 0
}

// resolution matches a group's regular expressions against the topics that existed when it began. It runs in steps (turns) of a
// few milliseconds each, so that the shard can handle requests for other groups in between. Only one pattern is compiled at a
// time, because one may take 6 MB.
type resolution struct {
	mayDescribe func(topic string) bool // see Caller

	texts   []string // the expressions; nil = the resolution has not begun
	topics  []string // sorted
	matches [][]string
	At      int            // index in texts
	matcher *regex.Matcher // of texts[At], or nil
	next    int            // index in topics for that pattern
	begun   bool           // that topic is authorized, and matcher is in the middle of it
	Size    int            // size of the matches in bytes
	version int64          // version of the metadata image
	millis  int64          // when it began
}

// MaxResolution limits the result of a resolution in bytes. A larger one would not fit into a batch, not even with
// compression.
const MaxResolution = 64 << 20

// The work of a resolution is measured in instructions of a regex.Matcher.
const (
	resolutionTurn = 50_000 // limit of one step: about a millisecond, and one compilation at most beyond that
	compileWork    = 10     // for each unit of Pattern.Cost
	topicWork      = 10     // authorizing a topic
)

// resolveRegexes continues the resolution of the group's regular expressions, and writes the result at the end.
func (g *Group) resolveRegexes(now time.Time) coordinator.Result {
	r := g.Resolution
	if r == nil { // the timer was set for an earlier, deleted group with this id
		return coordinator.Result{}
	}
	if r.texts == nil {
		g.beginResolution(r, now)
	}
	later := coordinator.Result{Timers: []coordinator.TimerChange{membership.At(membership.TimerRegexRefresh, g.ID(), "", now)}}
	for work := resolutionTurn; r.At < len(r.texts); {
		if r.matcher == nil {
			if work <= 0 {
				return later
			}
			p, err := regex.Compile(r.texts[r.At])
			if err != nil { // written by a later release that accepts it; it matches nothing here
				g.Partition.Log.Error().Err(err).Str("group", g.ID()).Msg("failed to parse a stored regular expression; it matches no topics")
				r.At++
				continue
			}
			r.matcher = p.Matcher()
			work -= compileWork * p.Cost()
		}
		for ; r.next < len(r.topics); r.next++ {
			matched, done := r.match(&work)
			if !done {
				return later
			}
			if topic := r.topics[r.next]; matched {
				r.matches[r.At] = append(r.matches[r.At], topic)
				if r.Size += len(topic) + stringOverhead; r.Size > MaxResolution {
					return g.failedResolution(now, kerr.MessageTooLarge)
				}
			}
		}
		r.At, r.matcher, r.next = r.At+1, nil, 0
	}
	g.Resolution = nil
	result := g.resolvedRegexes(r, now)
	result.Rejected = func(err error) coordinator.Result { return g.failedResolution(now, err) }
	return result
}

// match continues to match the next topic, as regex.Matcher.Match does. It authorizes first, so that a client cannot spend time on the
// topics of others.
func (r *resolution) match(work *int) (matched, done bool) {
	if *work <= 0 {
		return false, false
	}
	topic := r.topics[r.next]
	if !r.begun {
		if *work -= topicWork; r.mayDescribe != nil && !r.mayDescribe(topic) {
			return false, true
		}
	}
	matched, done = r.matcher.Match(topic, work)
	r.begun = !done
	return matched, done
}

// stringOverhead is the size of a string without its bytes.
const stringOverhead = 16

// failedResolution ends a resolution whose result cannot be written. A heartbeat starts another one after regexPause.
func (g *Group) failedResolution(now time.Time, err error) coordinator.Result {
	g.Partition.Log.Error().Err(err).Str("group", g.ID()).
		Msg("failed to resolve regular expressions; the group keeps its current topics until a retry succeeds")
	g.Resolution, g.failedAt = nil, now.UnixMilli()
	return coordinator.Result{}
}

func (g *Group) beginResolution(r *resolution, now time.Time) {
	r.texts, r.version, r.millis = membership.SortedKeys(g.Patterns), g.Partition.Image.Offset, now.UnixMilli()
	r.matches = make([][]string, len(r.texts))
	for t := range g.Partition.Image.Topics.All() {
		r.topics = append(r.topics, t.Name)
	}
	slices.Sort(r.topics)
}

// resolvedRegexes writes the result of a resolution. If the subscribed topics have changed, it increases the group epoch.
func (g *Group) resolvedRegexes(r *resolution, now time.Time) coordinator.Result {
	d := g.Partition.Decide(g.ID(), now)
	topics := maps.Clone(g.Topics)
	bump := false
	for i, p := range r.texts {
		if g.Patterns[p] == 0 { // no member subscribes to it any more
			continue
		}
		to := &resolvedRegex{Topics: r.matches[i], version: r.version, timestamp: r.millis}
		have := g.Resolved[p]
		if have == nil && len(to.Topics) > 0 || have != nil && !slices.Equal(have.Topics, to.Topics) {
			bump = true
			g.uncount(topics, p)
			for _, name := range to.Topics {
				topics.Add(name, 0, +1)
			}
		}
		d.Write(regexRecord(g.ID(), p, to))
	}
	hash := g.Partition.MetadataHash(topics)
	if bump || hash != g.MetadataHash {
		epoch := g.Epoch + 1
		d.Write(groupEpochRecord(g.ID(), epoch, hash))
		g.MetadataChecked(d, epoch)
	}
	return d.Result(0, nil)
}

func checkRegex(text string) error {
	if _, err := regex.Compile(text); err != nil {
		return membership.Reject(kerr.InvalidRegularExpression, "%s", err.Error())
	}
	return nil
}
