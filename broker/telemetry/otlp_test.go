package telemetry

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protowire"
)

const (
	delta      = 1
	cumulative = 2
)

func field(number protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), content)
}

func join(parts ...[]byte) (all []byte) {
	for _, p := range parts {
		all = append(all, p...)
	}
	return all
}

func attributes(number protowire.Number, labels []string) (all []byte) {
	for i := 0; i < len(labels); i += 2 {
		all = append(all, field(number, join(field(1, []byte(labels[i])), field(2, field(1, []byte(labels[i+1])))))...)
	}
	return all
}

// metricsData is a MetricsData with one metric. Several of them in a row are one with all their metrics.
func metricsData(name string, kind protowire.Number, data []byte) []byte {
	return field(1, join(field(1, attributes(1, []string{"group_id", "g"})), field(2, field(2, join(field(1, []byte(name)), field(kind, data))))))
}

func gauge(name string, value float64, labels ...string) []byte {
	v := protowire.AppendFixed64(protowire.AppendTag(nil, 4, protowire.Fixed64Type), math.Float64bits(value))
	return metricsData(name, 5, field(1, join(v, attributes(7, labels))))
}

func sum(name string, temporality uint64, value int64, labels ...string) []byte {
	v := protowire.AppendFixed64(protowire.AppendTag(nil, 6, protowire.Fixed64Type), uint64(value))
	kind := protowire.AppendVarint(protowire.AppendTag(nil, 2, protowire.VarintType), temporality)
	grows := protowire.AppendVarint(protowire.AppendTag(nil, 3, protowire.VarintType), 1)
	return metricsData(name, 7, join(field(1, join(v, attributes(7, labels))), kind, grows))
}

func TestAttributesOfTheClientAreKeptOnce(t *testing.T) {
	p, err := decode(join(gauge("a", 1), gauge("b", 1)), []string{"*"})
	require.NoError(t, err)
	require.Equal(t, []Label{{"group_id", "g"}}, p.attributes)
	require.Len(t, p.series, 2)
}

func FuzzDecode(f *testing.F) {
	f.Add(join(gauge("org.apache.kafka.a", 1, "topic", "t"), sum("b", delta, 3)))
	f.Add(field(1, field(2, field(2, protowire.AppendTag(nil, 5, protowire.StartGroupType)))))
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := decode(data, []string{"*"})
		if err != nil {
			return
		}
		before, bytes, _ := merge(nil, p, "", maxClientBytes)
		after, again, _ := merge(before, p, "", maxClientBytes)
		if bytes != again || len(before) != len(after) || bytes > maxClientBytes {
			t.Fatalf("%d series of %d bytes became %d of %d", len(before), bytes, len(after), again)
		}
	})
}

// The largest push that a broker accepts by default, of metrics as small as can be.
func BenchmarkDecodeOfAFullPush(b *testing.B) {
	var data []byte
	for one := gauge("a", 1, "l", "v"); len(data)+len(one) <= 1<<20; {
		data = append(data, one...)
	}
	b.SetBytes(int64(len(data)))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := decode(data, []string{everything}); err != nil {
			b.Fatal(err)
		}
	}
}
