package api

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/internal/panics"
	"github.com/dohle-io/dohle/protocol"
)

// Table lists all supported APIs, sorted by key. Tests check the order, that every file NN_name.go has an entry, and that the
// versions match Kafka's.
var Table = []API{
	produceRow, // 0
	fetchRow.onControllerListener(quorumRequest).needsOnController(kmsg.ACLOperationClusterAction), // 1
	listOffsets,                 // 2
	metadataRow,                 // 3
	offsetCommit,                // 8
	offsetFetch,                 // 9
	findCoordinator,             // 10
	joinGroup,                   // 11
	heartbeat,                   // 12
	leaveGroup,                  // 13
	syncGroup,                   // 14
	describeGroups,              // 15
	listGroups,                  // 16
	saslHandshake,               // 17
	apiVersions,                 // 18
	createTopics,                // 19
	deleteTopics,                // 20
	deleteRecords,               // 21
	initProducerID,              // 22
	offsetForLeaderEpoch,        // 23
	addPartitionsToTxn,          // 24
	addOffsetsToTxn,             // 25
	endTxn,                      // 26
	writeTxnMarkers,             // 27
	txnOffsetCommit,             // 28
	describeACLs,                // 29
	createACLs,                  // 30
	deleteACLs,                  // 31
	describeConfigs,             // 32
	alterConfigs,                // 33
	alterReplicaLogDirs,         // 34
	describeLogDirs,             // 35
	saslAuthenticate,            // 36
	createPartitions,            // 37
	createDelegationToken,       // 38
	renewDelegationToken,        // 39
	expireDelegationToken,       // 40
	describeDelegationToken,     // 41
	deleteGroups,                // 42
	electLeaders,                // 43
	incrementalAlterConfigs,     // 44
	alterPartitionReassignments, // 45
	listPartitionReassignments,  // 46
	offsetDelete,                // 47
	describeClientQuotas,        // 48
	alterClientQuotas,           // 49
	describeUserScram,           // 50
	alterUserScram,              // 51
	vote,                        // 52
	beginQuorumEpoch,            // 53
	endQuorumEpoch,              // 54
	describeQuorum,              // 55
	alterPartition,              // 56
	updateFeatures,              // 57
	envelope,                    // 58
	fetchSnapshot,               // 59
	describeCluster,             // 60
	describeProducers,           // 61
	brokerRegistration,          // 62
	brokerHeartbeat,             // 63
	unregisterBroker,            // 64
	describeTransactions,        // 65
	listTransactions,            // 66
	allocateProducerIDs,         // 67
	consumerGroupHeartbeat,      // 68
	consumerGroupDescribe,       // 69
	controllerRegistration,      // 70
	getTelemetrySubscriptions,   // 71
	pushTelemetry,               // 72
	assignReplicasToDirs,        // 73
	listConfigResources,         // 74
	describeTopicPartitions,     // 75
	shareGroupHeartbeat,         // 76
	shareGroupDescribe,          // 77
	shareFetch,                  // 78
	shareAcknowledge,            // 79
	addRaftVoter,                // 80
	removeRaftVoter,             // 81
	updateRaftVoter,             // 82
	initializeShareGroupState,   // 83
	readShareGroupState,         // 84
	writeShareGroupState,        // 85
	deleteShareGroupState,       // 86
	readShareGroupStateSummary,  // 87
	streamsGroupHeartbeat,       // 88
	streamsGroupDescribe,        // 89
	describeShareGroupOffsets,   // 90
	alterShareGroupOffsets,      // 91
	deleteShareGroupOffsets,     // 92
	streamsGroupTopology,        // 93
	unregisterController,        // 94
}

// TableFor returns the APIs that a node serves: Table, with the unstable versions if unstable.api.versions.enable is set.
func TableFor(file *config.File) []API {
	if !config.UnstableAPIVersionsEnable.Get(file) {
		return Table
	}
	rows := slices.Clone(Table)
	for i, a := range rows {
		if v, ok := protocol.VersionsOf(a.Key); ok {
			rows[i].Max = v.Max
		}
	}
	return rows
}

// Listeners says whether an API is served on broker listeners, controller listeners or both.
type Listeners uint8

const (
	OnBroker     Listeners = 1 << iota // broker listeners
	OnController                       // controller listeners
	Everywhere   = OnBroker | OnController
)

// API is one entry of Table: an API key with its supported versions and a handler for each kind of listener.
type API struct {
	Key      int16
	Name     string // Kafka's name of the request: "DescribeCluster"
	Min, Max int16  // versions served

	onBroker     handler // nil = not served on that kind of listener
	onController handler

	advertisedMin int16 // lowest version in ApiVersions; equals Min except for Produce
	metricsRow    bool  // handled, but advertised only with a metrics address
	pipelinedRow  bool
	largeRow      bool // the response can be large, such as a list of all groups
	forwardedRow  bool // brokers forward the request to the controller
	envelopedRow  bool // an Envelope may carry it

	// The operation on the cluster that a client must be authorized for, by kind of listener. 0 means that the handler does the
	// authorization, or that none is needed.
	brokerNeeds, controllerNeeds kmsg.ACLOperation

	unsupportedFunc func(c *server.Ctx) server.Response
}

// handler is the untyped form of an API's handler function. It takes the Dispatcher because a few handlers need it, for example
// to read the table; all others use only its Handlers.
type handler func(d *Dispatcher, c *server.Ctx, req kmsg.Request) server.Response

// request constrains a type to the pointer to a kmsg request struct R, so that handlers are typed and the API key follows from
// the type.
type request[R any] interface {
	*R
	kmsg.Request
}

// define declares an API whose handler returns the response. The key follows from the type of the request. A test checks that
// the response has the right type.
func define[R any, Q request[R], P kmsg.Response](minVersion, maxVersion int16, on Listeners, handle func(*Handlers, *server.Ctx, Q) P) API {
	return defineRaw(minVersion, maxVersion, on, func(h *Handlers, c *server.Ctx, req Q) server.Response {
		return server.Reply(handle(h, c, req))
	})
}

// defineRaw declares an API whose handler returns a server.Response, and so can splice in records, defer the response or send
// none.
func defineRaw[R any, Q request[R]](minVersion, maxVersion int16, on Listeners, handle func(*Handlers, *server.Ctx, Q) server.Response) API {
	return declare[R, Q](minVersion, maxVersion, on, func(d *Dispatcher, c *server.Ctx, req kmsg.Request) server.Response {
		return handle(d.h, c, req.(Q))
	})
}

// defineTable is like define for a handler that needs the Dispatcher. defineTableRaw is the same for defineRaw.
func defineTable[R any, Q request[R], P kmsg.Response](minVersion, maxVersion int16, on Listeners, handle func(*Dispatcher, *server.Ctx, Q) P) API {
	return declare[R, Q](minVersion, maxVersion, on, func(d *Dispatcher, c *server.Ctx, req kmsg.Request) server.Response {
		return server.Reply(handle(d, c, req.(Q)))
	})
}

func defineTableRaw[R any, Q request[R]](minVersion, maxVersion int16, on Listeners, handle func(*Dispatcher, *server.Ctx, Q) server.Response) API {
	return declare[R, Q](minVersion, maxVersion, on, func(d *Dispatcher, c *server.Ctx, req kmsg.Request) server.Response {
		return handle(d, c, req.(Q))
	})
}

func declare[R any, Q request[R]](minVersion, maxVersion int16, on Listeners, run handler) API {
	key := Q(new(R)).Key()
	a := API{Key: key, Name: protocol.NameOf(key), Min: minVersion, Max: maxVersion, advertisedMin: minVersion}
	if on&OnBroker != 0 {
		a.onBroker = run
	}
	if on&OnController != 0 {
		a.onController = run
	}
	return a
}

// pipelined allows the handler to defer its response with server.Later (Produce).
func (a API) pipelined() API { a.pipelinedRow = true; return a }

// writesLogs marks an API whose handler changes partition logs, or the state of their replication or delivery. A panic in it ends the
// process; in other handlers it closes the connection.
func (a API) writesLogs() API {
	run := a.onBroker
	a.onBroker = func(d *Dispatcher, c *server.Ctx, req kmsg.Request) server.Response {
		defer panics.Fatal()
		return run(d, c, req)
	}
	return a
}

// large marks an API whose response can be large, such as a list of all groups, so that memory is reserved for each response.
// If a request can name the same resource many times, the handler instead calls Ctx.Grow itself, for each part of the response.
func (a API) large() API { a.largeRow = true; return a }

// advertisedFrom makes ApiVersions report v as the minimum version, although the supported minimum is higher.
func (a API) advertisedFrom(v int16) API { a.advertisedMin = v; return a }

// unsupported sets a function that responds to requests of unsupported versions, which otherwise close the connection
// (ApiVersions).
func (a API) unsupported(run func(*server.Ctx) server.Response) API {
	a.unsupportedFunc = run
	return a
}

// onControllerListener sets a separate handler for controller listeners.
func (a API) onControllerListener(run handler) API { a.onController = run; return a }

// forwardable marks an API that brokers forward to the controller, and that an Envelope may therefore carry.
func (a API) forwardable() API { a.forwardedRow = true; return a.enveloped() }

// enveloped marks an API that an Envelope may carry, because Apache Kafka brokers forward it.
func (a API) enveloped() API { a.envelopedRow = true; return a }

// needs denies the request to clients that are not authorized for this operation on the cluster. A broker that forwards
// the request leaves the check to the controller.
func (a API) needs(do kmsg.ACLOperation) API {
	if !a.forwardedRow {
		a.brokerNeeds = do
	}
	return a.needsOnController(do)
}

func (a API) needsOnController(do kmsg.ACLOperation) API { a.controllerNeeds = do; return a }

// withMetricsAddress omits the API from ApiVersions on a node without a metrics address.
func (a API) withMetricsAddress() API { a.metricsRow = true; return a }

// On returns the kinds of listener on which the API is served.
func (a API) On() Listeners {
	var on Listeners
	if a.onBroker != nil {
		on |= OnBroker
	}
	if a.onController != nil {
		on |= OnController
	}
	return on
}

// Dispatcher binds the API table to the Handlers of one node. Package server uses it to look up the handler of a request.
type Dispatcher struct {
	h                  *Handlers
	broker, controller []*server.Row // by key

	advertised map[Listeners][]kmsg.ApiVersionsResponseApiKey // by kind of listener
	forwarded  map[int16]bool                                 // keys that an Envelope may carry
	metrics    map[int16]bool                                 // keys that are advertised only with a metrics address
	creations  autoCreate
	metadatas  metadataCache
	nodes      nodeCache
}

// NewDispatcher binds rows to h, whose fields may be filled in afterwards.
func NewDispatcher(rows []API, h *Handlers) *Dispatcher {
	size := 0
	for _, a := range rows {
		size = max(size, int(a.Key)+1)
	}
	d := &Dispatcher{h: h, broker: make([]*server.Row, size), controller: make([]*server.Row, size), forwarded: map[int16]bool{}, metrics: map[int16]bool{}, creations: newAutoCreate()}
	d.advertised = map[Listeners][]kmsg.ApiVersionsResponseApiKey{
		OnBroker: advertise(rows, OnBroker), OnController: advertise(rows, OnController),
	}
	for _, a := range rows {
		d.forwarded[a.Key], d.metrics[a.Key] = a.envelopedRow, a.metricsRow
		if a.onBroker != nil {
			d.broker[a.Key] = a.bind(d, a.onBroker, a.brokerNeeds)
		}
		if a.onController != nil {
			d.controller[a.Key] = a.bind(d, a.onController, a.controllerNeeds)
		}
	}
	return d
}

func (a API) bind(d *Dispatcher, run handler, needs kmsg.ACLOperation) *server.Row {
	handle := func(c *server.Ctx, req kmsg.Request) server.Response {
		if needs != 0 && !c.AuthorizedOnCluster(needs) {
			return server.Reply(errorResponse(req, kerr.ClusterAuthorizationFailed))
		}
		response := run(d, c, req)
		if resp := response.Message(); (a.largeRow || a.forwardedRow) && resp != nil {
			c.Grow(protocol.MemoryOf(resp))
		}
		return response
	}
	row := &server.Row{Key: a.Key, Name: a.Name, Min: a.Min, Max: a.Max, Pipelined: a.pipelinedRow, Handle: handle, Unsupported: a.unsupportedFunc}
	inject(row)
	return row
}

// Lookup implements server.Dispatcher.
func (d *Dispatcher) Lookup(key int16, controller bool) (*server.Row, bool) {
	rows := d.broker
	if controller {
		rows = d.controller
	}
	if key < 0 || int(key) >= len(rows) || rows[key] == nil {
		return nil, false
	}
	return rows[key], true
}

// check validates an API table. It returns an error for unsorted or duplicate keys, an invalid version range, or an API without
// a handler.
func check(rows []API) error {
	if !slices.IsSortedFunc(rows, func(a, b API) int { return int(a.Key) - int(b.Key) }) {
		return fmt.Errorf("api: the table is not sorted by key")
	}
	for i, a := range rows {
		switch {
		case i > 0 && rows[i-1].Key == a.Key:
			return fmt.Errorf("api: key %d is listed twice", a.Key)
		case a.Min > a.Max, a.Min < 0:
			return fmt.Errorf("api: %s has the range %d-%d", a.Name, a.Min, a.Max)
		case a.On() == 0:
			return fmt.Errorf("api: %s is served nowhere", a.Name)
		}
	}
	return nil
}
