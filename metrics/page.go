package metrics

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// page collects samples by metric, and writes them in Prometheus' text format (version 0.0.4).
type page struct {
	samples [metricCount][]byte
	pushed  map[string][]byte // samples of the metrics that clients push, by name
}

// add adds a sample with the values of its labels, in their order; without the last ones for a series about all.
func (p *page) add(m id, value float64, labels ...string) {
	b := append(p.samples[m], Table[m].Name...)
	names := Table[m].Labels
	if len(labels) > 0 {
		b = append(b, '{')
	}
	for _, value := range labels {
		name, rest, _ := strings.Cut(names, ",")
		names = rest
		b = appendPair(b, strings.TrimSuffix(name, "?"), value)
	}
	if len(labels) > 0 {
		b = append(b, '}')
	}
	p.samples[m] = appendValue(b, value)
}

// appendPair adds a label, after a comma unless it is the first one.
func appendPair(b []byte, name, value string) []byte {
	if b[len(b)-1] != '{' {
		b = append(b, ',')
	}
	b = append(append(b, name...), `="`...)
	return append(appendLabel(b, value), '"')
}

func appendValue(b []byte, value float64) []byte {
	return append(strconv.AppendFloat(append(b, ' '), value, 'f', -1, 64), '\n')
}

// longestLabel bounds what a client can put into the page by the name of a group.
const longestLabel = 249

// appendLabel adds the value of a label. One that can't be shown whole ends in a hash, so that it stays a series of its own.
func appendLabel(b []byte, value string) []byte {
	if len(value) > longestLabel || !utf8.ValidString(value) {
		hash := fnv.New32a()
		hash.Write([]byte(value))
		value = fmt.Sprintf("%s…%08x", strings.ToValidUTF8(value[:min(len(value), longestLabel-11)], ""), hash.Sum32())
	}
	for i := range len(value) {
		if c := value[i]; c == '\\' || c == '"' || c == '\n' {
			return append(b, labelEscapes.Replace(value)...)
		}
	}
	return append(b, value...)
}

var labelEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

func (p *page) text() []byte {
	var all []byte
	for m, samples := range p.samples {
		if len(samples) > 0 {
			all = fmt.Appendf(all, "# HELP %s %s\n# TYPE %s %s\n", Table[m].Name, Table[m].Help, Table[m].Name, Table[m].Kind)
			all = append(all, samples...)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.pushed)) {
		kind := gauge
		if strings.HasSuffix(name, "_total") {
			kind = counter
		}
		all = append(fmt.Appendf(all, "# TYPE %s %s\n", name, kind), p.pushed[name]...)
	}
	return all
}

func truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
