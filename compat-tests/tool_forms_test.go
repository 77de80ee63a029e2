package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Forms of arguments of Kafka's tools that the other tests of tools don't use print the same for Dohle as for Apache Kafka.
func TestKafkaToolsPrintTheSameInOtherForms(t *testing.T) {
	dir, ports := t.TempDir(), freePorts(t, 6)
	for name, text := range map[string]string{
		"add.properties":       "retention.ms=7000000\ncleanup.policy=compact\n",
		"client.properties":    "request.timeout.ms=20000\n",
		"reader.properties":    "parse.key=true\nkey.separator=:\n",
		"elect.json":           `{"partitions":[{"topic":"lines","partition":0}]}`,
		"formatter.properties": "print.key=true\n",
		"topics.json":          `{"version":1,"topics":[{"topic":"lines"}]}`,
		"same.json":            `{"version":1,"partitions":[{"topic":"lines","partition":0,"replicas":[1]}]}`,
		"delete.json":          `{"version":1,"partitions":[{"topic":"perf","partition":0,"offset":5}]}`,
		"payload.txt":          "one\ntwo\nthree\n",
		"reset.csv":            "lines,0,3\n",
		"admin.properties":     login("admin"),
		"alice.properties":     login("alice"),
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	pair := toolPair{dir: dir, controllers: [2]int{ports[1], ports[4]}}
	for i, b := range bothBrokers {
		own := filepath.Join(dir, b.name)
		must(t, os.MkdirAll(own, 0o700))
		p := single(t, filepath.Join(own, "data"), ports[3*i], ports[3*i+1]).with(props{"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
			"group.initial.rebalance.delay.ms": "0", "delegation.token.secret.key": "secret", "sasl.enabled.mechanisms": "PLAIN",
			"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL:SASL_PLAINTEXT", "inter.broker.listener.name": "PLAINTEXT",
			"listener.name.sasl.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="pw" user_alice="pw";`})
		p["listeners"] += fmt.Sprintf(",SASL://127.0.0.1:%d", ports[3*i+2])
		n := b.start(t, own, p, "-t", clusterID, "--standalone")
		pair.words[i] = map[string]string{"S": fmt.Sprintf("127.0.0.1:%d", ports[3*i+2]), "L": filepath.Join(own, "data")}
		if i == 0 {
			pair.kafka = n
		} else {
			pair.dohle = n
		}
		pair.words[i]["W"] = writeWorkers(t, n.bootstrap)
		writeRemoteMetadata(t, n)
		kafkaTool(t, tools+"TopicCommand", "--bootstrap-server", n.bootstrap, "--create", "--topic", "lines", "--partitions", "2", "--config", "segment.bytes=2000000")
		pipe(t, strings.NewReader("a:1\nb:2\nc:3\nd:4\n"), "java", append(jvm(t), tools+"ConsoleProducer", "--bootstrap-server", n.bootstrap, "--topic", "lines",
			"--reader-config", filepath.Join(dir, "reader.properties"), "--reader-property", "ignore.error=true", "--reader-property", "parse.headers=false",
			"--line-reader", "org.apache.kafka.tools.LineMessageReader", "--command-config", filepath.Join(dir, "client.properties"), "--command-property", "linger.ms=1000", "--sync", "--request-required-acks", "all", "--compression-codec", "zstd", "--batch-size", "1000", "--max-block-ms", "60000", "--timeout", "10",
			"--message-send-max-retries", "3", "--retry-backoff-ms", "10", "--request-timeout-ms", "20000", "--metadata-expiry-ms", "10000", "--max-memory-bytes", "1000000", "--socket-buffer-size", "10000")...)
		pipe(t, strings.NewReader("e:5\nf:6\n"), "java", append(jvm(t), tools+"ConsoleProducer", "--bootstrap-server", n.bootstrap, "--topic", "older", "--sync", "--max-partition-memory-bytes", "1000",
			"--producer.config", filepath.Join(dir, "client.properties"), "--producer-property", "enable.idempotence=false", "--property", "parse.key=true", "--property", "key.separator=:")...)
	}
	dates := regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d`)
	secrets := regexp.MustCompile(`:?\S+==`)
	const b = "--bootstrap-server {B} "
	const admin = "--bootstrap-server {S} --command-config {D}/admin.properties "
	ask := func(tool string, forms ...asked) {
		for _, a := range forms {
			a.tool = tool
			pair.ask(t, a)
		}
	}

	pair.learn(t, "id", "TopicCommand", b+"--describe --topic lines", regexp.MustCompile(`TopicId: (\S+)`))
	ask("TopicCommand",
		asked{args: b + "--describe --topic-id {id}"},
		asked{args: b + "--describe --topic-id AAAAAAAAAAAAAAAAAAAAEg", fail: true},
		asked{args: b + "--describe --exclude-internal", any: true},
		asked{args: b + "--list --exclude-internal --command-config {D}/client.properties"},
		asked{args: b + "--describe --topics-with-overrides"},
		asked{args: b + "--describe --topic lines --at-min-isr-partitions"},
		asked{args: b + "--describe --topic lines --under-min-isr-partitions"},
		asked{args: b + "--describe --topic lines --under-replicated-partitions"},
		asked{args: b + "--describe --topic lines --unavailable-partitions"},
		asked{args: b + "--describe --topic lines --partition-size-limit-per-response 1"},
		asked{args: b + "--describe --topic missing --if-exists"},
		asked{args: b + "--alter --topic missing --partitions 3 --if-exists"},
		asked{args: b + "--delete --topic missing --if-exists"},
		asked{args: b + "--describe --topic li.*"})
	ask("ConfigCommand",
		asked{args: b + "--topic lines --alter --add-config-file {D}/add.properties"},
		asked{args: b + "--topic lines --describe"},
		asked{args: b + "--topic lines --alter --delete-config retention.ms,no.such.key"},
		asked{args: b + "--topic lines --alter --delete-config retention.ms,cleanup.policy"},
		asked{args: b + "--broker-defaults --alter --add-config message.max.bytes=2000000"},
		asked{args: b + "--broker-defaults --describe"},
		asked{args: b + "--broker 1 --describe"},
		asked{args: b + "--broker-defaults --alter --delete-config message.max.bytes"},
		asked{args: b + "--broker 9 --describe"},
		asked{args: "--bootstrap-controller {C} --broker 1 --describe"},
		asked{args: b + "--broker-logger 1 --alter --add-config kafka.server.KafkaApis=ERROR"},
		asked{args: b + "--group g --alter --add-config consumer.session.timeout.ms=50000"},
		asked{args: b + "--group g --describe"},
		asked{args: b + "--client-metrics m --alter --add-config metrics=[org.apache.kafka.producer.,org.apache.kafka.consumer.],interval.ms=60000"},
		asked{args: b + "--client-metrics m --describe"},
		asked{args: b + "--client app --alter --add-config producer_byte_rate=1000"},
		asked{args: b + "--client app --describe"},
		asked{args: b + "--client-defaults --alter --add-config request_percentage=50"},
		asked{args: b + "--client-defaults --describe"},
		asked{args: b + "--user u --alter --add-config consumer_byte_rate=2000"},
		asked{args: b + "--user u --client app --alter --add-config consumer_byte_rate=3000"},
		asked{args: b + "--user u --client app --describe"},
		asked{args: b + "--user u --describe"},
		asked{args: b + "--user-defaults --alter --add-config controller_mutation_rate=5"},
		asked{args: b + "--user-defaults --describe"},
		asked{args: b + "--ip 192.0.2.1 --alter --add-config connection_creation_rate=10"},
		asked{args: b + "--ip 192.0.2.1 --describe"},
		asked{args: b + "--ip-defaults --alter --add-config connection_creation_rate=1000"},
		asked{args: b + "--ip-defaults --describe"},
		asked{args: b + "--entity-type ips --describe", any: true},
		asked{args: b + "--client-defaults --alter --delete-config request_percentage"},
		asked{args: b + "--user-defaults --alter --delete-config controller_mutation_rate"})
	ask("ClientMetricsCommand",
		asked{args: b + "--list"},
		asked{args: b + "--alter --name subscription --metrics org.apache.kafka.consumer. --interval 60000 --match client_id=app,client_software_name=a.*"},
		asked{args: b + "--alter --generate-name --metrics org.apache.kafka.producer."},
		asked{args: b + "--describe --name subscription"},
		asked{args: b + "--describe --name missing"},
		asked{args: b + "--alter --name subscription --interval", fail: true},
		asked{args: b + "--alter --name bad --match nonsense=1", fail: true},
		asked{args: b + "--delete --name subscription"},
		asked{args: b + "--delete --name missing"},
		asked{args: b + "--describe --name subscription"})
	ask("GetOffsetShell",
		asked{args: b + "--topic-partitions lines:0,lines:1"},
		asked{args: b + "--topic-partitions li.*:1-"},
		asked{args: b + "--topic lines --partitions 1"},
		asked{args: b + "--exclude-internal-topics --command-config {D}/client.properties"},
		asked{args: b + "--topic missing", fail: true})
	ask("LeaderElectionCommand",
		asked{args: b + "--election-type preferred --path-to-json-file {D}/elect.json --command-config {D}/client.properties"})
	show := "--formatter-property print.key=true --formatter-property print.offset=true --formatter-property print.partition=true --formatter-property print.headers=true --formatter-property key.separator=| "
	ask("consumer.ConsoleConsumer",
		asked{args: b + "--topic lines --from-beginning --timeout-ms 8000 " + show, each: regexp.MustCompile(`\|?[a-d]\|\d`)},
		asked{args: b + "--include li.* --group all --from-beginning --max-messages 4 --isolation-level read_committed --command-config {D}/client.properties --command-property client.id=x", any: true},
		asked{args: b + "--topic lines --from-beginning --max-messages 4 --key-deserializer org.apache.kafka.common.serialization.StringDeserializer --value-deserializer org.apache.kafka.common.serialization.StringDeserializer", any: true},
		asked{args: b + "--topic lines --from-beginning --max-messages 4 --skip-message-on-error --formatter org.apache.kafka.tools.consumer.LoggingMessageFormatter", any: true},
		asked{args: b + "--topic missing-too --partition 0 --offset earliest --timeout-ms 1000"})
	counted := []*regexp.Regexp{numbers, regexp.MustCompile(`(?m)^.*records sent.*\n`)}
	ask("ProducerPerformance",
		asked{args: "--topic perf --num-records 100 --throughput 10000 --payload-file {D}/payload.txt --payload-delimiter \\n --command-config {D}/client.properties --command-property bootstrap.servers={B}", mask: counted},
		asked{args: "--topic perf --num-records 100 --throughput -1 --payload-monotonic --key-distribution range --record-key-range 10 --random-seed 3 --warmup-records 10 --reporting-interval 60000 " + b, mask: counted},
		asked{args: "--topic perf --num-records 500 --throughput 1000 --record-size 10 --transactional-id perf --transaction-duration-ms 100 " + b, mask: counted})
	ask("ConsumerPerformance",
		asked{args: b + "--topic perf --num-records 600 --group perf --timeout 30000 --command-config {D}/client.properties --command-property client.id=x", mask: []*regexp.Regexp{numbers}},
		asked{args: b + "--include per.* --num-records 600 --hide-header --fetch-size 100000 --socket-buffer-size 100000 --date-format yyyy", mask: []*regexp.Regexp{numbers}})
	for _, to := range []string{"--to-earliest", "--to-latest", "--to-offset 1", "--shift-by 1", "--by-duration PT1H", "--to-datetime 2020-01-01T00:00:00.000"} {
		ask("StreamsResetter", asked{args: b + "--application-id app --input-topics lines --dry-run --force " + to, any: true})
	}
	ask("StreamsResetter",
		asked{args: b + "--application-id app --input-topics lines --dry-run --force --from-file {D}/reset.csv", fail: true}, // which it can't read, whatever the broker
		asked{args: b + "--application-id app --input-topics lines --to-earliest --command-config {D}/client.properties", any: true},
		asked{args: b + "--application-id app --input-topics missing --internal-topics app-x-changelog", fail: true})
	ask("TransactionsCommand",
		asked{args: b + "list", any: true},
		asked{args: b + "list --duration-filter 1000000", any: true},
		asked{args: b + "list --transactional-id-pattern p.*", any: true},
		asked{args: b + "describe --transactional-id perf", mask: []*regexp.Regexp{numbers}},
		asked{args: b + "describe --transactional-id missing", fail: true},
		asked{args: b + "find-hanging --broker-id 1"},
		asked{args: b + "find-hanging --topic perf --partition 0 --max-transaction-timeout 1"})
	ask("DelegationTokenCommand",
		asked{args: admin + "--describe"},
		asked{args: admin + "--create --max-life-time-period -1 --renewer-principal User:alice", mask: []*regexp.Regexp{secrets, dates}},
		asked{args: admin + "--describe", mask: []*regexp.Regexp{secrets, dates}},
		asked{args: admin + "--describe --owner-principal User:admin", mask: []*regexp.Regexp{secrets, dates}},
		asked{args: admin + "--describe --owner-principal User:nobody"},
		asked{args: b + "--command-config {D}/client.properties --create --max-life-time-period -1", fail: true})
	pair.learn(t, "hmac", "DelegationTokenCommand", admin+"--describe --owner-principal User:admin", regexp.MustCompile(`\s([A-Za-z0-9+/]{80,}=*)`))
	ask("DelegationTokenCommand",
		asked{args: "--bootstrap-server {S} --command-config {D}/alice.properties --renew --renew-time-period 1000000 --hmac {hmac}", mask: []*regexp.Regexp{secrets, dates}},
		asked{args: admin + "--renew --renew-time-period -1 --hmac {hmac}", mask: []*regexp.Regexp{secrets, dates}},
		asked{args: admin + "--renew --renew-time-period -1 --hmac AAAA", fail: true},
		asked{args: admin + "--expire --expiry-time-period -1 --hmac {hmac}", mask: []*regexp.Regexp{secrets, dates}},
		asked{args: admin + "--expire --expiry-time-period -1 --hmac {hmac}", fail: true, after: 2 * time.Second, mask: []*regexp.Regexp{secrets}},
		asked{args: admin + "--describe"})
	askRareOptions(ask)
	const create = "create --worker-config {W}/"
	ask("ConnectInternalTopics", asked{args: create + "three-replicas", fail: true}, asked{args: create + "unknown-config", fail: true},
		asked{args: create + "good"}, asked{args: create + "good"})
	ask("TopicCommand", asked{args: b + "--describe --topic connect-.*", any: true})
	ask("DumpLogSegments", asked{args: "--files {L}/__remote_log_metadata-0/00000000000000000000.log --remote-log-metadata-decoder",
		each: regexp.MustCompile(`payload: .*:lines-0, state=.*`)})
}

// writeWorkers returns a directory with configurations of Connect workers.
func writeWorkers(t *testing.T, bootstrap string) string {
	dir := t.TempDir()
	named := props{"bootstrap.servers": bootstrap, "offset.storage.topic": "connect-offsets", "config.storage.topic": "connect-configs", "status.storage.topic": "connect-status"}
	good := named.with(props{"offset.storage.replication.factor": "1", "config.storage.replication.factor": "-1", "status.storage.replication.factor": "1",
		"offset.storage.partitions": "-1", "status.storage.segment.ms": "60000"})
	for name, p := range map[string]props{"three-replicas": named, "good": good, "unknown-config": good.with(props{"offset.storage.nonsense": "1"})} {
		must(t, os.Rename(p.write(t, dir), filepath.Join(dir, name)))
	}
	return dir
}

// writeRemoteMetadata writes a record as the plugin of tiered storage does, which is a client too: a partition is to be deleted.
func writeRemoteMetadata(t *testing.T, n *node) {
	r := newRPC(t, n, 1)
	r.create("__remote_log_metadata")
	value := append([]byte("\x01\x02\x00\x06lines"), make([]byte, 35)...) // frame version, type, version, topic; all numbers are 0
	must(t, r.client.ProduceSync(t.Context(), &kgo.Record{Topic: "__remote_log_metadata", Value: value}).FirstErr())
}

// askRareOptions tries what else the tools offer in their help, deprecated names of options included.
func askRareOptions(ask func(tool string, forms ...asked)) {
	const b, file = "--bootstrap-server {B} ", " {D}/client.properties "
	const configured = b + "--command-config" + file
	figures, metricNames := []*regexp.Regexp{numbers}, regexp.MustCompile(`(?m)^[a-z-]+-metrics:[a-z-]+`)
	ask("consumer.group.ConsumerGroupCommand",
		asked{args: "--validate-regex li.*"},
		asked{args: "--validate-regex [li"},
		asked{args: configured + "--describe --group all --timeout 20000", any: true})
	ask("GroupsCommand", asked{args: configured + "--list --share"}, asked{args: b + "--list --streams"})
	ask("consumer.ConsoleConsumer",
		asked{args: b + "--topic older --from-beginning --max-messages 2 --enable-systest-events --formatter-config {D}/formatter.properties --property print.offset=true --consumer.config" + file})
	ask("ProducerPerformance",
		asked{args: "--topic perf --num-records 100 --throughput -1 --record-size 10 --print-metrics --producer.config" + file + "--producer-props bootstrap.servers={B}", each: metricNames})
	ask("ConsumerPerformance",
		asked{args: b + "--topic perf --messages 100 --timeout 30000 --print-metrics --consumer.config" + file, each: metricNames},
		asked{args: b + "--topic perf --num-records 100 --timeout 30000 --show-detailed-stats --reporting-interval 1", each: regexp.MustCompile(`(?m)^time, .*|^WARNING.*`)},
		asked{args: b + "--topic perf --num-records 1 --from-latest --timeout 2000", each: regexp.MustCompile(`(?m)^start.time, .*|^WARNING.*`)})
	ask("EndToEndLatency",
		asked{args: configured + "--topic perf --num-records 20 --producer-acks all --record-size 10 --record-key-size 5 --num-headers 2 --record-header-key-size 3 --record-header-size 4", mask: figures})
	events := []*regexp.Regexp{regexp.MustCompile(`"(timestamp|target_throughput|avg_throughput)":[^,}]+`)}
	ask("VerifiableProducer",
		asked{args: configured + "--topic older --max-messages 2", mask: events, any: true},
		asked{args: b + "--topic older --max-messages 2 --producer.config" + file, mask: events, any: true})
	ask("VerifiableConsumer",
		asked{args: configured + "--topic older --max-messages 6 --group-id v1 --group-protocol consumer --group-remote-assignor range --close-timeout 10000", mask: events, any: true},
		asked{args: b + "--topic older --max-messages 6 --group-id v2 --group-protocol classic --assignment-strategy org.apache.kafka.clients.consumer.RoundRobinAssignor " +
			"--enable-autocommit --group-instance-id i --session-timeout 20000 --consumer.config" + file, mask: events, any: true})
	ask("ReplicaVerificationTool",
		asked{args: "--broker-list {B} --topics-include older --report-interval-ms 200 --fetch-size 1000 --max-wait-ms 100", until: "max lag is", mask: figures})
	ask("StreamsResetter", asked{args: b + "--application-id app --intermediate-topics older --dry-run --config-file" + file, any: true})
	ask("reassign.ReassignPartitionsCommand",
		asked{args: b + "--generate --topics-to-move-json-file {D}/topics.json --broker-list 1 --disable-rack-aware"},
		asked{args: b + "--execute --reassignment-json-file {D}/same.json --disallow-replication-factor-change"})
	ask("LeaderElectionCommand", asked{args: b + "--election-type preferred --topic lines --partition 0 --admin.config" + file})
	ask("DeleteRecordsCommand", asked{args: configured + "--offset-json-file {D}/delete.json"})
	ask("TransactionsCommand", asked{args: b + "abort --topic older --partition 0 --producer-id 77 --producer-epoch 1 --coordinator-epoch 1"},
		asked{args: b + "abort --topic older --partition 0 --producer-id 77 --producer-epoch 0 --coordinator-epoch 1", fail: true, each: regexp.MustCompile(`Failed to abort.*`)})
	ask("BrokerApiVersionsCommand", asked{args: configured})
	ask("FeatureCommand",
		asked{args: configured + "describe --node-id 1", mask: []*regexp.Regexp{regexp.MustCompile(`Epoch: \d+`)}},
		asked{args: b + "upgrade --metadata 4.0 --dry-run", fail: true})
	ask("MetadataQuorumCommand",
		asked{args: b + "describe --replication --human-readable", mask: figures},
		asked{args: b + "remove-controller --controller-id 7 --controller-directory-id AAAAAAAAAAAAAAAAAAAAEg --unregister --dry-run"},
		asked{args: b + "remove-controller --controller-id 7 --controller-directory-id AAAAAAAAAAAAAAAAAAAAEg --unregister", fail: true})
	const segment, decoder = "--files {L}/older-0/00000000000000000000", " org.apache.kafka.tools.api.StringDecoder"
	written := []*regexp.Regexp{regexp.MustCompile(`(CreateTime|crc): \d+`)}
	ask("DumpLogSegments",
		asked{args: segment + ".log --max-bytes 140 --print-data-log --key-decoder-class" + decoder + " --value-decoder-class" + decoder, mask: written},
		asked{args: segment + ".log --max-bytes 140 --print-data-log --skip-record-metadata", mask: written},
		asked{args: "--files {L}/__consumer_offsets-0/00000000000000000000.log --offsets-decoder", each: regexp.MustCompile(`key: \{"type":"\d+","data":\{"group":"all".*?\}\}`)})
	ask("ProducerPerformance", asked{args: b + "--topic lines --num-records 6000 --throughput -1 --record-size 1000 --key-distribution range --record-key-range 100", each: regexp.MustCompile(`(?m)^6000 records sent`)})
	ask("DumpLogSegments", // of a segment that those records have filled
		asked{args: "--files {L}/lines-0/00000000000000000000.index --index-sanity-check", after: 6 * time.Second},
		asked{args: "--files {L}/lines-0/00000000000000000000.index --verify-index-only --max-message-size 2000000"})
}

func login(user string) string {
	return "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"" + user + "\" password=\"pw\";\n"
}
