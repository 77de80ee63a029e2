package clients

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// transactions are the commands that a program with the step "transactions" gets on standard input, each with the line
// that it must respond with ("ok" unless there is another). Each paragraph is a feature; its first line is the name.
//
//	open P ID TIMEOUT         P is a new producer with this transactional id and timeout in milliseconds
//	open-copier P ID TIMEOUT  it also joins a group that reads the topic "source"
//	begin P, commit P, abort P
//	write P VALUE             to the topic "target"
//	copy P N                  the next N records from "source" to "target", and the group's offsets, in P's transaction
//	leave P                   leaves the group and does nothing about an open transaction
//	read VALUE                all committed records of "target" from the first one to VALUE
//
// "rejected" means that the producer is fenced, or that the coordinator has ended its transaction.
const transactions = `
transaction-commit
open a orders 60000
begin a
write a committed-1
write a committed-2
commit a
read committed-2 → first committed-1 committed-2

transaction-abort
begin a
write a aborted
abort a
begin a
write a committed-3
commit a
read committed-3 → first committed-1 committed-2 committed-3

transaction-fence
begin a
write a of-the-fenced
open b orders 60000
commit a → rejected
begin b
write b of-the-successor
commit b
read of-the-successor → first committed-1 committed-2 committed-3 of-the-successor

transaction-copy
open-copier c copies 60000
begin c
copy c 3 → 0 1 2
commit c
begin c
copy c 2 → 3 4
abort c
leave c
open-copier d copies 60000
begin d
copy d 4 → 3 4 5 6
leave d
open-copier e copies 60000
begin e
copy e 2 → 3 4
commit e
leave e
read 4 → first committed-1 committed-2 committed-3 of-the-successor 0 1 2 3 4

transaction-timeout
open slow slow 3000
begin slow
write slow late
begin b
write b after-the-timeout
commit b
read after-the-timeout → first committed-1 committed-2 committed-3 of-the-successor 0 1 2 3 4 after-the-timeout
commit slow → rejected
`

// transactionFeatures are the paragraphs of transactions: a step has the feature's name and its commands.
func transactionFeatures() (list []step) {
	for paragraph := range strings.SplitSeq(strings.TrimSpace(transactions), "\n\n") {
		name, commands, _ := strings.Cut(paragraph, "\n")
		list = append(list, step{name, commands})
	}
	return list
}

// transact sends the commands of all features to the client's program, and returns a row for each feature. After a wrong
// response the rest of a feature's commands are still sent, because the next ones depend on them.
func (c client) transact(t *testing.T, b *broker) (rows []result) {
	if !c.transacts {
		return nil
	}
	source, err := kgo.NewClient(kgo.SeedBrokers(b.address), kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(-1))
	must(t, err)
	defer source.Close()
	for i := range 10 {
		must(t, source.ProduceSync(t.Context(), &kgo.Record{Topic: "source", Value: fmt.Append(nil, i)}).FirstErr())
	}
	must(t, source.ProduceSync(t.Context(), &kgo.Record{Topic: "target", Value: []byte("first")}).FirstErr())

	command := append(c.command(t), "--steps", "transactions", b.address, "source")
	program := exec.CommandContext(t.Context(), command[0], command[1:]...)
	var stderr bytes.Buffer
	program.Stderr = &stderr
	stdin, err := program.StdinPipe()
	must(t, err)
	stdout, err := program.StdoutPipe()
	must(t, err)
	must(t, program.Start())
	responses := bufio.NewScanner(stdout)
	for _, feature := range transactionFeatures() {
		r, began := result{Client: c.name, Version: c.version, Feature: feature.name, Passed: true}, time.Now()
		for line := range strings.Lines(feature.line) {
			ask, want, _ := strings.Cut(strings.TrimSpace(line), " → ")
			if want == "" {
				want = "ok"
			}
			io.WriteString(stdin, ask+"\n")
			responses.Scan()
			if got := responses.Text(); got != want {
				t.Errorf("%s: %s: want %q, got %q", feature.name, ask, want, got)
				r.Passed, r.Note = false, fmt.Sprintf("%s: %q instead of %q", ask, got, want)
			}
		}
		t.Logf("%s in %.1f s", feature.name, time.Since(began).Seconds())
		rows = append(rows, r)
	}
	stdin.Close()
	if err := program.Wait(); err != nil || t.Failed() {
		t.Errorf("%v ended with %v; its stderr:\n%.3000s", command[0], err, stderr.String())
	}
	return rows
}
