package tools

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// A workload is a task of Trogdor. Its end must contain want, so that two brokers that did nothing don't pass. If want
// ends with #, that is a count above 0 that depends on speed.
type workload struct{ class, want, fields string }

func (w workload) spec(bootstrap string) string {
	return fmt.Sprintf(`{"class": "org.apache.kafka.trogdor.workload.%sSpec", "bootstrapServers": %q, "startMs": %d, %s}`, w.class, bootstrap, time.Now().UnixMilli(), w.fields)
}

// measured matches times and rates.
var measured = regexp.MustCompile(`(Ms|PerSec)" ?: ?[\d.E-]+`)

func (w workload) compare(t *testing.T, ends [2]string) {
	t.Helper()
	for i, end := range ends {
		if count, varies := strings.CutSuffix(w.want, "#"); varies {
			end = regexp.MustCompile(count+`[1-9]\d*`).ReplaceAllString(end, w.want)
		}
		ends[i] = measured.ReplaceAllString(end, "#")
	}
	if ends[0] != ends[1] || !strings.Contains(ends[1], w.want) {
		t.Errorf("%s %s, want %s\nApache Kafka: %s\nDohle:        %s", w.class, w.fields, w.want, ends[0], ends[1])
	}
}

// trogdorWorkloads returns every kind of workload that talks to a broker. The first one writes what the consumers read.
func trogdorWorkloads() []workload {
	const (
		two      = `{"numPartitions": 2, "replicationFactor": 1}`
		counted  = `"durationMs": 170000, "targetMessagesPerSec": 10000, `
		produce  = counted + `"maxMessages": 200, "producerNode": "n", `
		consume  = counted + `"consumerNode": "n", `
		trip     = counted + `"maxMessages": 200, "clientNode": "n", `
		timed    = `"durationMs": 40000, `
		stress   = timed + `"clientNode": ["n"], "targetConnectionsPerSec": 10, "numThreads": 1, `
		payloads = `"keyGenerator": {"type": "sequential", "size": 4}, "valueGenerator": {"type": "timestampRandom", "size": 100}, `
		timing   = `"recordProcessor": {"type": "timestamp", "histogramMaxMs": 600000, "histogramMinMs": 0, "histogramStepMs": 1000}`
		all      = `"totalMessagesReceived":200,`
	)
	return []workload{
		{"ProduceBench", `"transactionsCommitted" : 4`, produce + payloads + `"activeTopics": {"bench": ` + two + `}, "transactionGenerator": {"type": "uniform", "messagesPerTransaction": 50}`},
		{"ProduceBench", `"transactionsCommitted":#`, `"durationMs": 170000, "targetMessagesPerSec": 100, "maxMessages": 200, "producerNode": "n",
			"activeTopics": {"interval": ` + two + `}, "transactionGenerator": {"type": "interval", "transactionIntervalMs": 500}`},
		{"ProduceBench", `"totalSent":200,`, produce + `"activeTopics": {"plain[1-2]": ` + two + `}, "useConfiguredPartitioner": true, "skipFlush": true, "producerConf": {"acks": "1"},
			"inactiveTopics": {"bench": ` + two + `, "idle": {"partitionAssignments": {"0": [1]}, "configs": {"cleanup.policy": "compact"}}}`},
		{"ProduceBench", "Unable to replicate", produce + `"activeTopics": {"far": {"numPartitions": 1, "replicationFactor": 3}}`},
		{"ConfigurableProducer", `"totalSent":#`, timed + payloads + `"producerNode": "n", "activeTopic": {"constant": ` + two + `}, "activePartition": 1,
			"flushGenerator": {"type": "constant", "messagesPerFlush": 5}, "throughputGenerator": {"type": "constant", "messagesPerWindow": 10, "windowSizeMs": 500}`},
		{"ConfigurableProducer", `"totalSent":#`, timed + payloads + `"producerNode": "n", "activeTopic": {"gaussian": ` + two + `}, "activePartition": -1,
			"flushGenerator": {"type": "gaussian", "messagesPerFlushAverage": 5, "messagesPerFlushDeviation": 1},
			"throughputGenerator": {"type": "gaussian", "messagesPerWindowAverage": 10, "messagesPerWindowDeviation": 2, "windowsUntilRateChange": 2, "windowSizeMs": 500}`},
		{"ConsumeBench", all, consume + `"maxMessages": 200, "activeTopics": ["bench"], "consumerGroup": "classic", ` + timing},
		{"ConsumeBench", all, consume + `"maxMessages": 200, "activeTopics": ["bench"], "consumerGroup": "consumer", "consumerConf": {"group.protocol": "consumer", "isolation.level": "read_committed"}`},
		{"ConsumeBench", all, consume + `"maxMessages": 200, "activeTopics": ["bench"], "threadsPerWorker": 2`},
		{"ConsumeBench", all, consume + `"maxMessages": 200, "activeTopics": ["bench:[0-1]"], "threadsPerWorker": 2`},
		{"ConsumeBench", `"totalMessagesReceived":100,`, consume + `"maxMessages": 100, "activeTopics": ["bench:1"], "consumerGroup": "assigned"`},
		{"ConsumeBench", `"totalMessagesReceived":50,`, consume + `"maxMessages": 50, "activeTopics": ["bench"], "consumerGroup": "two", "threadsPerWorker": 2, "consumerConf": {"enable.auto.commit": "false"}`},
		{"ShareConsumeBench", all, consume + `"maxMessages": 200, "activeTopics": ["bench"], "shareGroup": "share", ` + timing},
		{"ShareConsumeBench", `"totalMessagesReceived":50,`, consume + `"maxMessages": 50, "activeTopics": ["bench"], "shareGroup": "share-two", "threadsPerWorker": 2,
			"consumerConf": {"max.poll.records": "10", "share.acquire.mode": "record_limit"}`},
		{"RoundTripWorkload", `"totalReceived":200`, trip + `"activeTopics": {"round": ` + two + `}`},
		// Trogdor 4.3.1 creates the topic and configures the group, and then gives its consumer a config that the client rejects.
		{"ShareRoundTripWorkload", "auto.offset.reset cannot be set", trip + `"activeTopics": {"share-round": ` + two + `}`},
		{"ConnectionStress", `"totalConnections":#`, stress + `"action": "CONNECT"`},
		{"ConnectionStress", `"totalConnections":#`, stress + `"action": "FETCH_METADATA"`},
		{"SustainedConnection", `"totalConsumerConnections":2,`, timed + payloads + `"clientNode": "n", "topicName": "sustained", "numThreads": 2, "refreshRateMs": 1000,
			"producerConnectionCount": 2, "consumerConnectionCount": 2, "metadataConnectionCount": 2`},
	}
}

// Trogdor's workloads end with the same status on both brokers, but for their times. The first is given on the command line. An agent
// runs the others at once, because its consumers look only once a minute whether they are done.
func TestTrogdorPrintsTheSame(t *testing.T) {
	harness.Long(t)
	cp, err := harness.MavenClasspath("trogdor")()
	harness.Must(t, err)
	conf, port := filepath.Join(t.TempDir(), "trogdor.conf"), harness.FreePorts(t, 1)[0]
	harness.Must(t, os.WriteFile(conf, fmt.Appendf(nil, `{"platform": "org.apache.kafka.trogdor.basic.BasicPlatform",
		"nodes": {"n": {"hostname": "localhost", "trogdor.agent.port": %d}}}`, port), 0o600))
	agent := append(harness.JVMWith(cp), "org.apache.kafka.trogdor.agent.Agent", "-c", conf, "-n", "n")
	brokers, workloads := []string{harness.StartSingle(t, harness.StartKafka), harness.StartSingle(t, harness.StartDohle)}, trogdorWorkloads()
	var ends [2]string
	for i, bootstrap := range brokers {
		harness.KafkaTool(t, harness.ToolsPackage+"TopicCommand", "--bootstrap-server", bootstrap, "--create", "--topic", "sustained")
		for _, group := range []string{"share", "share-two"} {
			harness.KafkaTool(t, harness.ToolsPackage+"ConfigCommand", "--bootstrap-server", bootstrap, "--group", group, "--alter", "--add-config", "share.auto.offset.reset=earliest")
		}
		_, ends[i], _ = strings.Cut(harness.Output(t, "java", append(agent, "--exec", workloads[0].spec(bootstrap))...), "Task succeeded with status")
	}
	workloads[0].compare(t, ends)

	harness.Launch(t, t.TempDir(), "Starting agent process", "java", agent...)
	harness.Eventually(t, harness.Timeout, "the agent responds", func() bool { return askAgent(port, http.MethodGet, "status", "", new(any)) == nil })
	for k, w := range workloads[1:] {
		for i, bootstrap := range brokers {
			harness.Must(t, askAgent(port, http.MethodPost, "worker/create", fmt.Sprintf(`{"workerId": %d, "taskId": "t%d", "spec": %s}`, 2*k+i, k, w.spec(bootstrap)), new(any)))
		}
	}
	for k, w := range workloads[1:] {
		w.compare(t, [2]string{endOfWorker(t, port, 2*k), endOfWorker(t, port, 2*k+1)})
	}
}

// endOfWorker waits until a worker of Trogdor's agent is done, and returns its status and error.
func endOfWorker(t *testing.T, port, id int) string {
	var agent struct {
		Workers map[int]struct {
			State, Error string
			Status       json.RawMessage
		}
	}
	harness.Eventually(t, harness.Timeout, "the worker is done", func() bool {
		harness.Must(t, askAgent(port, http.MethodGet, "status", "", &agent))
		return agent.Workers[id].State == "DONE"
	})
	return string(agent.Workers[id].Status) + agent.Workers[id].Error
}

func askAgent(port int, method, path, body string, response any) error {
	req, err := http.NewRequest(method, fmt.Sprintf("http://127.0.0.1:%d/agent/%s", port, path), strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := (&http.Client{Timeout: harness.Timeout}).Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: %s", path, body, resp.Status)
	}
	return json.NewDecoder(resp.Body).Decode(response)
}

// connect-standalone copies a file through a topic of each broker, and logs no error.
func TestConnectStandaloneCopiesAFile(t *testing.T) {
	harness.Long(t)
	cp, err := harness.ConnectClasspath()
	harness.Must(t, err)
	for _, b := range harness.BothBrokers {
		t.Run(b.Name, func(t *testing.T) {
			const text, connect = "one\ntwo\nthree\n", "org.apache.kafka.connect."
			dir := t.TempDir()
			from, to := filepath.Join(dir, "from"), filepath.Join(dir, "to")
			harness.Must(t, os.WriteFile(from, []byte(text), 0o600))
			worker := harness.Launch(t, dir, "Kafka Connect started", "java", append(harness.JVMWith(cp), "-Dlog4j2.configurationFile=kafka/log4j2.xml", connect+"cli.ConnectStandalone",
				harness.Props{"bootstrap.servers": harness.StartSingle(t, b.Start), "listeners": "http://127.0.0.1:0", "offset.storage.file.filename": filepath.Join(dir, "offsets"),
					"key.converter": connect + "storage.StringConverter", "value.converter": connect + "storage.StringConverter", "plugin.discovery": "service_load"}.Write(t, dir),
				harness.Props{"name": "source", "connector.class": "FileStreamSource", "topic": "lines", "file": from}.Write(t, t.TempDir()),
				harness.Props{"name": "sink", "connector.class": "FileStreamSink", "topics": "lines", "file": to}.Write(t, t.TempDir()))...)
			harness.Eventually(t, harness.Timeout, "the file is copied", func() bool { got, _ := os.ReadFile(to); return string(got) == text })
			if _, line, found := strings.Cut(worker.Log.String(), "] ERROR "); found {
				t.Error(harness.FirstLines(line, 3))
			}
		})
	}
}
