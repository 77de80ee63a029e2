package security

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// kafka-acls prints the same for both brokers, and single requests get the same responses.
func TestAccessControlEntriesAreKafkas(t *testing.T) {
	dir, ports := t.TempDir(), harness.FreePorts(t, 4)
	kafkaDir, dohleDir := filepath.Join(dir, "kafka"), filepath.Join(dir, "dohle")
	harness.Must(t, os.MkdirAll(kafkaDir, 0o700))
	harness.Must(t, os.MkdirAll(dohleDir, 0o700))
	guarded := harness.Props{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
	pair := harness.ToolPair{Dir: dir, Controllers: [2]int{ports[1], ports[3]},
		Kafka: harness.StartKafka(t, kafkaDir, harness.SingleNode(t, filepath.Join(kafkaDir, "data"), ports[0], ports[1]).With(guarded), "-t", harness.ClusterID, "--standalone"),
		Dohle: harness.StartDohle(t, dohleDir, harness.SingleNode(t, filepath.Join(dohleDir, "data"), ports[2], ports[3]).With(guarded), "-t", harness.ClusterID, "--standalone")}

	t.Run("requests", func(t *testing.T) {
		sides := [2]harness.Client{harness.NewClient(t, pair.Kafka, 1), harness.NewClient(t, pair.Dohle, 1)}
		for _, req := range aclRequests() {
			var responses [2]string
			harness.Eventually(t, harness.Timeout, "the same response", func() bool { // Apache Kafka confirms a change before its own broker shows it
				for i, r := range sides {
					responses[i] = sortedJSON(t, harness.Call[kmsg.Response](r, req))
				}
				_, reads := req.(*kmsg.DescribeACLsRequest)
				return !reads || responses[0] == responses[1]
			})
			if responses[0] != responses[1] {
				asked, _ := json.Marshal(req)
				t.Errorf("asked %s\nApache Kafka: %s\nDohle:        %s", asked, responses[0], responses[1])
			}
		}
	})

	const tool, b = "AclCommand", "--bootstrap-server {B} "
	for _, a := range []harness.ToolCall{
		{Args: b + "--list"},
		{Args: b + "--add --allow-principal User:alice --operation Read --topic t", AnyOrder: true},
		{Args: b + "--list --topic t", AnyOrder: true}, // waits until both brokers show the entry, which the next call must find
		{Args: b + "--add --allow-principal User:alice --operation Read --topic t", AnyOrder: true},
		{Args: b + "--add --allow-principal User:writer --producer --topic t --transactional-id tx --idempotent", AnyOrder: true},
		{Args: b + "--add --allow-principal User:reader --consumer --topic t --group g", AnyOrder: true},
		{Args: b + "--add --allow-principal User:CN=a,O=b --operation All --topic team- --resource-pattern-type prefixed", AnyOrder: true},
		{Args: b + "--add --deny-principal User:* --deny-host 192.0.2.1 --operation Write --topic *", AnyOrder: true},
		{Args: b + "--add --allow-principal User:net --allow-host 10.0.0.0/8 --operation Describe --group *", AnyOrder: true},
		{Args: b + "--add --allow-principal User:net --allow-host 10.0.0.0/99 --operation Describe --group *", Fail: true},
		{Args: b + "--add --allow-principal User:ops --operation Alter --operation ClusterAction --cluster", AnyOrder: true},
		{Args: b + "--add --allow-principal User:ops --operation CreateTokens --user-principal User:alice", AnyOrder: true},
		{Args: b + "--add --allow-principal User:ops --operation Describe --delegation-token x", AnyOrder: true},
		{Args: b + "--add --allow-principal nocolon --operation Read --topic t", Fail: true},
		{Args: "--bootstrap-controller {C} --add --allow-principal User:direct --operation Read --topic c", AnyOrder: true},
		{Args: "--bootstrap-controller {C} --list --topic c", AnyOrder: true},
		{Args: b + "--list", AnyOrder: true},
		{Args: b + "--list --topic t", AnyOrder: true},
		{Args: b + "--list --topic team-1 --resource-pattern-type match", AnyOrder: true},
		{Args: b + "--list --topic team-1 --resource-pattern-type any", AnyOrder: true},
		{Args: b + "--list --principal User:reader --principal User:writer", AnyOrder: true},
		{Args: b + "--remove --allow-principal User:alice --operation Read --topic t --force", AnyOrder: true},
		{Args: b + "--remove --allow-principal User:reader --consumer --topic t --group g --force", AnyOrder: true},
		{Args: b + "--remove --topic team- --resource-pattern-type prefixed --force", AnyOrder: true},
		{Args: b + "--remove --topic none --force", AnyOrder: true},
		{Args: b + "--list", AnyOrder: true},
		{Args: b + "--remove --cluster --force", AnyOrder: true},
		{Args: b + "--list --cluster", AnyOrder: true},
	} {
		a.Tool = tool
		pair.Compare(t, a)
	}
}

// aclRequests are valid and invalid ones, in the order in which they are sent.
func aclRequests() (list []kmsg.Request) {
	create := func(edits ...func(*kmsg.CreateACLsRequestCreation)) {
		req := kmsg.NewPtrCreateACLsRequest()
		for _, edit := range edits {
			c := kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "t", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
				Principal: "User:a", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow}
			edit(&c)
			req.Creations = append(req.Creations, c)
		}
		list = append(list, req)
	}
	type creation = kmsg.CreateACLsRequestCreation
	create()
	create(func(c *creation) {}, func(c *creation) {}, func(c *creation) { c.ResourceName = "u" }, func(c *creation) { c.Host = "2001:db8::/32" })
	for _, edit := range []func(*creation){
		func(c *creation) { c.ResourceType = kmsg.ACLResourceTypeCluster },
		func(c *creation) { c.ResourceName = "" },
		func(c *creation) { c.ResourceType = 99 },
		func(c *creation) { c.ResourceType = 1 },
		func(c *creation) { c.ResourcePatternType = 1 },
		func(c *creation) { c.ResourcePatternType = 2 },
		func(c *creation) { c.ResourcePatternType = -5 },
		func(c *creation) { c.Operation = 1 },
		func(c *creation) { c.Operation = 15 },
		func(c *creation) { c.Operation = 16 },
		func(c *creation) { c.PermissionType = 1 },
		func(c *creation) { c.PermissionType = 9 },
		func(c *creation) { c.Principal = "a" },
		func(c *creation) { c.Principal = "" },
		func(c *creation) { c.Host = "" },
		func(c *creation) { c.Host = "10.0.0.0/33" },
		func(c *creation) { c.Host = "::1/x" },
		func(c *creation) { c.Host = "anything else" },
	} {
		create(edit, func(c *creation) { c.ResourceName = "beside" })
	}
	describe := func(edit func(*kmsg.DescribeACLsRequest)) {
		req := kmsg.NewPtrDescribeACLsRequest()
		req.ResourceType, req.ResourcePatternType, req.Operation, req.PermissionType = 1, 1, 1, 1
		edit(req)
		list = append(list, req)
	}
	name := "t"
	describe(func(*kmsg.DescribeACLsRequest) {})
	describe(func(r *kmsg.DescribeACLsRequest) { r.ResourceName = &name })
	describe(func(r *kmsg.DescribeACLsRequest) { r.Operation = 99 })
	remove := func(edits ...func(*kmsg.DeleteACLsRequestFilter)) {
		req := kmsg.NewPtrDeleteACLsRequest()
		for _, edit := range edits {
			f := kmsg.DeleteACLsRequestFilter{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}
			edit(&f)
			req.Filters = append(req.Filters, f)
		}
		list = append(list, req)
	}
	type filter = kmsg.DeleteACLsRequestFilter
	remove()
	remove(func(f *filter) { f.ResourceName = &name }, func(f *filter) { f.ResourceName = &name }, func(f *filter) { f.ResourceType = 99 }, func(f *filter) { f.PermissionType = 99 })
	remove(func(f *filter) {})
	describe(func(*kmsg.DescribeACLsRequest) {})
	return list
}

func sortedJSON(t *testing.T, resp kmsg.Response) string {
	t.Helper()
	text, err := json.Marshal(resp)
	harness.Must(t, err)
	var value any
	harness.Must(t, json.Unmarshal(text, &value))
	harness.SortLists(value)
	text, err = json.Marshal(value)
	harness.Must(t, err)
	return string(text)
}
