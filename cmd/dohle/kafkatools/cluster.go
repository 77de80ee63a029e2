package kafkatools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/protocol"
)

// kafkaReady is `cub kafka-ready` of Confluent's images: it waits for a number of brokers.
func kafkaReady(c *call) error {
	if len(c.words) != 3 || c.words[0] != "kafka-ready" {
		return usagef("only kafka-ready is supported")
	}
	want, err1 := strconv.Atoi(c.words[1])
	seconds, err2 := strconv.ParseInt(c.words[2], 10, 21)
	if err := errors.Join(err1, err2); err != nil {
		return usageError{err}
	}
	timeout := time.Duration(seconds) * time.Second
	ctx, cancel := context.WithTimeout(c.Ctx, timeout)
	defer cancel()
	c.Ctx = ctx
	properties, err := c.properties("c", "config")
	if err != nil {
		return err
	}
	properties.Given["default.api.timeout.ms"] = fmt.Sprint(timeout.Milliseconds())
	if err := c.connect(properties); err != nil {
		return err
	}
	return c.retry(timeout, func(ctx context.Context) error {
		brokers, err := kadm.NewClient(c.client).ListBrokers(ctx)
		if err == nil && len(brokers) < want {
			err = fmt.Errorf("%d of %d brokers are active", len(brokers), want)
		}
		return err
	})
}

func cluster(c *call) error {
	switch strings.Join(c.words, " ") {
	case "api-versions":
		return apiVersions(c)
	case "cluster-id":
		if err := c.connectAdmin("c", "config"); err != nil {
			return err
		}
		m, err := kadm.NewClient(c.client).BrokerMetadata(c.Ctx)
		if err == nil {
			c.printf("Cluster ID: %s\n", m.Cluster)
		}
		return err
	}
	return usagef("only cluster-id and api-versions are supported")
}

// apiVersions prints the API versions of each broker. As in Kafka, the command does not fail if a broker is unreachable at its
// advertised address.
func apiVersions(c *call) error {
	if err := c.connectAdmin("c", "config"); err != nil {
		return err
	}
	brokers, err := kadm.NewClient(c.client).ListBrokers(c.Ctx)
	for _, b := range brokers {
		rack := "null"
		if b.Rack != nil {
			rack = *b.Rack
		}
		c.printf("%s:%d (id: %d rack: %s isFenced: false) -> ", b.Host, b.Port, b.NodeID, rack)
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = "dohle", "unknown"
		resp, err := req.RequestWith(c.Ctx, c.client.Broker(int(b.NodeID)))
		if err != nil {
			c.printf("ERROR: %v\n", err)
			continue
		}
		var lines []string
		for _, k := range resp.ApiKeys {
			versions := fmt.Sprint(k.MaxVersion)
			if k.MinVersion != k.MaxVersion {
				versions = fmt.Sprintf("%d to %d", k.MinVersion, k.MaxVersion)
			}
			lines = append(lines, fmt.Sprintf("\t%s(%d): %s [usable: %d]", protocol.NameOf(k.ApiKey), k.ApiKey, versions, k.MaxVersion))
		}
		fmt.Fprintf(c.Out, "(\n%s\n)\n", strings.Join(lines, ",\n"))
	}
	return err
}

func metadataQuorum(c *call) error {
	if !slices.Equal(c.words, []string{"describe"}) || !c.has("status") {
		return usagef("only describe --status is supported")
	}
	if err := c.connectAdmin(); err != nil {
		return err
	}
	var clusterID string
	var resp *kmsg.DescribeQuorumResponse
	var failure error
	next, seeds := 0, c.client.SeedBrokers()
	for ; resp == nil && next < len(seeds); next++ { // with --bootstrap-controller, only the leader succeeds
		clusterID, resp, failure = describeQuorum(c, seeds[next])
	}
	if resp == nil {
		return failure
	}
	p := resp.Topics[0].Partitions[0]
	type replica = kmsg.DescribeQuorumResponseTopicPartitionReplicaState
	byEnd := func(a, b replica) int { return cmp.Compare(a.LogEndOffset, b.LogEndOffset) }
	leader, last := slices.MaxFunc(p.CurrentVoters, byEnd), slices.MinFunc(p.CurrentVoters, byEnd)
	lagTime := int64(-1)
	if leader.LastCaughtUpTimestamp >= 0 && last.LastCaughtUpTimestamp >= 0 {
		lagTime = max(0, leader.LastCaughtUpTimestamp-last.LastCaughtUpTimestamp)
	}
	show := func(replicas []replica) string {
		var list []string
		for _, r := range replicas {
			text := fmt.Sprintf(`{"id": %d`, r.ReplicaID)
			if id := protocol.UUID(r.ReplicaDirectoryID); !id.IsZero() {
				text += fmt.Sprintf(`, "directoryId": "%s"`, id)
			}
			var endpoints []string
			for _, n := range resp.Nodes {
				for _, l := range n.Listeners {
					if n.NodeID == r.ReplicaID {
						endpoints = append(endpoints, fmt.Sprintf(`"%s://%s:%d"`, l.Name, l.Host, l.Port))
					}
				}
			}
			if len(endpoints) > 0 {
				text += `, "endpoints": [` + strings.Join(endpoints, ", ") + "]"
			}
			list = append(list, text+"}")
		}
		return "[" + strings.Join(list, ", ") + "]"
	}
	line := func(name string, value any) { c.printf("%-24s%v\n", name+":", value) }
	line("ClusterId", clusterID)
	line("LeaderId", p.LeaderID)
	line("LeaderEpoch", p.LeaderEpoch)
	line("HighWatermark", p.HighWatermark)
	line("MaxFollowerLag", leader.LogEndOffset-last.LogEndOffset)
	line("MaxFollowerLagTimeMs", lagTime)
	line("CurrentVoters", show(p.CurrentVoters))
	line("CurrentObservers", show(p.Observers))
	return nil
}

// describeQuorum returns the cluster id and a response with one partition that has voters, or an error.
func describeQuorum(c *call, node kmsg.Requestor) (string, *kmsg.DescribeQuorumResponse, error) {
	describe := kmsg.NewPtrDescribeClusterRequest()
	if c.has("bootstrap-controller") {
		describe.EndpointType = 2
	}
	described, err := describe.RequestWith(c.Ctx, node)
	if err != nil {
		return "", nil, err
	}
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}
	resp, err := req.RequestWith(c.Ctx, node)
	if err != nil {
		return "", nil, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 || len(resp.Topics[0].Partitions[0].CurrentVoters) == 0 {
		return "", nil, cmp.Or(rejected(resp.ErrorCode, resp.ErrorMessage), errors.New("the node is not the leader of the quorum"))
	}
	return described.ClusterID, resp, nil
}

// wholeName compiles a pattern for topics, in which a comma separates alternatives.
func wholeName(pattern string) (*regexp.Regexp, error) {
	pattern = strings.NewReplacer(",", "|", " ", "").Replace(strings.Trim(pattern, `"' `))
	return regexp.Compile("^(?:" + cmp.Or(pattern, ".*") + ")$")
}
