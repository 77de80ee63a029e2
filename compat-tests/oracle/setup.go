package oracle

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/dohle-io/dohle/compat-tests/scenario"
	"github.com/dohle-io/dohle/compat-tests/wire"
)

// call sends a request that is not part of a scenario, for setting up and cleaning up.
func (s *Side) call(c *wire.Conn, api string, version int16, fields map[string]any) (map[string]any, error) {
	m, err := wire.Request(api)
	if err != nil {
		return nil, err
	}
	body, err := wire.Encode(m, version, fields)
	if err != nil {
		return nil, err
	}
	if err := c.Send(c.Frame(m, version, "compat-setup", body)); err != nil {
		return nil, err
	}
	frame, effect, err := c.Receive(responseTimeout)
	if err != nil {
		return nil, err
	}
	if effect != wire.Responded {
		return nil, fmt.Errorf("%s v%d of %s: %s", api, version, s.Name, effect)
	}
	return wire.DecodeResponse(wire.Response(api), version, c.Correlation(), frame)
}

// Probe returns an error unless a Kafka broker responds to ApiVersions at the side's address.
func (s *Side) Probe() error {
	where := s.Address
	if s.Name != s.Address {
		where = s.Name + " at " + s.Address
	}
	c, err := wire.Dial(s.Address)
	if err != nil {
		return fmt.Errorf("%s cannot be reached: %w", where, err)
	}
	defer c.Close()
	response, err := s.call(c, "ApiVersions", 0, nil)
	if err != nil {
		return fmt.Errorf("%s does not speak Kafka's protocol: %w", where, err)
	}
	if response["ErrorCode"] != int64(0) {
		return fmt.Errorf("%s responds to ApiVersions with error %v", where, response["ErrorCode"])
	}
	return nil
}

func (t *scenarioRun) createTopic(s *scenario.Step) error {
	partitions, err := strconv.Atoi(s.Args)
	if err != nil {
		return fmt.Errorf("%q is no number of partitions", s.Args)
	}
	text, err := scenario.Substitute(s.Body, t.vars)
	if err != nil {
		return err
	}
	configs := []any{}
	if text != "" {
		v, err := wire.ParseJSON([]byte(text))
		if err != nil {
			return err
		}
		for name, value := range v.(map[string]any) {
			configs = append(configs, map[string]any{"Name": name, "Value": value})
		}
	}
	name := s.Name + "-" + t.vars["uid"]
	id, err := t.side.makeTopic(t.conns[t.cur].Conn, name, partitions, configs)
	if err != nil {
		return err
	}
	t.vars[s.Name], t.vars[s.Name+".id"] = name, id
	t.names.know(id, "$"+s.Name+".id")
	return nil
}

// makeTopic creates a topic, after deleting an existing one of that name, and waits until it can be written and read.
func (s *Side) makeTopic(c *wire.Conn, name string, partitions int, configs []any) (string, error) {
	deadline := time.Now().Add(untilTime)
	for {
		response, err := s.call(c, "CreateTopics", 5, map[string]any{"TimeoutMs": 20000, "Topics": []any{s.placed(name, partitions, configs)}})
		if err != nil {
			return "", err
		}
		code, _ := scenario.Get(response, "Topics[0].ErrorCode")
		if code == int64(0) {
			break
		}
		if code != int64(36) || time.Now().After(deadline) {
			return "", fmt.Errorf("topic %s is not created: %s", name, wire.JSON(response))
		}
		if _, err := s.call(c, "DeleteTopics", 5, map[string]any{"TimeoutMs": 20000, "TopicNames": []any{name}}); err != nil {
			return "", err
		}
	}
	var id string
	for {
		response, err := s.call(c, "Metadata", 10, map[string]any{"AllowAutoTopicCreation": false, "Topics": []any{map[string]any{"Name": name}}})
		if err != nil {
			return "", err
		}
		topic, _ := scenario.Get(response, "Topics[0]")
		m, _ := topic.(map[string]any)
		list, _ := m["Partitions"].([]any)
		if m["ErrorCode"] == int64(0) && len(list) == partitions && s.readable(c, name, partitions) {
			id, _ = m["TopicId"].(string)
			return id, nil
		}
		if time.Now().After(deadline) {
			return "", fmt.Errorf("topic %s does not come up: %s", name, wire.JSON(response))
		}
		time.Sleep(3 * time.Millisecond)
	}
}

// placed returns the CreateTopics entry for a topic that has a replica on every node and is led by the first node.
func (s *Side) placed(name string, partitions int, configs []any) map[string]any {
	topic := map[string]any{"Name": name, "NumPartitions": partitions, "ReplicationFactor": 1, "Configs": configs}
	if len(s.Nodes) > 1 {
		var brokers, assignments []any
		for i := range s.Nodes {
			brokers = append(brokers, i+1)
		}
		for p := range partitions {
			assignments = append(assignments, map[string]any{"PartitionIndex": p, "BrokerIds": brokers})
		}
		topic["NumPartitions"], topic["ReplicationFactor"], topic["Assignments"] = -1, -1, assignments
	}
	return topic
}

// LeadByTheFirst makes the first node the coordinator of all groups, share partitions and transactions, and finds the active controller.
func (s *Side) LeadByTheFirst() error {
	c, err := wire.Dial(s.Address)
	if err != nil {
		return err
	}
	defer c.Close()
	compacted := map[string]any{"Name": "cleanup.policy", "Value": "compact"}
	for topic, partitions := range map[string]int{"__consumer_offsets": 5, "__transaction_state": 50, "__share_group_state": 50} {
		if _, err := s.makeTopic(c, topic, partitions, []any{compacted}); err != nil {
			return err
		}
	}
	if _, err := s.makeTopic(c, "__share_group_state", 50, []any{}); err != nil {
		return err
	}
	response, err := s.call(c, "DescribeQuorum", 0, map[string]any{"Topics": []any{
		map[string]any{"TopicName": "__cluster_metadata", "Partitions": []any{map[string]any{"PartitionIndex": 0}}}}})
	if err != nil {
		return err
	}
	leader, err := scenario.Get(response, "Topics[0].Partitions[0].LeaderId")
	if id, ok := leader.(int64); ok && id > 0 {
		s.Controller = s.Nodes[id-1].Controller
	}
	return err
}

func (s *Side) readable(c *wire.Conn, name string, partitions int) bool {
	asked := []any{}
	for p := range partitions {
		asked = append(asked, map[string]any{"PartitionIndex": p, "Timestamp": -1})
	}
	response, err := s.call(c, "ListOffsets", 4, map[string]any{"ReplicaId": -1, "Topics": []any{map[string]any{"Name": name, "Partitions": asked}}})
	if err != nil {
		return false
	}
	ok := true
	scenario.Visit(response, "Topics.Partitions.ErrorCode", func(holder map[string]any, field string, _ int) { ok = ok && holder[field] == int64(0) })
	return ok
}

func (t *scenarioRun) produce(s *scenario.Step) error {
	text, err := scenario.Substitute(s.Body, t.vars)
	if err != nil {
		return err
	}
	batch, err := wire.ParseJSON([]byte(text))
	if err != nil {
		return err
	}
	partition, err := scenario.Substitute(s.Args, t.vars)
	if err != nil {
		return err
	}
	response, err := t.side.call(t.conns[t.cur].Conn, "Produce", 9, map[string]any{"Acks": -1, "TimeoutMs": 20000, "TopicData": []any{
		map[string]any{"Name": t.vars[s.Name], "PartitionData": []any{map[string]any{"Index": partition, "Records": batch}}}}})
	if err != nil {
		return err
	}
	if code, _ := scenario.Get(response, "Responses[0].PartitionResponses[0].ErrorCode"); code != int64(0) {
		return fmt.Errorf("produce is rejected: %s", wire.JSON(response))
	}
	return nil
}

// cleanUp deletes every topic and group whose name contains the scenario's unique text.
func (t *scenarioRun) cleanUp() {
	c, err := wire.Dial(t.side.Address)
	if err != nil {
		return
	}
	defer c.Close()
	t.side.deleteGroups(c, t.vars["uid"])
	response, err := t.side.call(c, "Metadata", 4, map[string]any{"Topics": nil})
	if err != nil {
		return
	}
	gone := []any{}
	scenario.Visit(response, "Topics.Name", func(holder map[string]any, field string, _ int) {
		if name := fmt.Sprint(holder[field]); strings.Contains(name, t.vars["uid"]) {
			gone = append(gone, name)
		}
	})
	if len(gone) > 0 {
		t.side.call(c, "DeleteTopics", 5, map[string]any{"TimeoutMs": 20000, "TopicNames": gone})
	}
}
