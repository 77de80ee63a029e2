// Command dohle is a Kafka broker, with tools to format and inspect its log directories.
//
// This package parses flags, builds the logger, handles signals and chooses exit codes; everything else is in the packages it
// imports. Exit codes: 0 success; 1 the command failed; 2 invalid command line. A failure is reported as one sentence on stderr
// that says what failed, where, and how to fix it.
//
// Like Apache Kafka, a broker shuts down gracefully on SIGINT, SIGTERM and SIGHUP, so closing the terminal stops it unless it
// was started with nohup. It keeps running when its log output cannot be written, for example because the disk is full
// (run.go).
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/alecthomas/kong"

	"github.com/dohle-io/dohle/cmd/dohle/client"
	"github.com/dohle-io/dohle/cmd/dohle/kafkatools"
)

// version is set by the linker (Makefile).
var version = "unknown"

type cli struct {
	Serve           serveCmd           `cmd:"" help:"Run a broker or controller configured by a server.properties file."`
	Dev             devCmd             `cmd:"" help:"Run a broker for development, without any configuration."`
	Container       containerCmd       `cmd:"" help:"Run in a container, with the same variables, files and paths as Apache Kafka's image."`
	Healthy         healthyCmd         `cmd:"" help:"Wait until a node is ready; exit code 1 if it is not. For health checks and scripts."`
	Format          formatCmd          `cmd:"" help:"Format log directories, as kafka-storage format does."`
	Info            infoCmd            `cmd:"" help:"Show the cluster id, node id and format status of each log directory, as kafka-storage info does."`
	RandomUuid      randomUUIDCmd      `cmd:"" name:"random-uuid" help:"Print a new cluster id."`
	ForceStandalone forceStandaloneCmd `cmd:"" help:"Make a controller the only voter after a majority of the voters was permanently lost."`
	Dump            dumpCmd            `cmd:"" help:"Print log, index, snapshot and checkpoint files."`
	Verify          verifyCmd          `cmd:"" help:"Check the records in log directories; exit code 1 if any are corrupt."`
	AcceptLoss      acceptLossCmd      `cmd:"" help:"Accept the loss of corrupt records that no other replica has."`
	Topics          client.Topics      `cmd:"" help:"List, describe, create, alter and delete topics."`
	Produce         client.Produce     `cmd:"" help:"Write the lines of standard input to a topic."`
	Consume         client.Consume     `cmd:"" help:"Print the records of a topic."`
	Groups          client.Groups      `cmd:"" help:"List, describe, reset and delete consumer groups."`
	Version         versionCmd         `cmd:"" help:"Print the version."`
}

// terminal holds the context and the standard streams that a command uses.
type terminal struct {
	ctx            context.Context // canceled on SIGINT, SIGTERM or SIGHUP
	stdin          io.Reader
	stdout, stderr io.Writer
}

// exitError carries an exit code for an error that has been, or need not be, printed.
type exitError struct{ code int }

func (e exitError) Error() string { return fmt.Sprintf("exit code %d", e.code) }

// usageError is an error of the command line: exit code 2.
type usageError struct{ error }

func main() {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup makes the process ignore SIGHUP
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	stderr := newNonBlockingWriter(escaped(os.Stderr))
	code := runAs(terminal{ctx, os.Stdin, escaped(os.Stdout), stderr}, filepath.Base(os.Args[0]), os.Args[1:])
	stderr.Close()
	os.Exit(code)
}

// runAs runs the Kafka tool called name, which is the name under which the binary was invoked. If there is no such tool, it
// runs a dohle command. It returns the exit code.
func runAs(term terminal, name string, args []string) int {
	switch tool := kafkatools.Find(name); {
	case tool == nil:
		return run(term, args)
	case tool.Dohle != nil:
		return run(term, slices.Concat(tool.Dohle, args))
	default:
		return tool.Run(client.Terminal{Ctx: term.ctx, In: term.stdin, Out: term.stdout, Err: term.stderr}, args)
	}
}

func run(term terminal, args []string) int {
	code := -1
	parser, err := kong.New(grammar(args), kong.Name("dohle"),
		kong.Description("A Kafka broker in one binary. `dohle dev` starts one with no configuration."),
		kong.Writers(term.stdout, term.stderr), kong.Exit(func(n int) { code = n }), kong.UsageOnError(), client.Vars,
		kong.WithHyphenPrefixedParameters(slices.ContainsFunc(args, negativeNumber.MatchString))) // so that the command can explain why it rejects a negative number
	if err != nil {
		fmt.Fprintln(term.stderr, err)
		return 1
	}
	switch {
	case len(args) == 0:
		args = []string{"--help"}
	case args[0] == "help":
		args = slices.Concat(args[1:], []string{"--help"})
	case args[0] == "--version":
		args = []string{"version"}
	}
	command, err := parser.Parse(args)
	if code >= 0 { // --help
		return code
	}
	if err != nil {
		err = usageError{withKafkaHint(args, err)}
	} else {
		err = client.Explain(command.Run(term, client.Terminal{Ctx: term.ctx, In: term.stdin, Out: term.stdout, Err: term.stderr}))
	}
	var exit exitError
	var usage usageError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &exit):
		return exit.code
	case errors.As(err, &usage):
		fmt.Fprintf(term.stderr, "dohle: %v\nTry: dohle --help\n", err)
		return 2
	}
	fmt.Fprintf(term.stderr, "dohle: %s%s\n", client.ErrorText(err), remedy(err))
	return 1
}

var negativeNumber = regexp.MustCompile(`^-\d`)

// remedy returns a hint to append to a common file system error, such as a full disk or a denied permission; otherwise "".
func remedy(err error) string {
	if file := new(fs.PathError); !errors.As(err, &file) {
		return ""
	}
	switch {
	case errors.Is(err, syscall.ENOSPC):
		return ": free some space on that disk and start again"
	case errors.Is(err, syscall.EROFS):
		return ": that disk is mounted read-only; set log.dirs to directories on a writable one (dohle dev: --dir)"
	case errors.Is(err, syscall.EMFILE):
		return ": raise the open file limit (ulimit -n; LimitNOFILE= in systemd)"
	case errors.Is(err, fs.ErrPermission):
		who := "the user that runs dohle"
		if id := os.Getuid(); id >= 0 { // not on Windows
			who += fmt.Sprintf(" (%d)", id)
		}
		return ": give " + who + " permission to access it, or run as another user"
	}
	return ""
}

// grammar returns a pointer to a struct with only the cli field that args select, or to the whole cli if they select none. Kong
// needs 2 ms to process all of cli, which is significant because a broker starts in 10 ms.
func grammar(args []string) any {
	all := reflect.TypeFor[cli]()
	for i := range all.NumField() {
		if f := all.Field(i); len(args) > 0 && strings.EqualFold(f.Name, strings.ReplaceAll(args[0], "-", "")) {
			return reflect.New(reflect.StructOf([]reflect.StructField{f})).Interface()
		}
	}
	return new(cli)
}

type versionCmd struct{}

func (versionCmd) Run(term terminal) error {
	_, err := fmt.Fprintf(term.stdout, "dohle %s (Apache Kafka 4.4.0 protocol)\n", version)
	return err
}
