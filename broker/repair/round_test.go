package repair

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage"
)

// A test log is a string with one character for each batch of two offsets: a digit is its leader epoch, ' ' a gap, 'x' corrupt
// and 'f' a filler.
func batchAt(log string, i int) []byte {
	o := record.NewOptions()
	o.BaseOffset = int64(2 * i)
	if log[i] == 'f' {
		b := record.Empty(o, o.BaseOffset+1, record.NoTimestamp)
		b.SetPartitionLeaderEpoch(1)
		return b
	}
	w := record.NewBuilder(o)
	w.Add(1, nil, nil)
	w.Add(1, nil, nil)
	b, _ := w.Build()
	b.SetPartitionLeaderEpoch(int32(log[i] - '0'))
	return b
}

// fetch responds with up to three batches. A log "" is a broker that does not respond.
func fetch(log string, offset int64) (records []byte, responded bool) {
	for i, n := int(offset/2), 0; i < len(log) && log[i] != 'x' && n < 3; i++ {
		if log[i] != ' ' {
			records, n = append(records, batchAt(log, i)...), n+1
		}
	}
	return records, log != ""
}

// repaired runs a round for a log whose records are all of epoch 1, and returns the log with its patches.
func repaired(t *testing.T, log string, compacted bool, sources []source, others []string) (string, *round) {
	var ranges []storage.Range
	for i := range int64(len(log)) {
		if n := len(ranges); log[i] == 'x' && n > 0 && ranges[n-1].End == 2*i {
			ranges[n-1].End += 2
		} else if log[i] == 'x' {
			ranges = append(ranges, storage.Range{First: 2 * i, End: 2*i + 2})
		}
	}
	r := newRound(local{end: int64(2 * len(log)), compacted: compacted, epochAt: func(int64) (int32, bool) { return 1, true }}, sources, ranges)
	for from, offset, ok := r.next(); ok; from, offset, ok = r.next() {
		r.apply(fetch(others[from.id], offset))
	}
	out, end := []byte(log), int64(0)
	for _, p := range r.result() {
		require.GreaterOrEqual(t, p.First, end)
		for end = p.First; end < p.End; end += 2 {
			require.EqualValues(t, 'x', out[end/2])
			out[end/2] = ' '
		}
		for rest := p.Batches; len(rest) > 0; {
			var b record.Batch
			b, rest, _ = record.Next(rest)
			out[b.BaseOffset()/2] = byte('0' + b.PartitionLeaderEpoch())
		}
	}
	return string(out), r
}

func TestWhatARoundTakesFromOtherReplicas(t *testing.T) {
	for name, c := range map[string]struct {
		log       string
		others    []string
		want      string
		compacted bool
		first     source
		unsure    bool
	}{
		"only what is corrupt":                   {log: "1xxxxx1x1", others: []string{"111111111"}, want: "111111111"},
		"parts from each":                        {log: "xxxxxx", others: []string{"11x1x1", "x11x11"}, want: "111111"},
		"the end of a range whose start is lost": {log: "1xxxxxxx1", others: []string{"xxx111111"}, want: "1xx111111"},
		"the start of a range whose end is lost": {log: "1xxxx1", others: []string{"111xxx"}, want: "111xx1"},
		"no records of another epoch":            {log: "1xx1", others: []string{"1122"}, want: "11x1"},
		"but those of the compared leader":       {log: "1xx1", others: []string{"1122"}, want: "1121", first: source{trusted: true}},
		"a gap in a compacted log":               {log: "1xxx1", others: []string{"1 1 1"}, want: "1 1 1", compacted: true},
		"no gap of a log that has diverged":      {log: "1xx1", others: []string{"1  2"}, want: "1xx1", compacted: true},
		"records rather than a gap":              {log: "1xx1", others: []string{"1  1", "1111"}, want: "1111"},
		"records rather than a filler":           {log: "1x1", others: []string{"1f1", "111"}, want: "111", compacted: true},
		"a gap if nobody has records":            {log: "1x1", others: []string{"1 1", "1x1"}, want: "1 1"},
		"no gap while a replica is silent":       {log: "1x1", others: []string{"", "1 1"}, want: "1x1", unsure: true},
		"no gap while a replica is fenced":       {log: "1x1", others: []string{"", "1 1"}, want: "1x1", unsure: true, first: source{fenced: true}},
		"no filler while a replica is fenced":    {log: "1x1", others: []string{"", "1f1"}, want: "1x1", unsure: true, first: source{fenced: true}, compacted: true},
		"nothing from a fenced replica":          {log: "1x1", others: []string{""}, want: "1x1", first: source{fenced: true}},
		"nothing without another replica":        {log: "1x1", want: "1x1"},
	} {
		var sources []source
		for id := range c.others {
			sources = append(sources, source{id: int32(id)})
		}
		if len(sources) > 0 {
			sources[0] = c.first
		}
		got, r := repaired(t, c.log, c.compacted, sources, c.others)
		require.Equal(t, c.want, got, name)
		require.Equal(t, c.unsure, r.unsure, name)
	}
}

func TestTheRemedyNamesReplicasThatAreDownInsteadOfAcceptingTheLoss(t *testing.T) {
	_, r := repaired(t, "1xx1", false, []source{{id: 2, fenced: true}, {id: 1}, {id: 0, fenced: true}}, []string{"", "1xx1", ""})
	require.False(t, r.unsure)
	text := remedy(nil, nil, r.absent)
	require.Contains(t, text, "Start brokers [0 2]")
	require.NotContains(t, text, "accept-loss")
}

func TestThreeReplicasRepairEachOtherIfOneHasEachBatch(t *testing.T) {
	const batches, patterns = 4, 7 // per batch: which replicas have it corrupt, never all
	for n := range patterns * patterns * patterns * patterns {
		logs := make([]string, 3)
		for range batches {
			for i := range logs {
				logs[i] += string("1x"[n%patterns>>i&1])
			}
			n /= patterns
		}
		got, _ := repaired(t, logs[0], false, []source{{id: 0}, {id: 1}}, slices.Clone(logs[1:]))
		require.Equal(t, "1111", got, logs)
	}
}

func TestALogThatHasLostItsEpochsTakesOnlyCommittedRecordsOfTheISR(t *testing.T) {
	log := local{end: 6, committed: 4, epochAt: func(int64) (int32, bool) { return -1, false }}
	for inSync, want := range map[bool][]int64{true: {4}, false: nil} {
		r := newRound(log, []source{{inSync: inSync}}, []storage.Range{{End: 6}})
		for _, offset, ok := r.next(); ok; _, offset, ok = r.next() {
			r.apply(fetch("111", offset))
		}
		var ends []int64
		for _, p := range r.result() {
			ends = append(ends, p.End)
		}
		require.Equal(t, want, ends)
	}
}
