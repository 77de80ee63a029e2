package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Trogdor's workloads end with the same status on both brokers, but for their times.
func TestTrogdorPrintsTheSame(t *testing.T) {
	cp, err := resolved("trogdor")()
	must(t, err)
	conf := filepath.Join(t.TempDir(), "trogdor.conf")
	must(t, os.WriteFile(conf, fmt.Appendf(nil, `{"platform": "org.apache.kafka.trogdor.basic.BasicPlatform",
		"nodes": {"n": {"hostname": "localhost", "trogdor.agent.port": %d}}}`, freePorts(t, 1)[0]), 0o600))
	brokers := []string{alone(t, startKafka), alone(t, startDohle)}
	measured := regexp.MustCompile(`LatencyMs" ?: ?[\d.E-]+|[\da-f-]{36}`)
	const two, records = `{"numPartitions": 2, "replicationFactor": 1}`, `"durationMs": 170000, "targetMessagesPerSec": 10000, "maxMessages": 200, `
	for _, w := range []struct{ class, spec string }{
		{"ProduceBench", records + `"producerNode": "n", "activeTopics": {"bench": ` + two + `}, "transactionGenerator": {"type": "uniform", "messagesPerTransaction": 50}`},
		{"ConsumeBench", records + `"consumerNode": "n", "activeTopics": ["bench"], "consumerGroup": "g"`},
		{"RoundTripWorkload", records + `"clientNode": "n", "activeTopics": {"round": ` + two + `}`},
	} {
		var ends []string
		for _, bootstrap := range brokers {
			spec := fmt.Sprintf(`{"class": "org.apache.kafka.trogdor.workload.%sSpec", "bootstrapServers": %q, %s}`, w.class, bootstrap, w.spec)
			printed := output(t, "java", append(jvmWith(cp), "org.apache.kafka.trogdor.agent.Agent", "-c", conf, "-n", "n", "--exec", spec)...)
			_, status, ok := strings.Cut(printed, "Task succeeded with status")
			if !ok {
				t.Fatal(printed)
			}
			ends = append(ends, measured.ReplaceAllString(status, "#"))
		}
		if ends[0] != ends[1] {
			t.Errorf("%s\nApache Kafka: %s\nDohle:        %s", w.class, ends[0], ends[1])
		}
	}
}

// connect-standalone copies a file through a topic of each broker, and logs no error.
func TestConnectStandaloneCopiesAFile(t *testing.T) {
	cp, err := connectClasspath()
	must(t, err)
	for _, b := range bothBrokers {
		t.Run(b.name, func(t *testing.T) {
			const text, connect = "one\ntwo\nthree\n", "org.apache.kafka.connect."
			dir := t.TempDir()
			from, to := filepath.Join(dir, "from"), filepath.Join(dir, "to")
			must(t, os.WriteFile(from, []byte(text), 0o600))
			worker := launch(t, dir, "Kafka Connect started", "java", append(jvmWith(cp), "-Dlog4j2.configurationFile=kafka/log4j2.xml", connect+"cli.ConnectStandalone",
				props{"bootstrap.servers": alone(t, b.start), "listeners": "http://127.0.0.1:0", "offset.storage.file.filename": filepath.Join(dir, "offsets"),
					"key.converter": connect + "storage.StringConverter", "value.converter": connect + "storage.StringConverter", "plugin.discovery": "service_load"}.write(t, dir),
				props{"name": "source", "connector.class": "FileStreamSource", "topic": "lines", "file": from}.write(t, t.TempDir()),
				props{"name": "sink", "connector.class": "FileStreamSink", "topics": "lines", "file": to}.write(t, t.TempDir()))...)
			eventually(t, patience, "the file is copied", func() bool { got, _ := os.ReadFile(to); return string(got) == text })
			if _, line, found := strings.Cut(worker.log.String(), "] ERROR "); found {
				t.Error(firstLines(line, 3))
			}
		})
	}
}
