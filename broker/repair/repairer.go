package repair

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/replica"
	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage"
)

const (
	fetchBytes = 1 << 20

	firstPause = 250 * time.Millisecond // after a round without progress; it doubles
	maxPause   = 4 * time.Second
)

// Options of a Repairer.
type Options struct {
	NodeID   int32
	Store    *storage.Store
	Replicas *replica.Manager
	Alerts   *alert.Set
	Log      zerolog.Logger
}

// Repairer repairs the replicas of one broker. It belongs to one goroutine.
type Repairer struct {
	o    Options
	jobs map[protocol.TopicPartition]*job
}

// job is the repair of one replica.
type job struct {
	p       *replica.Partition
	round   *round   // nil between rounds
	epoch   int32    // leader epoch in which the round began
	request *Request // in flight
	pause   time.Duration
	resume  time.Time // earliest start of the next round
	failed  bool      // a round has ended without progress, and the alert says why
}

// Request is a Fetch to send to another broker.
type Request struct {
	Broker int32
	Fetch  *kmsg.FetchRequest

	job *job
}

// New returns a Repairer.
func New(o Options) *Repairer { return &Repairer{o: o, jobs: map[protocol.TopicPartition]*job{}} }

// Step does what is due at now, which includes writing to the logs, and returns the requests to send. The result of each must be passed
// to Apply. Call it again after that, after Store.Corrupted has received a value, and, while busy is true, several times a second.
func (r *Repairer) Step(now time.Time) (requests []*Request, busy bool) {
	logs := r.o.Store.Unsettled()
	for tp, j := range r.jobs {
		if !slices.Contains(logs, j.p.Log()) || j.p.State().Role == replica.RoleUnavailable {
			r.o.Replicas.SetUnrepairable(j.p, false)
			r.o.Alerts.Clear(alert.ReplicaCorrupt, tp.String())
			delete(r.jobs, tp)
		}
	}
	for _, l := range logs {
		j := r.jobs[l.Partition()]
		if j == nil {
			p, err := r.o.Replicas.Partition(l.Partition())
			if err != nil || p.Log() != l || p.State().Role == replica.RoleUnavailable {
				continue // not hosted yet
			}
			j = &job{p: p}
			r.jobs[l.Partition()] = j
		}
		if j.p.Log() == l && j.request == nil && !now.Before(j.resume) {
			if r.advance(j, now); j.request != nil {
				requests = append(requests, j.request)
			}
		}
	}
	return requests, len(logs) > 0
}

// advance makes the next request of a job, or ends its round.
func (r *Repairer) advance(j *job, now time.Time) {
	l := j.p.Log()
	if epoch := j.p.State().LeaderEpoch; j.round == nil || epoch != j.epoch { // the log may have been truncated since
		j.epoch = epoch
		ranges, at := l.CorruptRanges(), l.Offsets()
		if len(ranges) > 0 && !j.failed {
			r.raise(j, ranges, "; the broker is repairing them", "")
		}
		j.round = newRound(local{start: at.Start, end: at.End, committed: at.HighWatermark, compacted: l.Config().Compact, epochAt: l.EpochForOffset}, r.sources(j.p), ranges)
	}
	if from, offset, ok := j.round.next(); ok {
		j.request = &Request{Broker: from.id, Fetch: fetchRequest(j.p, from, j.epoch, offset), job: j}
		return
	}
	if r.finish(j) {
		j.pause, j.failed = 0, false
	} else {
		j.pause = min(max(2*j.pause, firstPause), maxPause)
	}
	j.round, j.resume = nil, now.Add(j.pause)
}

// sources returns the other replicas of p, the leader first.
func (r *Repairer) sources(p *replica.Partition) (list []source) {
	st, brokers := p.State(), r.o.Replicas.View().Image.Brokers
	for _, id := range st.Replicas {
		if id == r.o.NodeID {
			continue
		}
		b := brokers.Get(id)
		s := source{id: id, fenced: b == nil || b.Fenced, trusted: id == st.Leader && p.Readable(), inSync: slices.Contains(st.ISR, id)}
		if id == st.Leader {
			list = slices.Insert(list, 0, s)
		} else {
			list = append(list, s)
		}
	}
	return list
}

// fetchRequest returns the request for the records from offset on. For a trusted source the request carries leaderEpoch,
// because the trust holds only while the source leads in that epoch.
func fetchRequest(p *replica.Partition, from source, leaderEpoch int32, offset int64) *kmsg.FetchRequest {
	x := kmsg.NewFetchRequestTopicPartition()
	if from.trusted {
		x.CurrentLeaderEpoch = leaderEpoch
	}
	x.Partition, x.FetchOffset, x.PartitionMaxBytes = p.TopicPartition().Partition, offset, fetchBytes
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.TopicID, t.Partitions = p.TopicPartition().Topic, p.TopicID(), []kmsg.FetchRequestTopicPartition{x}
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.ReplicaState.ID = replica.DebuggingID, replica.DebuggingID
	req.MaxBytes, req.SessionEpoch, req.Topics = fetchBytes, -1, []kmsg.FetchRequestTopic{t}
	return req
}

// Apply processes the response to a request, or the error if there was no response. It does not retain any part of resp.
func (r *Repairer) Apply(req *Request, resp *kmsg.FetchResponse, err error) {
	var records []byte
	if err == nil {
		records, err = recordsOf(resp)
	}
	r.ApplyRecords(req, records, err)
}

// ApplyRecords is Apply with the records, or the error, of the requested partition.
func (r *Repairer) ApplyRecords(req *Request, records []byte, err error) {
	j := req.job
	if j.request != req {
		return
	}
	if j.request = nil; err != nil {
		r.o.Log.Debug().Err(err).Stringer("partition", j.p.TopicPartition()).Int32("broker", req.Broker).Msg("replica cannot supply " +
			"the records for a repair")
	}
	j.round.apply(records, err == nil || lacks(err))
}

func recordsOf(resp *kmsg.FetchResponse) ([]byte, error) {
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, cmp.Or(kerr.ErrorForCode(resp.ErrorCode), error(kerr.UnknownServerError))
	}
	p := &resp.Topics[0].Partitions[0]
	return p.RecordBatches, kerr.ErrorForCode(p.ErrorCode)
}

// lacks reports whether err is a definite response that the source cannot provide the records.
func lacks(err error) bool {
	return errors.Is(err, kerr.KafkaStorageError) || errors.Is(err, kerr.CorruptMessage) || errors.Is(err, kerr.OffsetOutOfRange)
}

// finish writes what a round has collected, and reports whether the log has fewer corrupt offsets now.
func (r *Repairer) finish(j *job) (progress bool) {
	l, patches := j.p.Log(), j.round.result()
	what := "corrupt records repaired from another replica"
	if len(patches) == 0 && !j.round.unsure {
		patches, what = r.lastResort(l), "corrupt records that no other replica has were salvaged, or dropped with accept-loss"
	}
	var err error
	if len(patches) > 0 {
		if err = r.o.Store.Repair(l, patches); err == nil {
			r.o.Log.Warn().Stringer("partition", l.Partition()).Str("offsets", describe(covered(patches))).Msg(what)
		}
	}
	err = cmp.Or(err, r.o.Store.Settle(l))
	ranges := l.CorruptRanges()
	switch {
	case err != nil:
		help := ""
		if l.Dir().Full() {
			help = "Free at least one segment's worth of space on that disk"
		}
		r.raise(j, ranges, "; the repair failed and will be retried: "+err.Error(), help)
	case len(patches) > 0:
		return true
	case len(ranges) == 0:
		return false
	case j.round.unsure:
		r.raise(j, ranges, "; the broker repairs them as soon as the other replicas respond", "")
	default:
		r.o.Replicas.SetUnrepairable(j.p, true)
		state := "; no other active replica has them, and reading them fails"
		if removing := j.p.State().Removing; len(removing) > 0 && !slices.Contains(removing, r.o.NodeID) {
			state += fmt.Sprintf("; the reassignment does not remove brokers %v until a replica that stays is intact", removing)
		}
		r.raise(j, ranges, state, remedy(l, ranges, j.round.absent))
	}
	j.failed = true
	return false
}

// lastResort returns the patches for ranges that no other replica has.
func (r *Repairer) lastResort(l *storage.Log) (patches []storage.Patch) {
	for _, c := range l.CorruptRanges() {
		if p, ok := r.o.Store.FromFuture(l, c); ok {
			patches = append(patches, p)
		} else if p, ok := r.o.Store.FromStray(l, c); ok {
			patches = append(patches, p)
		} else if p, ok := l.Salvage(c); ok {
			patches = append(patches, p)
		} else if l.LossAccepted(c) {
			patches = append(patches, storage.Patch{First: c.First, End: c.End})
		}
	}
	return patches
}

func (r *Repairer) raise(j *job, ranges []storage.Range, state, remedy string) {
	l := j.p.Log()
	reason := "files in " + l.Path() + " were corrupt"
	if len(ranges) > 0 {
		reason = fmt.Sprintf("offsets %s are corrupt in %s (%s)", describe(ranges), l.Path(), ranges[0].Reason)
	}
	r.o.Alerts.Raise(alert.Alert{Kind: alert.ReplicaCorrupt, Subject: l.Partition().String(), Reason: reason + state, Remedy: remedy})
}

// remedy says what to do about ranges that no active replica has. down are the brokers whose replicas could not be asked.
func remedy(l *storage.Log, ranges []storage.Range, down []int32) string {
	if len(down) > 0 {
		return fmt.Sprintf("Start brokers %v: their replicas may have these records, but could not be asked. If they are lost for "+
			"good, see docs/disk-failures.md", down)
	}
	hint := ""
	if slices.ContainsFunc(ranges, storage.Range.Exchanged) {
		hint = " (if it is from another replica or from before a compaction, remove " + l.ManifestPath() + " too)"
	}
	return fmt.Sprintf("Stop this broker, restore the segment from a backup or from a -stray directory of any replica%s, and restart "+
		"it; or accept the loss of exactly these records with: dohle accept-loss %s %s", hint, l.Path(), strings.Join(offsets(ranges), " "))
}

// maxListed is how many ranges a message lists.
const maxListed = 20

func offsets(ranges []storage.Range) (list []string) {
	for _, c := range ranges[:min(len(ranges), maxListed)] {
		list = append(list, c.Offsets())
	}
	return list
}

func describe(ranges []storage.Range) string {
	text := strings.Join(offsets(ranges), ", ")
	if len(ranges) > maxListed {
		text += fmt.Sprintf(" and %d more ranges", len(ranges)-maxListed)
	}
	return text
}

// covered returns the offsets of sorted patches, with adjacent ones joined.
func covered(patches []storage.Patch) (list []storage.Range) {
	for _, p := range patches {
		if n := len(list); n > 0 && list[n-1].End == p.First {
			list[n-1].End = p.End
		} else {
			list = append(list, storage.Range{First: p.First, End: p.End})
		}
	}
	return list
}
