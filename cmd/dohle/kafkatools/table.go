package kafkatools

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/dohle-io/dohle/cmd/dohle/client"
)

// A Tool is one command of the image.
type Tool struct {
	Name string
	// Dohle is non-nil if the tool is an alias for a dohle command. It holds the arguments to prepend.
	Dohle []string

	options string // space-separated option names; a trailing = means that the option takes a value
	words   string // usage text for positional arguments; "" = none are accepted
	failure string // prefix of errors, which then go to standard output; "" = errors go to standard error
	run     func(*call) error
}

const connection = "bootstrap-server= command-config= "

// Table lists the tools, by name.
var Table = []Tool{
	{Name: "cub", run: kafkaReady, words: "kafka-ready BROKERS SECONDS", options: "b= bootstrap_broker_list= c= config="},
	{Name: "kafka-acls", run: acls, failure: "Error while executing ACL command: ", options: connection +
		"add remove list force topic= group= transactional-id= cluster resource-pattern-type= operation= producer consumer idempotent " +
		"allow-principal= deny-principal= allow-host= deny-host="},
	{Name: "kafka-broker-api-versions", run: apiVersions, options: connection},
	{Name: "kafka-cluster", run: cluster, words: "cluster-id | api-versions", options: connection + "b= c= config="},
	{Name: "kafka-configs", run: configs, options: connection +
		"alter describe all entity-type= entity-name= entity-default topic= broker= user= add-config= delete-config="},
	{Name: "kafka-console-consumer", run: consume, options: connection + "consumer.config= command-property= consumer-property= " +
		"formatter-property= property= topic= include= group= partition= offset= from-beginning max-messages= timeout-ms= isolation-level="},
	{Name: "kafka-console-producer", run: produce, options: connection + "broker-list= producer.config= command-property= " +
		"producer-property= reader-property= property= topic= request-required-acks= sync"},
	{Name: "kafka-consumer-groups", run: consumerGroups, options: connection + "list describe delete group= all-groups offsets"},
	{Name: "kafka-get-offsets", run: getOffsets, options: connection + "broker-list= topic= time= exclude-internal-topics"},
	{Name: "kafka-metadata-quorum", run: metadataQuorum, words: "describe", options: connection + "bootstrap-controller= status"},
	{Name: "kafka-server-start", Dohle: []string{"serve"}},
	{Name: "kafka-storage", Dohle: []string{}},
	{Name: "kafka-topics", run: topics, failure: "Error while executing topic command : ", options: connection +
		"create list describe alter delete topic= partitions= replication-factor= config= if-exists if-not-exists exclude-internal " +
		"under-replicated-partitions unavailable-partitions under-min-isr-partitions at-min-isr-partitions topics-with-overrides"},
}

// Find returns the tool with this name, which may end in .sh; nil if there is none.
func Find(name string) *Tool {
	if i := slices.IndexFunc(Table, func(t Tool) bool { return t.Name == strings.TrimSuffix(name, ".sh") }); i >= 0 {
		return &Table[i]
	}
	return nil
}

// A call is one run of a tool.
type call struct {
	client.Terminal
	given  map[string][]string // the values of the options, by name
	words  []string            // the positional arguments
	client *kgo.Client         // nil before connect
}

// A usageError reports an invalid command line.
type usageError struct{ error }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// Run runs a tool whose Dohle is nil, and returns the exit code: 0, or 1 after any error.
func (t *Tool) Run(term client.Terminal, args []string) int {
	c := &call{Terminal: term, given: map[string][]string{}}
	err := c.parse(t, args)
	switch {
	case err == nil && c.has("version"):
		c.printf("4.4.0\n")
	case err == nil:
		err = t.run(c)
	}
	if c.client != nil {
		c.client.Close()
	}
	switch {
	case err == nil:
		return 0
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprint(c.Err, t.usage())
		return 0
	case errors.As(err, new(usageError)):
		fmt.Fprintf(c.Err, "%s: %v\n%s", t.Name, err, t.usage())
	case t.failure != "":
		c.printf("%s%v\n", t.failure, err)
	default:
		fmt.Fprintf(c.Err, "%s: %s\n", t.Name, client.ErrorText(err))
	}
	return 1
}

func (t *Tool) usage() string {
	text := fmt.Sprintf("Usage: %s\nThis is Dohle's version of the tool. It supports these options:\n", strings.TrimSpace(t.Name+" [OPTIONS] "+t.words))
	for name := range strings.FieldsSeq(t.options) {
		text += "  --" + strings.Replace(name, "=", " VALUE", 1) + "\n"
	}
	return text
}

// parse parses options, written with one or two dashes, and the positional arguments between them.
func (c *call) parse(t *Tool, args []string) error {
	set := flag.NewFlagSet(t.Name, flag.ContinueOnError)
	set.SetOutput(io.Discard)
	for option := range strings.FieldsSeq(t.options + " version") {
		name, valued := strings.CutSuffix(option, "=")
		define := set.BoolFunc
		if valued {
			define = set.Func
		}
		define(name, "", func(value string) error {
			c.given[name] = append(c.given[name], value)
			return nil
		})
	}
	for ; ; args = set.Args()[1:] {
		if err := set.Parse(args); errors.Is(err, flag.ErrHelp) {
			return err
		} else if err != nil {
			return usagef("%s", strings.Replace(err.Error(), "flag provided but not defined: -", "unsupported option --", 1))
		}
		if set.NArg() == 0 {
			return nil
		}
		if t.words == "" {
			return usagef("unexpected argument %s", set.Arg(0))
		}
		c.words = append(c.words, set.Arg(0))
	}
}

// all returns the values of these options.
func (c *call) all(names ...string) (values []string) {
	for _, name := range names {
		values = append(values, c.given[name]...)
	}
	return values
}

func (c *call) has(names ...string) bool { return len(c.all(names...)) > 0 }

// get returns the last value of an option that has these names, "" if it is not given.
func (c *call) get(names ...string) string {
	if values := c.all(names...); len(values) > 0 {
		return values[len(values)-1]
	}
	return ""
}

// number parses an option as an integer of the given bit size. It returns -1 if the option is absent, and rejects values below
// -1.
func (c *call) number(name string, bits int) (int64, error) {
	if !c.has(name) {
		return -1, nil
	}
	n, err := strconv.ParseInt(c.get(name), 10, bits)
	if err != nil || n < -1 {
		return 0, usagef("--%s %s is not a valid number", name, c.get(name))
	}
	return n, nil
}

// action returns which of the named options was given. It fails unless exactly one was.
func (c *call) action(names ...string) (string, error) {
	given := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !c.has(name) })
	if len(given) != 1 {
		return "", usagef("specify exactly one of --%s", strings.Join(names, ", --"))
	}
	return given[0], nil
}

// pairs returns the KEY=VALUE values of these options.
func (c *call) pairs(names ...string) (map[string]string, error) {
	out := map[string]string{}
	for _, pair := range c.all(names...) {
		key, value, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, usagef("--%s needs KEY=VALUE", names[0])
		}
		out[strings.TrimSpace(key)] = value
	}
	return out, nil
}

// printf prints to standard output. Strings and errors among args may come from other clients, so their control characters are
// escaped, also for a pipe or a file. Only format may have tabs and line feeds.
func (c *call) printf(format string, args ...any) {
	for i, arg := range args {
		switch arg := arg.(type) {
		case string:
			args[i] = client.Printable(arg)
		case error:
			args[i] = client.ErrorText(arg)
		}
	}
	fmt.Fprintf(c.Out, format, args...)
}

// rejected returns the error of a response, with the broker's message if there is one; nil for code 0.
func rejected(code int16, message *string) error {
	if code != 0 && message != nil && *message != "" {
		return errors.New(*message)
	}
	return kerr.ErrorForCode(code)
}
