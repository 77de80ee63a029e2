package steps

import (
	"bufio"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// TransactionTarget is the topic that transactional producers write to. They copy from the topic of the command line.
const TransactionTarget = "target"

// A Producer is a transactional producer. If it was opened as a copier, it is also a member of a group that reads the source topic.
type Producer interface {
	Begin() error
	Write(value string) error // returns when the record is acknowledged
	Copy(n int) ([]string, error)
	End(commit bool) error
	Leave() // leaves the group; an open transaction stays open
}

// Transactions holds the operations that each client library implements differently.
type Transactions struct {
	Open     func(id string, timeout time.Duration, copier bool) (Producer, error)
	Read     func(last string) ([]string, error) // returns the committed values of the target topic, up to the value last
	IsFenced func(error) bool                    // reports whether the producer is fenced, or the coordinator ended its transaction
}

// AsProducers responds to the commands on standard input and exits the process if "transactions" is the only step. The
// runner's transactions_test.go has the commands.
func AsProducers(list []string, t *Transactions) {
	if !slices.Equal(list, []string{"transactions"}) {
		return
	}
	producers := map[string]Producer{}
	for commands := bufio.NewScanner(os.Stdin); commands.Scan(); {
		response, err := t.do(producers, strings.Fields(commands.Text()))
		switch {
		case err != nil && t.IsFenced(err):
			response = []string{"rejected"}
		case err != nil:
			response = []string{"failed:", strings.ReplaceAll(err.Error(), "\n", " ")}
		case response == nil:
			response = []string{"ok"}
		}
		fmt.Println(strings.Join(response, " "))
	}
	os.Exit(0)
}

func (t *Transactions) do(producers map[string]Producer, c []string) (response []string, err error) {
	if c[0] == "read" {
		return t.Read(c[1])
	}
	if c[0] == "open" || c[0] == "open-copier" {
		timeout, err := strconv.Atoi(c[3])
		if err != nil {
			return nil, err
		}
		producers[c[1]], err = t.Open(c[2], time.Duration(timeout)*time.Millisecond, c[0] == "open-copier")
		return nil, err
	}
	p := producers[c[1]]
	switch c[0] {
	case "begin":
		return nil, p.Begin()
	case "write":
		return nil, p.Write(c[2])
	case "copy":
		n, err := strconv.Atoi(c[2])
		if err != nil {
			return nil, err
		}
		return p.Copy(n)
	case "commit", "abort":
		return nil, p.End(c[0] == "commit")
	case "leave":
		p.Leave()
		return nil, nil
	}
	return nil, fmt.Errorf("no command %s", c[0])
}
