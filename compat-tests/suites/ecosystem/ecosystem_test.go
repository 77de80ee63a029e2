package ecosystem

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// neighbour is a program that people run beside a broker.
type neighbour struct {
	name  string                                    // in the README
	dir   string                                    // in this folder, with its pom
	tried string                                    // for the README
	run   func(t *testing.T, dir, bootstrap string) // nil: it runs between the two brokers
}

var neighbours = []neighbour{
	{"Kafka Connect", "connect", "a file to a topic, exactly once, and on to another file; the worker is killed on the way", connectCopiesAFile},
	{"Debezium", "ecosystem/debezium", "a MariaDB table and all its changes; the worker is killed on the way", debeziumFollowsATable},
	{"Spark Structured Streaming", "ecosystem/spark", "counts by key, continued by a second run", sparkCounts},
	{"Flink", "ecosystem/flink", "exactly once from topic to topic, with a job that fails on the way", flinkCopies},
	{"Spring Boot", "ecosystem/spring", "listeners with transactions, retries and a dead-letter topic", springCopies},
	{"MirrorMaker", "ecosystem/mirror", "between Apache Kafka and Dohle, both ways, with the offsets of groups", nil},
}

// Each system runs unchanged on Apache Kafka and on Dohle, with the same outcome. With -update the results are written
// to the README's table.
func TestEcosystem(t *testing.T) {
	harness.Long(t)
	text, err := os.ReadFile("../README.md")
	harness.Must(t, err)
	readme := string(text)
	for _, s := range neighbours {
		t.Run(s.name, func(t *testing.T) {
			if s.run == nil {
				mirrorsBothWays(t, s.dir)
			} else {
				for _, b := range harness.BothBrokers {
					t.Run(b.Name, func(t *testing.T) { s.run(t, s.dir, harness.StartSingle(t, b.Start)) })
				}
			}
			pom, err := os.ReadFile(filepath.Join(s.dir, "pom.xml"))
			harness.Must(t, err)
			version := regexp.MustCompile(`<(?:tried|kafka)\.version>([0-9.]*[0-9])`).FindStringSubmatch(string(pom))[1]
			row := regexp.MustCompile(`(?m)^\| ` + s.name + ` \|.*$`)
			now := fmt.Sprintf("| %s | %s | %s |", s.name, version, s.tried)
			if was := row.FindString(readme); was != now && !*harness.Update {
				t.Errorf("the README says %q, not %q: run this test with -update", was, now)
			}
			readme = row.ReplaceAllLiteralString(readme, now)
		})
	}
	if *harness.Update {
		harness.Must(t, os.WriteFile("../README.md", []byte(readme), 0o644))
	}
}

// program compiles the Main.java of a system and returns how to start it.
func program(t *testing.T, dir string) []string {
	t.Helper()
	cp, err := harness.MavenClasspath(dir)()
	harness.Must(t, err)
	classes := t.TempDir()
	harness.Output(t, "javac", "-nowarn", "-parameters", "-d", classes, "-cp", cp, filepath.Join(dir, "Main.java"))
	args := []string{"--add-exports=java.base/sun.nio.ch=ALL-UNNAMED"} // Spark and Flink look into the JDK
	for _, name := range []string{"java.lang", "java.lang.invoke", "java.lang.reflect", "java.io", "java.net", "java.nio", "java.util", "java.util.concurrent",
		"java.util.concurrent.atomic", "sun.nio.ch", "sun.nio.cs", "sun.security.action", "sun.util.calendar"} {
		args = append(args, "--add-opens=java.base/"+name+"=ALL-UNNAMED")
	}
	return slices.Concat(args, harness.JVMWith(classes+":"+strings.TrimSpace(cp)), []string{"Main"})
}

// writeNumbers writes numbers as records, with their last digit as key.
func writeNumbers(t *testing.T, bootstrap, topic string, from, to int) {
	t.Helper()
	client, err := kgo.NewClient(harness.SeedBrokers(bootstrap), kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic(topic), kgo.UnknownTopicRetries(-1))
	harness.Must(t, err)
	defer client.Close()
	var list []*kgo.Record
	for i := from; i < to; i++ {
		list = append(list, &kgo.Record{Key: []byte(strconv.Itoa(i % 10)), Value: []byte(strconv.Itoa(i))})
	}
	harness.Must(t, client.ProduceSync(t.Context(), list...).FirstErr())
}

// eachOnce reads a topic until it has had n values, each of them once.
func eachOnce(t *testing.T, bootstrap, topic string, n int) {
	t.Helper()
	seen := map[string]bool{}
	harness.ReadUntil(t, bootstrap, topic, func(r *kgo.Record) bool {
		if seen[string(r.Value)] {
			t.Fatalf("%s has %s twice", topic, r.Value)
		}
		seen[string(r.Value)] = true
		return len(seen) == n
	})
}

func sparkCounts(t *testing.T, dir, bootstrap string) {
	java, checkpoint := program(t, dir), t.TempDir()
	writeNumbers(t, bootstrap, "out", 0, 0)
	for run := range 2 {
		writeNumbers(t, bootstrap, "in", run*1000, run*1000+1000)
		harness.Output(t, "java", append(java, bootstrap, checkpoint)...)
		counts := map[string]string{}
		harness.ReadUntil(t, bootstrap, "out", func(r *kgo.Record) bool {
			counts[string(r.Key)] = string(r.Value)
			for _, count := range counts {
				if count != strconv.Itoa(100*(run+1)) {
					return false
				}
			}
			return len(counts) == 10
		})
	}
}

func flinkCopies(t *testing.T, dir, bootstrap string) {
	writeNumbers(t, bootstrap, "in", 0, 1000)
	harness.Output(t, "java", append(program(t, dir), bootstrap)...)
	eachOnce(t, bootstrap, "out", 1000)
}

func springCopies(t *testing.T, dir, bootstrap string) {
	writeNumbers(t, bootstrap, "in", 0, 50)
	client, err := kgo.NewClient(harness.SeedBrokers(bootstrap))
	harness.Must(t, err)
	defer client.Close()
	harness.Must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "in", Value: []byte("bad")}).FirstErr())
	writeNumbers(t, bootstrap, "in", 50, 100)
	harness.Launch(t, t.TempDir(), "Started Main", "java", append(program(t, dir), bootstrap)...)
	harness.ReadUntil(t, bootstrap, "in-dlt", func(r *kgo.Record) bool {
		if string(r.Value) != "bad" {
			t.Fatalf("%s is a dead letter", r.Value)
		}
		return true
	})
	eachOnce(t, bootstrap, "out", 100)
}

// worker is a distributed worker of Kafka Connect.
type worker struct {
	*harness.Node
	dir, bootstrap string
	port           int
}

func startWorker(t *testing.T, dir, bootstrap string) *worker {
	t.Helper()
	w := &worker{dir: dir, bootstrap: bootstrap, port: harness.FreePorts(t, 1)[0]}
	w.restart(t)
	return w
}

func (w *worker) restart(t *testing.T) {
	t.Helper()
	if w.Node != nil {
		w.Kill()
	}
	w.Node = startConnect(t, harness.MavenClasspath(w.dir), w.bootstrap, w.port)
}

// connect starts a connector, or changes it.
func (w *worker) connect(t *testing.T, name string, config harness.Props) {
	t.Helper()
	text, err := json.Marshal(config)
	harness.Must(t, err)
	harness.Eventually(t, harness.Timeout, "the connector is accepted", func() bool {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPut, fmt.Sprintf("http://127.0.0.1:%d/connectors/%s/config", w.port, name), bytes.NewReader(text))
		harness.Must(t, err)
		req.Header.Set("Content-Type", "application/json")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		var said bytes.Buffer
		_, _ = said.ReadFrom(resp.Body)
		if resp.StatusCode == http.StatusBadRequest {
			t.Fatalf("the connector is rejected: %s", said.String())
		}
		return resp.StatusCode == http.StatusCreated || resp.StatusCode == http.StatusOK
	})
}

func connectCopiesAFile(t *testing.T, dir, bootstrap string) {
	files := t.TempDir()
	from, to := filepath.Join(files, "from"), filepath.Join(files, "to")
	var text strings.Builder
	write := func(lines int) {
		for range lines {
			fmt.Fprintf(&text, "%01100d\n", text.Len()) // so long that the source keeps no line back, see TestConnectWritesEveryLineOnce
		}
		harness.Must(t, os.WriteFile(from, []byte(text.String()), 0o600))
	}
	write(500)
	w := startWorker(t, dir, bootstrap)
	w.connect(t, "source", harness.Props{"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector", "topic": "lines", "batch.size": "20", "file": from})
	w.connect(t, "sink", harness.Props{"connector.class": "org.apache.kafka.connect.file.FileStreamSinkConnector", "topics": "lines", "file": to,
		"consumer.override.isolation.level": "read_committed", "consumer.override.auto.offset.reset": "earliest"})
	copied := func() {
		want := text.String()
		harness.Eventually(t, harness.Timeout, "the file is copied", func() bool {
			got, _ := os.ReadFile(to)
			return strings.Contains(string(got), want[len(want)-1101:])
		})
	}
	copied()
	w.restart(t)
	write(500)
	copied()
	lines := map[string]bool{}
	got, err := os.ReadFile(to)
	harness.Must(t, err)
	for line := range strings.Lines(string(got)) { // the sink may write lines again that it had not committed
		lines[line] = true
	}
	if len(lines) != 1000 {
		t.Errorf("%d different lines of 1000", len(lines))
	}
	eachOnce(t, bootstrap, "lines", 1000)
}

// mariaDB is a server with a binary log, and a user for everything.
type mariaDB struct {
	socket string
	port   int
}

func startMariaDB(t *testing.T) mariaDB {
	t.Helper()
	server, err := exec.LookPath("mariadbd")
	if err != nil {
		t.Fatal("MariaDB is not installed: apt-get install mariadb-server")
	}
	dir := t.TempDir()
	db := mariaDB{filepath.Join(dir, "s"), harness.FreePorts(t, 1)[0]}
	data := filepath.Join(dir, "data")
	harness.Output(t, "mariadb-install-db", "--no-defaults", "--auth-root-authentication-method=normal", "--skip-test-db", "--user=root", "--datadir="+data)
	harness.Launch(t, dir, "ready for connections", server, "--no-defaults", "--user=root", "--datadir="+data, "--socket="+db.socket, "--bind-address=127.0.0.1",
		"--port="+strconv.Itoa(db.port), "--server-id=1", "--log-bin=log", "--binlog-format=ROW", "--binlog-row-image=FULL")
	db.run(t, "CREATE USER dohle@'%' IDENTIFIED BY 'secret'; GRANT ALL ON *.* TO dohle@'%'; CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY, item TEXT)")
	return db
}

func (db mariaDB) run(t *testing.T, statements string) string {
	t.Helper()
	return harness.Output(t, "mariadb", "--no-defaults", "--socket="+db.socket, "-uroot", "-N", "-e", statements)
}

func debeziumFollowsATable(t *testing.T, dir, bootstrap string) {
	db := startMariaDB(t)
	insert := func(from, to int) {
		var values []string
		for i := from; i < to; i++ {
			values = append(values, fmt.Sprintf("(%d, 'item %d')", i, i))
		}
		db.run(t, "INSERT INTO shop.orders VALUES "+strings.Join(values, ", "))
	}
	table := map[string]string{}
	followed := func() { // the changes, one after the other, lead to what the table has
		want := map[string]string{}
		for line := range strings.Lines(db.run(t, "SELECT id, item FROM shop.orders")) {
			id, item, _ := strings.Cut(strings.TrimSpace(line), "\t")
			want[id] = item
		}
		clear(table)
		harness.ReadUntil(t, bootstrap, "shop.shop.orders", func(r *kgo.Record) bool {
			var key struct{ ID int }
			harness.Must(t, json.Unmarshal(r.Key, &key))
			var change struct{ After *struct{ Item string } }
			if id := strconv.Itoa(key.ID); r.Value == nil {
				delete(table, id)
			} else if harness.Must(t, json.Unmarshal(r.Value, &change)); change.After != nil {
				table[id] = change.After.Item
			}
			return maps.Equal(table, want)
		})
	}
	insert(0, 200)
	w := startWorker(t, dir, bootstrap)
	w.connect(t, "shop", harness.Props{"connector.class": "io.debezium.connector.mariadb.MariaDbConnector", "database.hostname": "127.0.0.1", "database.port": strconv.Itoa(db.port),
		"database.user": "dohle", "database.password": "secret", "database.server.id": "7", "topic.prefix": "shop", "database.include.list": "shop",
		"schema.history.internal.kafka.bootstrap.servers": bootstrap, "schema.history.internal.kafka.topic": "history", "database.ssl.mode": "disable",
		"key.converter": "org.apache.kafka.connect.json.JsonConverter", "key.converter.schemas.enable": "false",
		"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false"})
	followed()
	db.run(t, "UPDATE shop.orders SET item = 'changed' WHERE id < 50; DELETE FROM shop.orders WHERE id >= 150")
	followed()
	w.restart(t)
	insert(1000, 1200)
	followed()
}

func mirrorsBothWays(t *testing.T, dir string) {
	cp, err := harness.MavenClasspath(dir)()
	harness.Must(t, err)
	at := map[string]string{}
	settings := harness.Props{"clusters": "kafka, dohle", "kafka->dohle.enabled": "true", "dohle->kafka.enabled": "true", "topics": "orders", "replication.factor": "1",
		"checkpoints.topic.replication.factor": "1", "heartbeats.topic.replication.factor": "1", "offset-syncs.topic.replication.factor": "1",
		"offset.storage.replication.factor": "1", "status.storage.replication.factor": "1", "config.storage.replication.factor": "1",
		"refresh.topics.interval.seconds": "1", "refresh.groups.interval.seconds": "1", "sync.group.offsets.enabled": "true",
		"sync.group.offsets.interval.seconds": "1", "emit.checkpoints.interval.seconds": "1", "offset.lag.max": "0"}
	for _, b := range harness.BothBrokers {
		at[b.Name] = harness.StartSingle(t, b.Start)
		settings[b.Name+".bootstrap.servers"] = at[b.Name]
		writeNumbers(t, at[b.Name], "orders", 0, 500)
	}
	group, err := kgo.NewClient(harness.SeedBrokers(at["kafka"]), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit())
	harness.Must(t, err)
	defer group.Close()
	for read := 0; read < 500; read += group.PollFetches(t.Context()).NumRecords() {
	}
	harness.Must(t, group.CommitUncommittedOffsets(t.Context()))

	logging, err := filepath.Abs("kafka/log4j2.xml")
	harness.Must(t, err)
	harness.Launch(t, t.TempDir(), "Kafka MirrorMaker started", "java", append(harness.JVMWith(strings.TrimSpace(cp)), "-Dlog4j2.configurationFile="+logging,
		"org.apache.kafka.connect.mirror.MirrorMaker", settings.Write(t, t.TempDir()))...)
	eachOnce(t, at["dohle"], "kafka.orders", 500)
	eachOnce(t, at["kafka"], "dohle.orders", 500)
	client, err := kgo.NewClient(harness.SeedBrokers(at["dohle"]))
	harness.Must(t, err)
	defer client.Close()
	harness.Eventually(t, harness.Timeout, "the group's offset is there too", func() bool {
		offset := committedIn(t, client, "billing", "kafka.orders")
		if offset > 500 {
			t.Fatalf("the group had read 500 records, and is at %d", offset)
		}
		return offset > 0 // it may read some again
	})
	writeNumbers(t, at["kafka"], "orders", 500, 1000)
	eachOnce(t, at["dohle"], "kafka.orders", 1000)
}

// committedIn returns the sum of a group's committed offsets in a topic.
func committedIn(t *testing.T, client *kgo.Client, group, topic string) (sum int64) {
	t.Helper()
	req := kmsg.NewPtrOffsetFetchRequest()
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group = group
	req.Groups = append(req.Groups, g)
	resp, err := req.RequestWith(t.Context(), client)
	harness.Must(t, err)
	for _, responded := range resp.Groups[0].Topics {
		for _, p := range responded.Partitions {
			if responded.Topic == topic {
				sum += max(p.Offset, 0)
			}
		}
	}
	return sum
}
