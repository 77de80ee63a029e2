package security

import (
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha512"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// When another broker opens the log directory, users, access control entries, quotas and delegation tokens are obeyed as before, and what
// it changes is obeyed by the next one.
func TestACLsContinueOnTheOtherBroker(t *testing.T) {
	harness.Long(t)
	for name, hands := range map[string][]harness.Starter{
		"kafka dohle kafka": {harness.StartKafka, harness.StartDohle, harness.StartKafka}, "dohle kafka dohle": {harness.StartDohle, harness.StartKafka, harness.StartDohle},
	} {
		t.Run(name, func(t *testing.T) {
			a, dir, ports := harness.NewAuthority(t), t.TempDir(), harness.FreePorts(t, 3)
			p := harness.SingleNode(t, filepath.Join(dir, "data"), ports[0], ports[1]).With(securedProps(a, ports)).With(harness.Props{"delegation.token.secret.key": "shared by all brokers",
				"quota.window.num": "2"}) // a second decides about a quota, not ten
			r := acls{t: t, a: a, passwords: map[string]string{}, tokens: map[string]string{}}
			format := []string{"-t", harness.ClusterID, "--standalone", "--add-scram", "SCRAM-SHA-512=[name=broker,password=b-secret]"}
			for hand, start := range hands {
				n := start(t, dir, p, format...)
				format = nil
				r.bootstrap = n.Bootstrap
				r.admin = r.client("broker", "b-secret", false)
				if hand == 0 {
					r.create()
				} else {
					harness.Eventually(t, harness.Timeout, "the broker describes all of it as the one before", func() bool { return slices.Equal(r.describe(), r.described) })
					r.hold()
				}
				r.change(hand)
				r.hold()
				r.described = r.describe()
				r.admin.Close()
				n.Stop(harness.ShutdownTimeout)
			}
		})
	}
}

const quota = 20_000 // bytes/s of alice; each of her records is larger

// acls holds what has been configured so far on the brokers of one log directory.
type acls struct {
	t         *testing.T
	a         *harness.Authority
	bootstrap string
	admin     *kgo.Client
	passwords map[string]string // of users
	tokens    map[string]string // the HMAC of each delegation token, by its id
	described []string          // what the last broker returned for all of them
}

func (r *acls) client(user, password string, token bool) *kgo.Client {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(0, 12) // the last Produce that names topics
	c, err := kgo.NewClient(harness.SeedBrokers(r.bootstrap), kgo.MaxVersions(versions), kgo.DialTLSConfig(r.a.TLSConfig("")), kgo.SASL(scram.Auth{User: user, Pass: password, IsToken: token}.AsSha512Mechanism()),
		kgo.RetryTimeout(harness.Timeout))
	harness.Must(r.t, err)
	return c
}

func (r *acls) create() {
	topic := kmsg.NewPtrCreateTopicsRequest()
	for _, name := range []string{"open", "closed"} {
		topic.Topics = append(topic.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 1})
	}
	r.ask(r.admin, topic)
	r.allow("User:alice", "open", kmsg.ACLPermissionTypeAllow)
	r.allow("User:*", "closed", kmsg.ACLPermissionTypeAllow)
	r.allow("User:alice", "closed", kmsg.ACLPermissionTypeDeny)
}

// change gives alice another password, another quota and one more token, and adds a user who may write.
func (r *acls) change(hand int) {
	r.user("alice", fmt.Sprintf("a-secret-%d", hand))
	r.user(fmt.Sprintf("user-%d", hand), "u-secret")
	r.allow(fmt.Sprintf("User:user-%d", hand), "open", kmsg.ACLPermissionTypeAllow)
	user := "alice"
	r.ask(r.admin, &kmsg.AlterClientQuotasRequest{Version: 1, Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &user}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: float64(quota + hand)}},
	}}})
	alice := r.client("alice", r.passwords["alice"], false)
	defer alice.Close()
	token := r.ask(alice, &kmsg.CreateDelegationTokenRequest{MaxLifetimeMillis: -1}).(*kmsg.CreateDelegationTokenResponse)
	harness.Must(r.t, kerr.ErrorForCode(token.ErrorCode))
	r.tokens[token.TokenID] = base64.StdEncoding.EncodeToString(token.HMAC)
}

// hold checks each password, token, right and quota with a client that needs it.
func (r *acls) hold() {
	r.t.Helper()
	for user, password := range r.passwords {
		r.writes(r.client(user, password, false), user)
	}
	for id, hmac := range r.tokens {
		r.writes(r.client(id, hmac, true), "alice")
	}
	c := r.client("alice", "a-secret", false)
	defer c.Close()
	if _, err := kmsg.NewPtrMetadataRequest().RequestWith(r.t.Context(), c); err == nil {
		r.t.Error("alice authenticates with a password that she never had")
	}
}

// writes checks that a client may write into one topic, not into the other if it is alice's, and that her quota delays her.
func (r *acls) writes(c *kgo.Client, user string) {
	r.t.Helper()
	defer c.Close()
	var delayed bool
	harness.Eventually(r.t, harness.Timeout, user+" may write", func() bool { // the first requests after a start may come before the entries are loaded
		resp := r.produce(c, "open")
		delayed = resp.ThrottleMillis > 0
		return resp.Topics[0].Partitions[0].ErrorCode == 0 && delayed == (user == "alice")
	})
	want := int16(0)
	if user == "alice" {
		want = kerr.TopicAuthorizationFailed.Code
	}
	if code := r.produce(c, "closed").Topics[0].Partitions[0].ErrorCode; code != want {
		r.t.Errorf("%s writes into the closed topic: error %d, want %d", user, code, want)
	}
}

func (r *acls) produce(c *kgo.Client, topic string) *kmsg.ProduceResponse {
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, 10_000
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: harness.BatchOf(-1, -1, -1, string(make([]byte, quota*5/4)))}}}}
	return r.ask(c.Broker(1), req).(*kmsg.ProduceResponse)
}

func (r *acls) user(name, password string) {
	salt, iterations := make([]byte, 16), 4096
	rand.Read(salt)
	salted, err := pbkdf2.Key(sha512.New, password, salt, iterations, sha512.Size)
	harness.Must(r.t, err)
	resp := r.ask(r.admin, &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{
		Name: name, Mechanism: 2, Iterations: int32(iterations), Salt: salt, SaltedPassword: salted,
	}}}).(*kmsg.AlterUserSCRAMCredentialsResponse)
	harness.Must(r.t, kerr.ErrorForCode(resp.Results[0].ErrorCode))
	r.passwords[name] = password
}

func (r *acls) allow(principal, topic string, permission kmsg.ACLPermissionType) {
	resp := r.ask(r.admin, &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: topic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: principal, Host: "*", Operation: kmsg.ACLOperationWrite, PermissionType: permission,
	}}}).(*kmsg.CreateACLsResponse)
	harness.Must(r.t, kerr.ErrorForCode(resp.Results[0].ErrorCode))
}

func (r *acls) describe() (all []string) {
	for _, req := range []kmsg.Request{
		&kmsg.DescribeACLsRequest{Version: 3, ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1},
		&kmsg.DescribeUserSCRAMCredentialsRequest{}, &kmsg.DescribeClientQuotasRequest{Version: 1}, &kmsg.DescribeDelegationTokenRequest{Version: 3},
	} {
		all = append(all, sortedJSON(r.t, r.ask(r.admin, req)))
	}
	return all
}

func (r *acls) ask(to kmsg.Requestor, req kmsg.Request) kmsg.Response {
	r.t.Helper()
	resp, err := to.Request(r.t.Context(), req)
	if err != nil {
		asked, _ := json.Marshal(req)
		r.t.Fatalf("%.300s: %v", asked, err)
	}
	return resp
}
