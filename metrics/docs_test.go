package metrics

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "rewrite docs/metrics.md from the table")

const introduction = `# Metrics

Generated from ''metrics/table.go'' by ''go test ./metrics -run Documentation -update''. Do not edit.

    dohle serve server.properties --override dohle.metrics.address=0.0.0.0:9404
    curl localhost:9404/metrics

| Address | Response |
|---|---|
| ''/'' | the console, for a browser: problems, topics, groups, transactions, disks ([operations.md](operations.md#the-console)) |
| ''/metrics'' | the metrics below, in Prometheus' text format |
| ''/healthy'' | liveness: 200 while the process works, also during startup; 503 with a reason if it should be restarted |
| ''/ready'' | readiness: 200 when the node can serve clients; 503 with a reason otherwise. Without an active controller a broker returns 200 and says what still works |
| ''/debug/pprof/'' | Go's profiler, with ''dohle.metrics.profiling=true'' |

Nothing can be changed through this address, but anybody who can reach it can read the names of topics, groups and clients. Several brokers of one process
(''dohle dev --brokers 3'') have consecutive ports. On a loopback address, the Host header of a request must be an IP address, localhost or the
configured name, so that no web page in a browser on the same machine can read it.

The names are those of Apache Kafka's JMX metrics as the Prometheus JMX exporter writes them with its usual rules, and those of
kafka_exporter for consumer groups, so that existing dashboards and alerts keep working. Values are computed only when they are scraped.
Counters begin at 0 when the process starts. [grafana/dohle.json](grafana/dohle.json) is a dashboard for Grafana.

| Metric | Labels | Description | In Apache Kafka |
|---|---|---|---|
`

const whatClientsPush = `
## What clients push

Java clients from 3.7, librdkafka from 2.5 and franz-go from 1.19 push metrics of their own (KIP-714), once you have created a subscription:

    kafka-client-metrics.sh --bootstrap-server localhost:9092 --alter --name all --metrics org.apache.kafka. --interval 30000

They are then part of ''/metrics'', at the broker that the client pushes to. For example, ''org.apache.kafka.producer.record.send.total'' becomes
''kafka_client_producer_record_send_total''. Each series has the labels ''client_id'' and ''client_instance_id'', and those that the client
gives it, such as ''topic''. ''kafka_client_info'' says more about each client: its software, its address, its group or transactional id.

The node offers client telemetry only if it has a metrics address. A client's series disappear with the client; its counters
continue as long as it pushes to the same broker. The limits are 512 KiB per client, and the [budget](security.md#memory-budgets) in total; ''dohle_client_metrics_cut''
counts the clients with dropped series.
`

// TestDocumentationMatchesTheTable keeps docs/metrics.md derived; -update writes it.
func TestDocumentationMatchesTheTable(t *testing.T) {
	const path = "../docs/metrics.md"
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(introduction, "''", "`"))
	for _, m := range Table {
		labels := strings.ReplaceAll(m.Labels, ",", ", ")
		if all, ok := strings.CutSuffix(labels, "?"); ok {
			labels = all + ", or none for all"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", m.Name, labels, m.Help, m.Source)
	}
	b.WriteString(strings.ReplaceAll(whatClientsPush, "''", "`"))
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(b.String()), 0o644))
	}
	have, err := os.ReadFile(path)
	require.NoError(t, err)
	require.True(t, b.String() == string(have), "docs/metrics.md is not current: run go test ./metrics -run Documentation -update")
}

func TestEveryMetricIsDeclaredOnce(t *testing.T) {
	names := map[string]bool{}
	for i, m := range Table {
		require.NotEmpty(t, m.Name, "row %d", i)
		require.NotEmpty(t, m.Help, m.Name)
		require.False(t, names[m.Name], m.Name)
		names[m.Name] = true
		require.NotRegexp(t, "^kafka_client_", m.Name, "clients could push it")
		require.Equal(t, m.Kind == counter, strings.HasSuffix(m.Name, "_total"), m.Name)
	}
}
