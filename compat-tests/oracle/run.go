package oracle

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/dohle-io/dohle/compat-tests/scenario"
)

// A Source provides the transcript of an instance. A Side runs the instance; a Golden returns its recording.
type Source interface {
	Run(*scenario.Instance) (*Transcript, error)
}

// Run returns the recorded transcript.
func (g *Golden) Run(inst *scenario.Instance) (*Transcript, error) {
	t := g.Transcripts[inst.Name]
	if t == nil {
		return nil, fmt.Errorf("%s has no recorded response: run compat record", inst.Name)
	}
	return t, nil
}

// Options are the parameters of Run and Record.
type Options struct {
	Only       string  // pattern of the instances' names, as in path.Match, but * also matches slashes; empty: all
	Controller bool    // both sides have a controller listener
	Cluster    bool    // both sides are clusters: skip scenarios that depend on leader placement
	Pinned     bool    // known differences must occur
	Workers    int     // number of concurrent scenarios; 0: twelve
	Report     *Report // the results are added to it; nil: a new one
	Progress   func(done, all int)
}

// Run runs all scenarios against two sides and compares the responses. Both sides run at the same time, with up to
// Workers scenarios at once; the report is in the order of the scenarios.
func Run(all []*scenario.Instance, rules *Rules, a, b Source, o Options) (*Report, error) {
	r := o.Report
	if r == nil {
		r = NewReport()
	}
	var chosen []*scenario.Instance
	for _, inst := range all {
		switch {
		case o.Only != "" && !matches(o.Only, inst.Name):
		case inst.Controller && (!o.Controller || o.Cluster), o.Cluster && dependsOnLeaders(inst):
			r.Skipped++
		default:
			chosen = append(chosen, inst)
		}
	}
	results := make([]result, len(chosen))
	o = o.forInstances(chosen)
	err := o.each(len(chosen), func(i int) (err error) {
		results[i], err = o.compare(chosen[i], rules, a, b)
		return err
	})
	if err != nil {
		return nil, err
	}
	for i, inst := range chosen {
		got := results[i]
		r.add(got.reference, got.found, got.missing)
		r.Once = append(r.Once, got.once...)
		if fault := got.reference.Fault; fault != "" {
			r.Faults = append(r.Faults, inst.Name+": "+fault)
		}
	}
	return r, nil
}

// result is what the comparison of one scenario found.
type result struct {
	reference *Transcript
	found     []Difference
	missing   []string
	once      []Difference // differences that disappeared when the scenario was rerun
}

// repeats is how many times a scenario is rerun if its responses differ. On a busy machine, the state that a response
// depends on may lag in either broker, so only a scenario that differs in every run fails.
const repeats = 2

func (o Options) compare(inst *scenario.Instance, rules *Rules, a, b Source) (r result, err error) {
	for range 1 + repeats {
		before := unexplained(r.found)
		var responses [2]*Transcript
		var errs [2]error
		var both sync.WaitGroup
		for side, asker := range []Source{a, b} {
			both.Go(func() { responses[side], errs[side] = asker.Run(inst) })
		}
		both.Wait()
		if err := errors.Join(errs[0], errs[1]); err != nil {
			return r, err
		}
		r.reference = responses[0]
		r.found, r.missing = Compare(inst, rules, responses[0], responses[1])
		if !o.Pinned {
			r.missing = nil
		}
		if r.reference.Fault == "" && len(unexplained(r.found)) == 0 && len(r.missing) == 0 {
			r.once = before
			return r, nil
		}
		if changesNodes(inst) { // the scenario changed the cluster, so it cannot be rerun
			break
		}
	}
	return r, nil
}

// dependsOnLeaders reports whether a scenario's responses depend on which node leads a partition or the metadata quorum. In
// a cluster, those leaders are chosen at random.
func dependsOnLeaders(inst *scenario.Instance) bool {
	return slices.ContainsFunc(inst.Steps, func(s *scenario.Step) bool {
		switch s.Name {
		case "CreateTopics", "CreatePartitions", "DescribeQuorum", "AddRaftVoter", "RemoveRaftVoter", "UpdateRaftVoter", "UnregisterController":
			return true
		}
		return s.Name == "Metadata" && strings.Contains(s.Body, `"AllowAutoTopicCreation": true`)
	})
}

// Record runs all scenarios against one side.
func Record(all []*scenario.Instance, a Source, o Options) (*Golden, error) {
	g := &Golden{Transcripts: map[string]*Transcript{}}
	var mu sync.Mutex
	o = o.forInstances(all)
	err := o.each(len(all), func(i int) error {
		if o.Only != "" && !matches(o.Only, all[i].Name) {
			return nil
		}
		t, err := a.Run(all[i])
		if err != nil {
			return err
		}
		if t.Fault != "" {
			return fmt.Errorf("the reference does not get through %s: %s", all[i].Name, t.Fault)
		}
		mu.Lock()
		defer mu.Unlock()
		g.Transcripts[t.Name] = t
		return nil
	})
	return g, err
}

// workers is the default number of concurrent scenarios: most of a scenario is waiting.
const workers = 12

// each calls f for 0…n-1, several at once, and returns the first error after all calls have returned.
func (o Options) each(n int, f func(int) error) error {
	many := o.Workers
	if many == 0 {
		many = workers
	}
	var mu sync.Mutex
	var first error
	next, done := 0, 0
	take := func(err error, finished bool) (int, bool) {
		mu.Lock()
		defer mu.Unlock()
		if finished {
			if done++; o.Progress != nil {
				o.Progress(done, n)
			}
		}
		if first == nil {
			first = err
		}
		if next++; first != nil || next > n {
			return 0, false
		}
		return next - 1, true
	}
	var all sync.WaitGroup
	for range many {
		all.Go(func() {
			for i, more := take(nil, false); more; {
				i, more = take(f(i), true)
			}
		})
	}
	all.Wait()
	return first
}

func matches(pattern, name string) bool {
	flat := func(s string) string {
		b := []byte(s)
		for i := range b {
			if b[i] == '/' {
				b[i] = ':'
			}
		}
		return string(b)
	}
	ok, err := path.Match(flat(pattern), flat(name))
	return err == nil && ok
}
