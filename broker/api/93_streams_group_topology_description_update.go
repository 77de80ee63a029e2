package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/protocol"
)

// StreamsGroupTopologyDescriptionUpdate, v0. A member of a streams group sends the processors of its topology, for
// StreamsGroupDescribe. Brokers keep them only with group.streams.topology.description.plugin.class.
//
// Errors:    UNSUPPORTED_VERSION, INVALID_REQUEST, GROUP_ID_NOT_FOUND, UNKNOWN_MEMBER_ID, COORDINATOR_NOT_AVAILABLE,
// NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED
// Needs:     READ on GROUP
// Differs from Kafka: E4 and E5 in docs/divergence.md.
var streamsGroupTopology = define(0, 0, OnBroker, (*Handlers).streamsGroupTopology)

func (h *Handlers) streamsGroupTopology(c *server.Ctx, req *kmsg.StreamsGroupTopologyDescriptionUpdateRequest) *kmsg.StreamsGroupTopologyDescriptionUpdateResponse {
	if err := h.admitToStreamsGroup(c, kmsg.ACLOperationRead, req.Group); err != nil {
		return protocol.ErrorResponse(req, protocol.CodeOf(err), nil).(*kmsg.StreamsGroupTopologyDescriptionUpdateResponse)
	}
	return askGroups(c, req, h.Groups.StreamsGroupTopologyDescriptionUpdate)
}
