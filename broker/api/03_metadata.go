package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
)

// Metadata, v0-13. Returns brokers and topics, with the endpoints of the client's listener. It may auto-create topics.
//
// Versions:  0 an empty list is all topics, down replicas are left out with REPLICA_NOT_AVAILABLE · 1 null is all, empty
// none; controller, rack · 2 cluster id · 4 auto-create switch · 5 offline replicas · 6 LISTENER_NOT_FOUND instead of
// LEADER_NOT_AVAILABLE · 7 leader epoch · 8-10 cluster operations · 8 topic operations · 9 flexible · 10 topic id in the
// response (KIP-516) · 12 lookup by topic id · 13 top-level error
// Errors:    UNKNOWN_TOPIC_OR_PARTITION, INVALID_TOPIC_EXCEPTION, UNKNOWN_TOPIC_ID, LEADER_NOT_AVAILABLE,
// LISTENER_NOT_FOUND, REPLICA_NOT_AVAILABLE, INVALID_REQUEST
// Needs:     DESCRIBE on TOPIC; CREATE on CLUSTER or TOPIC for auto-creation; DESCRIBE on CLUSTER to see operations
// Differs from Kafka: topics are returned in request order, or sorted by name if all are requested; the reported
// controller is this broker while it is unfenced, where Kafka picks a random live broker; the request waits briefly for
// an auto-created topic, where Kafka first returns UNKNOWN_TOPIC_OR_PARTITION; if all brokers are fenced they are all
// listed, where Kafka lists none.
var metadataRow = defineTableRaw(0, 13, OnBroker, (*Dispatcher).metadata)

func (d *Dispatcher) metadata(c *server.Ctx, req *kmsg.MetadataRequest) server.Response {
	img := d.h.Images.Image()
	if req.Topics != nil && (req.Version > 0 || len(req.Topics) > 0) {
		if err := checkMetadata(req); err != nil {
			return server.Reply(rejectMetadata(req, err))
		}
		hidden := d.hideFromMetadata(c, req, img)
		resp := d.metadataOf(c, req, d.createMissing(c, req, img), false)
		resp.Topics = append(resp.Topics, hidden...)
		return server.Reply(resp)
	}
	if c.Access != nil { // with an authorizer the visible topics depend on the principal, so nothing is cached
		return server.Reply(d.metadataOf(c, req, img, true))
	}
	key := metadataKey{c.Listener, req.Version, req.IncludeClusterAuthorizedOperations, req.IncludeTopicAuthorizedOperations}
	frame := d.allMetadata(c, req, img, key)
	if frame == nil {
		return server.Close(protocol.ErrTooLong)
	}
	resp := server.Prepared(frame)
	switch { // the throttle time is the first field
	case req.Version >= 9:
		return resp.ThrottleAt(9)
	case req.Version >= 3:
		return resp.ThrottleAt(8)
	}
	return resp
}

// allMetadata returns the encoded response to a request for all topics, or nil if it cannot be encoded. The response is
// shared with other requests.
func (d *Dispatcher) allMetadata(c *server.Ctx, req *kmsg.MetadataRequest, img *metadata.Image, key metadataKey) []byte {
	if frame := d.metadatas.get(img, key); frame != nil {
		return frame
	}
	d.metadatas.building.Lock()
	defer d.metadatas.building.Unlock()
	img = d.h.Images.Image() // the image may have changed while waiting for the lock
	frame := d.metadatas.get(img, key)
	if frame == nil {
		frame = protocol.AppendResponse(nil, 0, d.metadataOf(c, req, img, true))
		d.metadatas.put(img, key, frame)
	}
	return frame
}

// metadataOf builds the response to one request from one metadata image. If all is set, it lists every visible topic.
func (d *Dispatcher) metadataOf(c *server.Ctx, req *kmsg.MetadataRequest, img *metadata.Image, all bool) *kmsg.MetadataResponse {
	h := d.h
	version := req.Version
	resp := req.ResponseKind().(*kmsg.MetadataResponse)
	resp.Brokers = d.nodes.of(img, c.Listener)
	resp.ClusterID, resp.ControllerID = &h.ClusterID, h.controllerForClients(img)

	m := metadataResponse{c: c, img: img, listener: c.Listener, version: version}
	switch {
	case all:
		for _, t := range img.Topics.Sorted() {
			if c.AuthorizedQuietly(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, t.Name) {
				m.known(t)
			}
		}
	case byID(req):
		metadataByID(&m, req)
	default:
		metadataByName(&m, req)
	}
	resp.Topics = m.topics
	if version >= 8 && version <= 10 && req.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = onCluster(c)
	}
	if version >= 8 && req.IncludeTopicAuthorizedOperations {
		for i := range resp.Topics {
			if t := &resp.Topics[i]; t.ErrorCode != kerr.UnknownTopicID.Code {
				t.AuthorizedOperations = authorizedOperations(c, kmsg.ACLResourceTypeTopic, *t.Topic, topicOperations)
			}
		}
	}
	return resp
}

// checkMetadata returns the error that fails a request as a whole.
func checkMetadata(req *kmsg.MetadataRequest) *kerr.Error {
	ids := byID(req)
	for _, t := range req.Topics {
		hasID := t.TopicID != [16]byte{}
		switch {
		case req.Version < 12 && (t.Topic == nil || hasID):
			return kerr.InvalidRequest
		case t.Topic == nil && !hasID && !ids: // in a request by topic id, such an entry is ignored
			return kerr.UnknownServerError // neither name nor id: Kafka fails with this error too
		}
	}
	return nil
}

func byID(req *kmsg.MetadataRequest) bool {
	return slices.ContainsFunc(req.Topics, func(t kmsg.MetadataRequestTopic) bool { return t.TopicID != [16]byte{} })
}

// hideFromMetadata removes from a request the topics that the client is not authorized to describe, or to create where
// that would be necessary, and returns their response entries, which do not reveal whether the topics exist.
func (d *Dispatcher) hideFromMetadata(c *server.Ctx, req *kmsg.MetadataRequest, img *metadata.Image) []kmsg.MetadataResponseTopic {
	if c.Access == nil {
		return nil
	}
	m := metadataResponse{version: req.Version}
	ids := byID(req)
	visible, hidden := split(req.Topics, func(t *kmsg.MetadataRequestTopic) bool {
		name := t.Topic
		if ids {
			known := img.Topics.ByID(t.TopicID)
			if known == nil {
				return true
			}
			name = &known.Name
		}
		return c.Authorized(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, *name)
	})
	if !ids && (req.Version < 4 || req.AllowAutoTopicCreation) && config.AutoCreateTopicsEnable.Get(d.h.layers(img).View()) &&
		!c.AuthorizedQuietly(kmsg.ACLOperationCreate, kmsg.ACLResourceTypeCluster, server.ClusterName) {
		existing, denied := split(visible, func(t *kmsg.MetadataRequestTopic) bool {
			return img.Topics.ByName(*t.Topic) != nil || c.Authorized(kmsg.ACLOperationCreate, kmsg.ACLResourceTypeTopic, *t.Topic)
		})
		for _, t := range denied {
			m.failed(t.Topic, protocol.UUID{}, kerr.TopicAuthorizationFailed.Code)
		}
		visible = existing
	}
	for _, t := range hidden {
		if ids {
			t.Topic = nil
		}
		m.failed(t.Topic, t.TopicID, kerr.TopicAuthorizationFailed.Code)
		m.topics[len(m.topics)-1].IsInternal = false
	}
	req.Topics = visible
	return m.topics
}

// metadataByID handles a request by topic id. Names that accompany the ids are ignored, and unknown ids come first.
func metadataByID(m *metadataResponse, req *kmsg.MetadataRequest) {
	seen := make(map[protocol.UUID]bool, min(len(req.Topics), 1024))
	var known []*metadata.Topic
	for _, asked := range req.Topics {
		id := protocol.UUID(asked.TopicID)
		if id.IsZero() || seen[id] {
			continue
		}
		seen[id] = true
		if t := m.img.Topics.ByID(id); t != nil {
			known = append(known, t)
			continue
		}
		m.failed(nil, id, kerr.UnknownTopicID.Code)
	}
	for _, t := range known {
		m.known(t)
	}
}

// metadataByName handles a request by topic name. Topics to be auto-created have already been handled.
func metadataByName(m *metadataResponse, req *kmsg.MetadataRequest) {
	seen := make(map[string]bool, min(len(req.Topics), 1024))
	for _, asked := range req.Topics {
		name := *asked.Topic
		if seen[name] {
			continue
		}
		seen[name] = true
		if t := m.img.Topics.ByName(name); t != nil {
			m.known(t)
		} else if err := protocol.CheckTopicName(name); err != nil {
			m.failed(&name, protocol.UUID{}, protocol.CodeOf(err))
		} else {
			m.failed(&name, protocol.UUID{}, kerr.UnknownTopicOrPartition.Code)
		}
	}
}

// Estimated bytes of memory that a topic and a partition need in a response, including their encoded form.
const (
	topicBytes     = 200
	partitionBytes = 200
)

// metadataResponse collects the topic entries of a Metadata response.
type metadataResponse struct {
	c        *server.Ctx
	img      *metadata.Image
	listener string
	version  int16
	topics   []kmsg.MetadataResponseTopic
}

func (m *metadataResponse) failed(name *string, id protocol.UUID, code int16) {
	t := kmsg.NewMetadataResponseTopic()
	t.Topic, t.TopicID, t.ErrorCode = name, id, code
	t.IsInternal = name != nil && protocol.IsInternalTopic(*name)
	if name == nil && m.version < 12 {
		t.Topic = new(string)
	}
	m.topics = append(m.topics, t)
}

func (m *metadataResponse) known(topic *metadata.Topic) {
	m.c.Grow(topicBytes + len(topic.Partitions)*partitionBytes)
	t := kmsg.NewMetadataResponseTopic()
	t.Topic, t.TopicID, t.IsInternal = &topic.Name, topic.ID, protocol.IsInternalTopic(topic.Name)
	t.Partitions = make([]kmsg.MetadataResponseTopicPartition, 0, len(topic.Partitions))
	for i, p := range topic.Partitions {
		if p != nil {
			t.Partitions = append(t.Partitions, m.partition(int32(i), p))
		}
	}
	m.topics = append(m.topics, t)
}

func (m *metadataResponse) partition(index int32, p *metadata.Partition) kmsg.MetadataResponseTopicPartition {
	out := kmsg.NewMetadataResponseTopicPartition()
	out.Partition, out.LeaderEpoch = index, p.LeaderEpoch
	out.Replicas, out.ISR = p.Replicas, p.ISR
	if m.version == 0 {
		out.Replicas, out.ISR = aliveOn(m.img, p.Replicas, m.listener), aliveOn(m.img, p.ISR, m.listener)
	}
	if m.version >= 5 {
		out.OfflineReplicas = offlineReplicas(m.img, p, m.listener)
	}
	registered, reachable := leaderOn(m.img, p, m.listener)
	switch {
	case reachable:
		out.Leader = p.Leader
		if len(out.Replicas) < len(p.Replicas) || len(out.ISR) < len(p.ISR) {
			out.ErrorCode = kerr.ReplicaNotAvailable.Code
		}
	case registered && m.version >= 6:
		out.Leader, out.ErrorCode = -1, kerr.ListenerNotFound.Code
	default:
		out.Leader, out.ErrorCode = -1, kerr.LeaderNotAvailable.Code
	}
	return out
}

// rejectMetadata returns a response that fails the whole request. The error code is set on each topic, and from v13 on also at
// the top level.
func rejectMetadata(req *kmsg.MetadataRequest, err *kerr.Error) *kmsg.MetadataResponse {
	resp := req.ResponseKind().(*kmsg.MetadataResponse)
	resp.ErrorCode, resp.ControllerID = err.Code, -1
	for _, asked := range req.Topics {
		t := kmsg.NewMetadataResponseTopic()
		t.Topic, t.TopicID, t.ErrorCode = asked.Topic, asked.TopicID, err.Code
		if t.Topic == nil {
			t.Topic = new(string)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}
