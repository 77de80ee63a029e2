package kafkatools

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/cmd/dohle/client"
	"github.com/dohle-io/dohle/dohletest"
)

func runTool(t *testing.T, input, command string) (code int, stdout, stderr string) {
	var out, errs strings.Builder
	words := strings.Fields(command)
	code = Find(words[0]).Run(client.Terminal{Ctx: t.Context(), In: strings.NewReader(input), Out: &out, Err: &errs}, words[1:])
	return code, out.String(), errs.String()
}

// The transcript has no empty lines, no blanks at the ends of lines, and the lines of kafka-acls sorted.
func TestToolsPrintWhatKafkasPrint(t *testing.T) {
	b := dohletest.Start(t, dohletest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		dohletest.Config("super.users", "User:ANONYMOUS"))
	transcript, err := os.ReadFile("testdata/transcript.txt")
	require.NoError(t, err)
	varies := regexp.MustCompile(`(TopicId:|Cluster ID:|ClusterId:|LeaderEpoch:|HighWatermark:|"directoryId":|"endpoints":)( +)[^\s,}]+`)
	reads := regexp.MustCompile(`--list|--describe|get-offsets`)
	for _, step := range strings.Split("\n"+string(transcript), "\n$ ")[1:] {
		line, want, _ := strings.Cut(step, "\n")
		command, input, _ := strings.Cut(line, " < ")
		printed := func() string {
			code, out, _ := runTool(t, strings.ReplaceAll(input, " ", "\n"), command+" --bootstrap-server "+b.Bootstrap())
			lines := strings.Split(varies.ReplaceAllString(out, "$1$2#"), "\n")
			for i := range lines {
				lines[i] = strings.TrimRight(lines[i], " ")
			}
			if strings.HasPrefix(command, "kafka-acls") {
				for i := range lines {
					lines[i] = strings.TrimSpace(lines[i])
				}
				slices.Sort(lines)
			}
			if code != 0 {
				lines = append(lines, fmt.Sprint("exit code ", code))
			}
			return strings.Join(slices.DeleteFunc(lines, func(l string) bool { return l == "" }), "\n")
		}
		want = strings.TrimSuffix(want, "\n")
		if reads.MatchString(command) { // the broker applies a change after the controller has responded
			assert.EventuallyWithT(t, func(c *assert.CollectT) { assert.Equal(c, want, printed(), line) }, 10*time.Second, 10*time.Millisecond)
		} else {
			assert.Equal(t, want, printed(), line)
		}
	}
}

func TestToolsAuthenticateByTheKafkaClientSection(t *testing.T) {
	b := dohletest.Start(t, dohletest.TLS(), dohletest.User("alice", "secret"))
	write := func(text string) string {
		path := filepath.Join(t.TempDir(), "file")
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	properties := write("security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nssl.truststore.type=PEM\nssl.truststore.location=" + write(b.Authority()))
	const module = ` { org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password=`
	for jaas, want := range map[string]string{
		"KafkaClient" + module + `"secret"; };`: "\tProduce(0): ",
		"KafkaClient" + module + `"wrong"; };`:  "Authentication failed",
		"KafkaServer" + module + `"secret"; };`: "it has no section KafkaClient",
	} {
		t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config="+write(jaas))
		_, out, errs := runTool(t, "", "kafka-broker-api-versions.sh --bootstrap-server SASL_SSL://"+b.Bootstrap()+" --command-config "+properties)
		assert.Contains(t, out+errs, want)
	}
}

func TestControlCharactersInNamesAreEscaped(t *testing.T) {
	const name = "evil\x1b[2J\u009b"
	b := dohletest.Start(t, dohletest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		dohletest.Config("super.users", "User:ANONYMOUS"), dohletest.Topic("t", 1))
	run := func(command string) string {
		_, out, errs := runTool(t, "record", command+" --bootstrap-server "+b.Bootstrap())
		return out + errs
	}
	run("kafka-console-producer --topic t")
	run("kafka-console-consumer --topic t --from-beginning --max-messages 1 --group " + name)
	for _, command := range []string{
		"kafka-consumer-groups --list",
		"kafka-consumer-groups --describe --all-groups",
		"kafka-consumer-groups --delete --all-groups",
		"kafka-acls --add --operation Read --group " + name + " --allow-principal User:" + name,
		"kafka-acls --list",
		"kafka-topics --create --topic " + name,
	} {
		out := run(command)
		assert.Contains(t, out, `evil\x1b[2J\u009b`, command)
		assert.NotContains(t, out, "\x1b", command)
	}
}

func TestAuthorizationErrorsNameTheTopicOrGroup(t *testing.T) {
	b := dohletest.Start(t, dohletest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		dohletest.Config("allow.everyone.if.no.acl.found", "true"), dohletest.Topic("open", 1), dohletest.Topic("secret", 1))
	code, _, _ := runTool(t, "", "kafka-acls --add --topic secret --group secret --allow-principal User:alice --bootstrap-server "+b.Bootstrap())
	require.Zero(t, code)
	for command, want := range map[string]string{
		"kafka-console-producer --topic secret":               "Not authorized to access topics: [secret]",
		"kafka-console-consumer --topic secret":               "Not authorized to access topics: [secret]",
		"kafka-console-consumer --topic secret --partition 0": "Not authorized to access topics: [secret]",
		"kafka-console-consumer --topic open --group secret":  "Not authorized to access group: secret",
	} {
		code, _, errs := runTool(t, "record", command+" --bootstrap-server "+b.Bootstrap())
		assert.Equal(t, 1, code, command)
		assert.Contains(t, errs, want, command)
	}
}

func TestWhatIsNotSupportedIsAnError(t *testing.T) {
	for command, want := range map[string]string{
		"kafka-topics --zookeeper z:2181 --list":                       "unsupported option --zookeeper",
		"kafka-topics --list":                                          "--bootstrap-server is missing",
		"kafka-console-consumer --topic t --property print.epoch=true": "the property print.epoch is not supported",
		"cub zk-ready z:2181 5":                                        "only kafka-ready is supported",
		"cub kafka-ready -b :1 1 0":                                    "Timed out: no connection to :1",
	} {
		code, _, errs := runTool(t, "", command)
		assert.Equal(t, 1, code, command)
		assert.Contains(t, errs, want)
	}
}

func TestTheImageLinksEveryTool(t *testing.T) {
	linked, err := os.ReadFile("../../../packaging/image/files/tools")
	require.NoError(t, err)
	var names []string
	for _, tool := range Table {
		names = append(names, tool.Name)
	}
	require.Equal(t, names, strings.Fields(string(linked)))
}
