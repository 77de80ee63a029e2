package broker_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/api"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/memnet"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
)

// plausibleNumbers are values of fields that let a request pass the first checks.
var plausibleNumbers = map[string]int64{"Acks": 1, "SessionTimeoutMillis": 6000, "RebalanceTimeoutMillis": 100, "TimeoutMillis": 1000,
	"TransactionTimeoutMillis": 1000, "NumPartitions": 1, "ReplicationFactor": 1, "ResourcePatternType": 3, "Operation": 3, "PermissionType": 3}

// fill gives each list in v one element and each string a valid name. It returns the strings, by path.
func fill(v reflect.Value, path string, resourceType int64) (texts map[string]reflect.Value) {
	texts = map[string]reflect.Value{}
	var walk func(v reflect.Value, path, name string)
	walk = func(v reflect.Value, path, name string) {
		switch number, ok := plausibleNumbers[name]; {
		case v.Kind() == reflect.String:
			if texts[path] = v; name != "MemberID" {
				v.SetString("plain")
			}
		case v.Kind() == reflect.Pointer:
			v.Set(reflect.New(v.Type().Elem()))
			walk(v.Elem(), path, name)
		case v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8:
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
			walk(v.Index(0), path, name)
		case v.Kind() == reflect.Struct && name != "UnknownTags":
			if d, ok := v.Addr().Interface().(interface{ Default() }); ok {
				d.Default()
			}
			for i := range v.NumField() {
				field := v.Type().Field(i).Name
				walk(v.Field(i), path+"."+field, field)
			}
		case name == "ResourceType":
			v.SetInt(resourceType)
		case ok && v.CanInt():
			v.SetInt(number)
		}
	}
	walk(v, path, "")
	return texts
}

// exchange sends a request on a new connection and decodes the response.
func (n *node) exchange(network memnet.Net, clientID string, req kmsg.Request) (kmsg.Response, error) {
	nc, err := network.Dial(n.t.Context(), "tcp", n.b.Ready().Bootstrap)
	require.NoError(n.t, err)
	defer nc.Close()
	_, err = nc.Write(protocol.AppendRequest(nil, clientID, 1, req))
	require.NoError(n.t, err)
	var size [4]byte
	if _, err := io.ReadFull(nc, size[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(nc, frame); err != nil {
		return nil, err
	}
	_, resp, err := protocol.DecodeResponse(req, frame)
	return resp, err
}

// startCoordinators makes the node create and load the topics of groups and transactions. Call it in a bubble.
func (n *node) startCoordinators() {
	for _, kind := range []int8{0, 1} {
		_, err := n.ask(&kmsg.FindCoordinatorRequest{CoordinatorType: kind, CoordinatorKeys: []string{"plain"}})
		require.NoError(n.t, err)
	}
	require.NoError(n.t, clock.Sleep(n.t.Context(), clock.Machine, time.Second))
}

// Error messages and generated ids repeat a client's strings, and may then be longer than the protocol allows.
func TestLongestStringInEveryFieldGetsAResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, longest := memnet.New(), strings.Repeat("x", protocol.MaxStringBytes)
		n, err := start(t, network, vfs.NewMem(), nil)
		require.NoError(t, err)
		_, err = n.createTopic("plain", 1)
		require.NoError(t, err)
		n.startCoordinators()
		for _, a := range api.Table {
			resourceTypes := []int64{2}
			if strings.HasSuffix(a.Name, "Configs") {
				resourceTypes = []int64{2, 4, 8, 16, 32}
			}
			for version := a.Min; version <= a.Max && a.On()&api.OnBroker != 0; version++ {
				for _, resourceType := range resourceTypes {
					req := kmsg.RequestForKey(a.Key)
					texts := fill(reflect.ValueOf(req).Elem(), a.Name, resourceType)
					req.SetVersion(version)
					send := func(clientID, what string) {
						_, err := n.exchange(network, clientID, req)
						assert.NoError(t, err, "%s in v%d, resource type %d", what, version, resourceType)
					}
					for path, text := range texts {
						was := text.String()
						text.SetString(longest)
						send("test", path)
						text.SetString(was)
					}
					if len(texts) > 0 {
						send(longest, "client id of "+a.Name)
					}
				}
			}
		}
		require.NoError(t, n.stop())
	})
}

func TestJoinGroupWithTheLongestClientIDSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		n, err := start(t, network, vfs.NewMem(), nil)
		require.NoError(t, err)
		n.startCoordinators()
		resp, err := n.exchange(network, strings.Repeat("x", protocol.MaxStringBytes), &kmsg.JoinGroupRequest{Version: 3, Group: "g",
			SessionTimeoutMillis: 6000, RebalanceTimeoutMillis: 100, ProtocolType: "t", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "p"}}})
		require.NoError(t, err)
		require.Zero(t, resp.(*kmsg.JoinGroupResponse).ErrorCode)
	})
}

func TestCostlyPatternInListTransactionsBlocksNobody(t *testing.T) {
	network := memnet.New()
	n, err := start(t, network, vfs.NewMem(), map[string]string{"transaction.state.log.num.partitions": "1"})
	require.NoError(t, err)
	initialize := func(id string) bool {
		_, _ = n.ask(&kmsg.FindCoordinatorRequest{CoordinatorType: 1, CoordinatorKeys: []string{id}})
		resp, err := n.ask(&kmsg.InitProducerIDRequest{TransactionalID: &id, TransactionTimeoutMillis: 1000, ProducerID: -1, ProducerEpoch: -1})
		require.NoError(t, err)
		return resp.(*kmsg.InitProducerIDResponse).ErrorCode == 0
	}
	for !initialize("short") { // until the coordinator has loaded
		require.NoError(t, clock.Sleep(t.Context(), clock.Machine, time.Millisecond))
	}
	resp, err := n.ask(&kmsg.ListTransactionsRequest{DurationFilterMillis: -1, TransactionalIDPattern: new("s.*t")})
	require.NoError(t, err)
	require.Len(t, resp.(*kmsg.ListTransactionsResponse).TransactionStates, 1)
	for i := range 50 {
		require.True(t, initialize(fmt.Sprint(i, strings.Repeat("a", 30_000))))
	}

	nc, err := network.Dial(t.Context(), "tcp", n.b.Ready().Bootstrap)
	require.NoError(t, err)
	defer nc.Close()
	_, err = nc.Write(protocol.AppendRequest(nil, "test", 1,
		&kmsg.ListTransactionsRequest{Version: 2, DurationFilterMillis: -1, TransactionalIDPattern: new(`(.*.?){1000}!`)})) // takes minutes
	require.NoError(t, err)
	for range 20 {
		require.True(t, initialize("short"))
	}
	require.NoError(t, n.stop())
}

// The error message repeats the name, and is therefore longer than a string may be.
func TestTheLongestPossibleTopicNameGetsAnError(t *testing.T) {
	n, err := start(t, memnet.New(), vfs.NewMem(), nil)
	require.NoError(t, err)
	_, err = n.createTopic(strings.Repeat("n", protocol.MaxStringBytes), 1)
	require.ErrorContains(t, err, kerr.InvalidTopicException.Message)
}
