package storage

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// placement is what kafka-log-dirs shows of one replica in one directory.
type placement struct {
	Partition string
	Size      int64
	OffsetLag int64
	IsFuture  bool
}

// logDirsOf returns the replicas of a topic on broker 1, by the base name of their log directory.
func logDirsOf(t *testing.T, n *harness.Node, topic string) map[string][]placement {
	t.Helper()
	text := harness.KafkaTool(t, harness.ToolsPackage+"LogDirsCommand", "--bootstrap-server", n.Bootstrap, "--describe", "--topic-list", topic)
	var response struct {
		Brokers []struct {
			LogDirs []struct {
				LogDir     string
				Partitions []placement
			}
		}
	}
	harness.Must(t, json.Unmarshal([]byte(text[strings.Index(text, "{"):]), &response))
	dirs := map[string][]placement{}
	for _, d := range response.Brokers[0].LogDirs {
		dirs[filepath.Base(d.LogDir)] = d.Partitions
	}
	return dirs
}

// reassign runs kafka-reassign-partitions, which moves partition 0 of a topic on broker 1 to a directory.
func reassign(t *testing.T, n *harness.Node, topic, dir string, args ...string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "plan.json")
	plan := fmt.Sprintf(`{"version":1,"partitions":[{"topic":%q,"partition":0,"replicas":[1],"log_dirs":[%q]}]}`, topic, dir)
	harness.Must(t, os.WriteFile(file, []byte(plan), 0o600))
	return harness.KafkaTool(t, harness.ToolsPackage+"reassign.ReassignPartitionsCommand", append([]string{"--bootstrap-server", n.Bootstrap, "--reassignment-json-file", file}, args...)...)
}

// A replica moves to the other log directory and back with Kafka's tools. The way back is slow, and in the middle the broker
// is killed: the other one, of Apache Kafka or of Dohle, finishes it. Nothing is lost, and only one copy is left.
func TestReplicasMoveBetweenLogDirectories(t *testing.T) {
	harness.Long(t)
	for _, way := range []struct {
		name          string
		first, second func(*testing.T, string, harness.Props, ...string) *harness.Node
	}{{"dohle", harness.StartDohle, harness.StartDohle}, {"kafka then dohle", harness.StartKafka, harness.StartDohle}, {"dohle then kafka", harness.StartDohle, harness.StartKafka}} {
		if !harness.Exhaustive && way.name != "kafka then dohle" { // the others take minutes
			continue
		}
		t.Run(way.name, func(t *testing.T) {
			dir, ports := t.TempDir(), harness.FreePorts(t, 2)
			path, text := harness.Corpus(t)
			p := harness.SingleNode(t, filepath.Join(dir, "a")+","+filepath.Join(dir, "b"), ports[0], ports[1])
			n := way.first(t, dir, p, "-t", harness.ClusterID, "--standalone")
			harness.KafkaTool(t, harness.ToolsPackage+"TopicCommand", "--bootstrap-server", n.Bootstrap, "--create", "--topic", "moving", "--config", "segment.bytes=1048576")
			write := func() {
				harness.Output(t, "kcat", "-m", "60", "-b", n.Bootstrap, "-P", "-t", "moving", "-p", "0", "-l", path)
			}
			write()
			from, to := "a", "b"
			if len(logDirsOf(t, n, "moving")["b"]) > 0 {
				from, to = "b", "a"
			}
			moved := func(to string) func() bool {
				return func() bool {
					return strings.Contains(reassign(t, n, "moving", filepath.Join(dir, to), "--verify", "--preserve-throttles"), "Reassignment of replica moving-0-1 completed successfully.")
				}
			}
			reassign(t, n, "moving", filepath.Join(dir, to), "--execute")
			harness.Eventually(t, harness.Timeout, "the replica is in the other directory", moved(to))
			harness.ReadsBack(t, n, "moving", text)

			reassign(t, n, "moving", filepath.Join(dir, from), "--execute", "--replica-alter-log-dirs-throttle", "20000")
			write()
			harness.Eventually(t, harness.Timeout, "a part is copied", func() bool {
				future := logDirsOf(t, n, "moving")[from]
				return len(future) == 1 && future[0].IsFuture && future[0].Size > 0 && future[0].OffsetLag > 0
			})
			if current := logDirsOf(t, n, "moving")[to]; len(current) != 1 || current[0].IsFuture || current[0].OffsetLag != 0 {
				t.Errorf("the replica itself is shown as %+v", current)
			}
			n.Kill()

			n = way.second(t, dir, p)
			harness.ReadsBack(t, n, "moving", append(bytes.Clone(text), text...))
			harness.KafkaTool(t, harness.ToolsPackage+"ConfigCommand", "--bootstrap-server", n.Bootstrap, "--alter", "--entity-type", "brokers", "--entity-name", "1",
				"--delete-config", "replica.alter.log.dirs.io.max.bytes.per.second")
			harness.Eventually(t, harness.Timeout, "the replica is back", moved(from))
			write()
			harness.ReadsBack(t, n, "moving", append(append(bytes.Clone(text), text...), text...))
			if left := logDirsOf(t, n, "moving"); len(left[from]) != 1 || left[from][0].IsFuture || len(left[to]) != 0 {
				t.Errorf("after the move: %+v", left)
			}
		})
	}
}

// heartbeat is longer than broker.heartbeat.interval.ms.
const heartbeat = 3 * time.Second

// Kafka's tools print the same for both brokers about log directories: moves, rejected moves, and cordoned directories.
func TestKafkaLogDirToolsPrintTheSame(t *testing.T) {
	harness.Long(t)
	dir, ports := t.TempDir(), harness.FreePorts(t, 4)
	start := func(name string, start func(*testing.T, string, harness.Props, ...string) *harness.Node, client, controller int) *harness.Node {
		home := filepath.Join(dir, name)
		data := filepath.Join(home, "data")
		harness.Must(t, os.MkdirAll(home, 0o700))
		n := start(t, home, harness.SingleNode(t, filepath.Join(data, "a")+","+filepath.Join(data, "b"), client, controller), "-t", harness.ClusterID, "--standalone")
		harness.KafkaTool(t, harness.ToolsPackage+"TopicCommand", "--bootstrap-server", n.Bootstrap, "--create", "--topic", "moving")
		harness.Pipe(t, strings.NewReader(strings.Repeat("a line\n", 100)), "kcat", "-m", "60", "-b", n.Bootstrap, "-P", "-t", "moving", "-p", "0", "-X", "queue.buffering.max.ms=500")
		for _, to := range []string{"nowhere", "b", "a"} {
			plan := fmt.Sprintf(`{"version":1,"partitions":[{"topic":"moving","partition":0,"replicas":[1],"log_dirs":[%q]}]}`, filepath.Join(data, to))
			harness.Must(t, os.WriteFile(filepath.Join(home, "data", "to-"+to+".json"), []byte(plan), 0o600))
		}
		return n
	}
	pair := harness.ToolPair{Dir: dir, Controllers: [2]int{ports[1], ports[3]},
		Kafka: start("kafka", harness.StartKafka, ports[0], ports[1]), Dohle: start("dohle", harness.StartDohle, ports[2], ports[3])}
	harness.Must(t, os.WriteFile(filepath.Join(dir, "topics.json"), []byte(`{"version":1,"topics":[{"topic":"moving"}]}`), 0o600))

	const reassign, configs = "reassign.ReassignPartitionsCommand", "ConfigCommand"
	for _, to := range []string{"a", "b"} { // at first, either broker may have it in either directory
		file := "{L}/to-" + to + ".json"
		pair.Compare(t, harness.ToolCall{Tool: reassign, Args: "--bootstrap-server {B} --execute --reassignment-json-file " + file})
		for _, n := range []*harness.Node{pair.Kafka, pair.Dohle} {
			harness.Eventually(t, harness.Timeout, "the replica is in directory "+to, func() bool {
				at := logDirsOf(t, n, "moving")
				return len(at[to]) == 1 && !at[to][0].IsFuture
			})
		}
		pair.Compare(t, harness.ToolCall{Tool: reassign, Args: "--bootstrap-server {B} --verify --reassignment-json-file " + file})
	}
	for _, a := range []harness.ToolCall{
		{Tool: "LogDirsCommand", Args: "--bootstrap-server {B} --describe --topic-list moving", Mask: []*regexp.Regexp{harness.MaskSizes}},
		{Tool: reassign, Args: "--bootstrap-server {B} --generate --broker-list 1 --topics-to-move-json-file {D}/topics.json"},
		{Tool: reassign, Args: "--bootstrap-server {B} --execute --timeout 1000 --reassignment-json-file {L}/to-nowhere.json", Fail: true},
		{Tool: reassign, Args: "--bootstrap-server {B} --verify --reassignment-json-file {L}/to-nowhere.json"},
		{Tool: configs, Args: "--bootstrap-server {B} --entity-type brokers --entity-name 1 --alter --add-config cordoned.log.dirs=/nowhere", Fail: true},
		{Tool: configs, Args: "--bootstrap-controller {C} --entity-type brokers --entity-name 1 --alter --add-config cordoned.log.dirs={L}/a", Fail: true},
		{Tool: configs, Args: "--bootstrap-server {B} --entity-type brokers --entity-name 1 --alter --add-config cordoned.log.dirs={L}/a"},
		{Tool: configs, Args: "--bootstrap-server {B} --entity-type brokers --entity-name 1 --describe"},
		{Tool: "LogDirsCommand", Args: "--bootstrap-server {B} --describe --topic-list moving", Mask: []*regexp.Regexp{harness.MaskSizes}},
		{Tool: reassign, Args: "--bootstrap-server {B} --execute --timeout 1000 --reassignment-json-file {L}/to-a.json", Fail: true},
		{Tool: "TopicCommand", Args: "--bootstrap-server {B} --create --topic beside --partitions 3", After: heartbeat},
		{Tool: "LogDirsCommand", Args: "--bootstrap-server {B} --describe", Mask: []*regexp.Regexp{harness.MaskSizes}},
		{Tool: configs, Args: "--bootstrap-server {B} --entity-type brokers --entity-name 1 --alter --add-config cordoned.log.dirs=*"},
		{Tool: "TopicCommand", Args: "--bootstrap-server {B} --create --topic rejected", Fail: true, After: heartbeat},
		{Tool: configs, Args: "--bootstrap-controller {C} --entity-type brokers --entity-name 1 --alter --delete-config cordoned.log.dirs"},
		{Tool: "TopicCommand", Args: "--bootstrap-server {B} --create --topic accepted", After: heartbeat},
	} {
		pair.Compare(t, a)
	}
}
