package api

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/metadata"
)

// metadataCache keeps encoded Metadata responses for requests of all topics, until a topic or broker changes. With 10,000
// partitions a response takes milliseconds to build and encode, and every client refreshes its metadata after every change.
// Responses for single topics are cheap and not kept.
type metadataCache struct {
	building sync.Mutex // held while a response is built, because many clients request it at once

	mu      sync.Mutex
	topics  metadata.TopicsImage // with brokers: the state from which the cached frames were built
	brokers metadata.BrokersImage
	frames  map[metadataKey][]byte
	bytes   int
}

// metadataKey holds everything besides the image that a cached response depends on.
type metadataKey struct {
	listener          string
	version           int16
	clusterOps, topic bool // whether authorized operations were requested
}

// maxCachedMetadata limits the total bytes of cached responses. A response that does not fit is built for each request.
const maxCachedMetadata = 32 << 20

// get returns the cached response frame for img and key, or nil. The caller must not modify the frame.
func (m *metadataCache) get(img *metadata.Image, key metadataKey) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.topics != img.Topics || m.brokers != img.Brokers {
		return nil
	}
	return m.frames[key]
}

// put caches a response frame that was built from img, if it fits. It drops frames that were built from different topics or
// brokers.
func (m *metadataCache) put(img *metadata.Image, key metadataKey, frame []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.topics != img.Topics || m.brokers != img.Brokers {
		m.topics, m.brokers, m.frames, m.bytes = img.Topics, img.Brokers, nil, 0
	}
	if m.bytes+len(frame) > maxCachedMetadata {
		return
	}
	if m.frames == nil {
		m.frames = map[metadataKey][]byte{}
	}
	if _, ok := m.frames[key]; !ok {
		m.frames[key], m.bytes = frame, m.bytes+len(frame)
	}
}

// nodeCache keeps the list of live brokers of each listener for Metadata responses, until a broker changes. Building
// the list costs more than the rest of a small response.
type nodeCache struct {
	mu         sync.Mutex
	brokers    metadata.BrokersImage
	byListener map[string][]kmsg.MetadataResponseBroker
}

// of returns the brokers that are not fenced and listen on listener, by id. The slice must not be written to.
//
// If all of them are fenced, as at the end of the last broker's controlled shutdown, it returns the fenced ones. Clients
// replace the addresses that they know with this list, and after an empty one librdkafka may never connect again.
func (n *nodeCache) of(img *metadata.Image, listener string) []kmsg.MetadataResponseBroker {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.byListener == nil || n.brokers != img.Brokers {
		n.brokers, n.byListener = img.Brokers, map[string][]kmsg.MetadataResponseBroker{}
	}
	if nodes, ok := n.byListener[listener]; ok {
		return nodes
	}
	nodes := nodesOn(img, listener, false)
	if len(nodes) == 0 {
		nodes = nodesOn(img, listener, true)
	}
	n.byListener[listener] = nodes
	return nodes
}

// nodesOn returns either the fenced or the unfenced brokers that listen on listener, by id.
func nodesOn(img *metadata.Image, listener string, fenced bool) []kmsg.MetadataResponseBroker {
	nodes := make([]kmsg.MetadataResponseBroker, 0, img.Brokers.Len())
	for b := range img.Brokers.All() {
		if e, ok := b.Endpoint(listener); ok && b.Fenced == fenced {
			node := kmsg.NewMetadataResponseBroker()
			node.NodeID, node.Host, node.Port, node.Rack = b.ID, e.Host, int32(e.Port), b.Rack
			nodes = append(nodes, node)
		}
	}
	return nodes
}
