package oracle

import (
	"fmt"
	"strings"
	"time"

	"github.com/dohle-io/dohle/compat-tests/node"
	"github.com/dohle-io/dohle/compat-tests/scenario"
	"github.com/dohle-io/dohle/compat-tests/wire"
)

// Side is one of the two brokers that are compared.
type Side struct {
	Name       string // its name in reports
	Address    string
	Controller string // empty: unknown, scenarios that need it are left out
	Dir        string // log directory, masked in responses; empty for an external broker
	Pinned     bool   // the side is Dohle, so the known differences must occur

	// Nodes are the side's nodes, unless it is an external broker. Topics of scenarios have a replica on each node and are
	// led by the first, whose address is Address.
	Nodes []*node.Node

	// Like, unless nil, limits random requests to these APIs and versions.
	Like Served

	// Ended returns an error if the broker's process has exited. The field is nil for an external broker.
	Ended func() error

	// Printed returns the broker's log output. The field is nil for an external broker.
	Printed func() string

	restricted restriction

	Serves, ServesControllers Served // API versions advertised to clients and to controllers; set by the caller from Advertised
}

// Timeouts. quietTime can be short because a broker that closes a connection does so immediately.
const (
	responseTimeout = 30 * time.Second
	quietTime       = 400 * time.Millisecond
	commitTime      = 150 * time.Millisecond // time for followers to replicate a record
	untilTime       = 2 * time.Minute        // Apache Kafka applies committed metadata later, on a busy machine much later
)

// scenarioRun is the state of a running scenario on one side.
type scenarioRun struct {
	side   *Side
	inst   *scenario.Instance
	vars   map[string]string
	names  *names
	conns  map[string]*channel
	cur    string
	client any
	out    *Transcript
}

type channel struct {
	*wire.Conn
	dead    string // the effect that ended the connection
	pending []*waiting
}

// waiting is a request whose response has not been read.
type waiting struct {
	m           *wire.Message
	version     int16
	correlation int32
	reply       *Reply
}

// Run runs one scenario. An error means that the broker could not be reached.
func (s *Side) Run(inst *scenario.Instance) (*Transcript, error) {
	t := &scenarioRun{side: s, inst: inst, vars: map[string]string{}, names: newNames(s), conns: map[string]*channel{}, client: "compat", out: &Transcript{Name: inst.Name}}
	for k, v := range inst.Vars {
		t.vars[k] = v
	}
	defer t.close()
	if err := t.open("main", s.Address, ""); err != nil {
		return nil, err
	}
	for _, step := range inst.Steps {
		if err := t.step(step); err != nil {
			t.out.Fault = fmt.Sprintf("line %d: %s", step.Line, t.names.text(err.Error()))
			break
		}
	}
	t.cleanUp()
	return t.out, nil
}

// open makes a new connection with the given name the current one. from is the local IP address, or empty for any.
func (t *scenarioRun) open(name, address, from string) error {
	c, err := wire.DialFrom(from, address)
	if err != nil {
		return fmt.Errorf("%s cannot be reached at %s: %w", t.side.Name, address, err)
	}
	t.conns[name], t.cur = &channel{Conn: c}, name
	return nil
}

func (t *scenarioRun) close() {
	for _, c := range t.conns {
		c.Close()
	}
}

func (t *scenarioRun) step(s *scenario.Step) error {
	switch s.Kind {
	case scenario.On:
		if t.conns[s.Name] != nil {
			t.cur = s.Name
			return nil
		}
		switch s.Args {
		case "controller":
			return t.open(s.Name, t.side.Controller, "")
		case "stranger":
			if err := t.side.restrictHost(); err != nil {
				return err
			}
			return t.open(s.Name, t.side.Address, restrictedHost)
		}
		return t.open(s.Name, t.side.Address, "")
	case scenario.Allow:
		return t.allowRestricted(s)
	case scenario.Node, scenario.At:
		return t.nodeStep(s)
	case scenario.Drop:
		t.conns[t.cur].Close()
		delete(t.conns, t.cur)
		return nil
	case scenario.Client:
		name, err := scenario.Substitute(s.Name, t.vars)
		if err != nil {
			return err
		}
		t.client = name
		if name == "null" {
			t.client = nil
		}
		return nil
	case scenario.Topic:
		return t.createTopic(s)
	case scenario.Group:
		return t.useGroup(s)
	case scenario.Produce:
		return t.produce(s)
	}
	c := t.conns[t.cur]
	if c == nil {
		return fmt.Errorf("the connection %s was dropped", t.cur)
	}
	switch s.Kind {
	case scenario.Receive:
		return t.receive(s, c)
	case scenario.Raw:
		return t.raw(s, c)
	}
	if t.names.cluster && readsCommitted(s.Name) {
		time.Sleep(commitTime)
	}
	return t.ask(s, c)
}

// readsCommitted reports whether Apache Kafka responds to an API from committed state, which lacks writes that the
// followers have not replicated yet. For group APIs, Dohle instead waits until the followers have caught up.
func readsCommitted(api string) bool {
	return api == "DescribeGroups" || api == "ListGroups" || strings.HasSuffix(api, "GroupDescribe") || api == "ListOffsets"
}

func (t *scenarioRun) raw(s *scenario.Step, c *channel) error {
	text, err := scenario.Substitute(s.Args, t.vars)
	if err != nil {
		return err
	}
	b, err := wire.ParseBytes("hex:" + text)
	if err != nil {
		return err
	}
	reply := &Reply{Step: s, Request: text}
	t.out.Steps = append(t.out.Steps, reply)
	if err := c.Send(b); err != nil {
		reply.Effect = wire.Closed
		return nil
	}
	if s.Send {
		reply.Effect = "sent"
		return nil
	}
	frame, effect, err := c.Receive(quietTime)
	if err != nil {
		return err
	}
	if reply.Effect = effect; effect == wire.Responded {
		reply.Response = map[string]any{"bytes": int64(len(frame))}
	}
	return nil
}

// request prepares the request of a step.
func (t *scenarioRun) request(s *scenario.Step) (*wire.Message, int16, map[string]any, []byte, error) {
	m, err := wire.Request(s.Name)
	if err != nil {
		return nil, 0, nil, nil, err
	}
	inst := *t.inst
	inst.Vars = t.vars
	version, err := inst.VersionOf(s)
	if err != nil {
		return nil, 0, nil, nil, err
	}
	text, err := scenario.Substitute(s.Body, t.vars)
	if err != nil {
		return nil, 0, nil, nil, err
	}
	values, err := wire.ParseJSON([]byte(text))
	if err != nil {
		return nil, 0, nil, nil, fmt.Errorf("%w in %.300s", err, text)
	}
	fields, ok := values.(map[string]any)
	if !ok {
		return nil, 0, nil, nil, fmt.Errorf("a request is an object")
	}
	body, err := wire.Encode(m, version, fields)
	return m, version, fields, body, err
}

func (t *scenarioRun) ask(s *scenario.Step, c *channel) error {
	m, version, fields, body, err := t.request(s)
	if err != nil {
		return err
	}
	reply := &Reply{Step: s, API: m.Name, Version: version, Request: wire.JSON(fields)}
	t.out.Steps = append(t.out.Steps, reply)
	if c.dead != "" {
		reply.Effect = c.dead
		return nil
	}
	deadline := time.Now().Add(untilTime)
	for {
		how := make([]scenario.Mangle, len(s.Frame))
		for i, w := range s.Frame {
			if how[i].What = w.What; err == nil {
				how[i].Value, err = scenario.Substitute(w.Value, t.vars)
			}
		}
		if err != nil {
			return err
		}
		frame, responseVersion, err := mangle(c, m, version, t.client, body, how)
		if err != nil {
			return err
		}
		w := &waiting{m: wire.Response(m.Name), version: responseVersion, correlation: c.Correlation(), reply: reply}
		if err := c.Send(frame); err != nil {
			c.dead, reply.Effect = wire.Closed, wire.Closed
			return nil
		}
		if s.Send {
			c.pending = append(c.pending, w)
			reply.Effect = "sent"
			return nil
		}
		if err := t.await(s, c, w); err != nil {
			return err
		}
		if s.Until == nil || reply.Effect != wire.Responded {
			break
		}
		got, err := scenario.Get(reply.Response, s.Until.Path)
		want, err2 := scenario.Substitute(s.Until.Value, t.vars)
		if err2 != nil {
			return err2
		}
		if err == nil && (fmt.Sprint(got) == want || strings.Contains(want, "*") && matches(want, fmt.Sprint(got))) {
			break
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s did not become %s within %s", s.Until.Path, want, untilTime)
		}
		time.Sleep(5 * time.Millisecond) // only limits the polling rate
	}
	return t.finish(s, reply)
}

func (t *scenarioRun) receive(s *scenario.Step, c *channel) error {
	if len(c.pending) == 0 {
		return fmt.Errorf("no request is waiting for a response")
	}
	w := c.pending[0]
	c.pending = c.pending[1:]
	w.reply = &Reply{Step: s, API: w.reply.API, Version: w.reply.Version}
	t.out.Steps = append(t.out.Steps, w.reply)
	if c.dead != "" {
		w.reply.Effect = c.dead
		return nil
	}
	if err := t.await(s, c, w); err != nil {
		return err
	}
	return t.finish(s, w.reply)
}

// await reads one frame as the response that w waits for.
func (t *scenarioRun) await(s *scenario.Step, c *channel, w *waiting) error {
	within := responseTimeout
	if s.Quiet {
		within = quietTime
	}
	frame, effect, err := c.Receive(within)
	if err != nil {
		return err
	}
	w.reply.Effect, w.reply.Response = effect, nil
	if effect != wire.Responded {
		if effect == wire.Closed || !s.Quiet {
			c.dead = effect
		}
		return nil
	}
	response, err := wire.DecodeResponse(w.m, w.version, w.correlation, frame)
	if err != nil {
		w.reply.Effect = "unreadable: " + err.Error()
		c.dead = w.reply.Effect
		return nil
	}
	w.reply.Response = response
	return t.filter(s, w.reply)
}

// filter removes what the step does not need from a response, before `until` is checked: other scenarios run at the
// same time.
func (t *scenarioRun) filter(s *scenario.Step, reply *Reply) error {
	for _, f := range s.Filters {
		prefix, err := scenario.Substitute(f.Prefix, t.vars)
		if err != nil {
			return err
		}
		keep(reply.Response, f.Path, f.Field, prefix)
	}
	return nil
}

// finish stores the captured values of a response in variables, applies the step's masks and sorts, and replaces
// cluster-specific values by placeholders.
func (t *scenarioRun) finish(s *scenario.Step, reply *Reply) error {
	if reply.Effect != wire.Responded {
		for _, c := range s.Captures {
			return fmt.Errorf("%s: no response to take $%s from", reply.Effect, c.Name)
		}
		return nil
	}
	for _, c := range s.Captures {
		v, err := scenario.Get(reply.Response, c.Path)
		if err != nil {
			return fmt.Errorf("%w to take $%s from: %.300s", err, c.Name, wire.JSON(reply.Response))
		}
		t.vars[c.Name] = fmt.Sprint(v)
		if strings.HasSuffix(c.Path, "Id") {
			t.names.know(fmt.Sprint(v), "$"+c.Name)
		}
	}
	for _, path := range s.Masks {
		scenario.Visit(reply.Response, path, func(holder map[string]any, name string, _ int) {
			if holder[name] != nil {
				holder[name] = "<any>"
			}
		})
	}
	reply.Response = t.names.value("", reply.Response)
	for _, path := range s.Sorts {
		scenario.Visit(reply.Response, path, func(holder map[string]any, name string, _ int) { order(holder[name]) })
	}
	return nil
}

func keep(v any, path, field, prefix string) {
	scenario.Visit(v, path, func(holder map[string]any, name string, _ int) {
		list, ok := holder[name].([]any)
		if !ok {
			return
		}
		kept := []any{}
		for _, item := range list {
			if m, ok := item.(map[string]any); ok && strings.HasPrefix(fmt.Sprint(m[field]), prefix) {
				kept = append(kept, item)
			}
		}
		holder[name] = kept
	})
}
