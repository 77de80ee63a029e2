package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
)

// IncrementalAlterConfigs, v0-1. Sets or deletes configs, or appends to or subtracts from lists (KIP-339). This broker
// validates its own configs and the cluster-wide broker defaults, and forwards the valid resources to the active controller.
// Levels of this node's loggers change immediately, and are not stored.
//
// Versions:  1 flexible
// Errors:    INVALID_REQUEST (another node's id, a read-only config, an invalid value, a duplicate resource or config),
// INVALID_CONFIG (APPEND or SUBTRACT on a config that is not a list, an unknown logger or level), and any error that the
// controller returns
// Needs:     ALTER_CONFIGS on TOPIC, GROUP or CLUSTER
// Differs from Kafka: the dead-letter configs of a group need permissions on topics too (controller/dead_letters.go).
var incrementalAlterConfigs = defineRaw(0, 1, OnBroker, (*Handlers).incrementalAlterConfigs).onControllerListener(alterConfigsOnController).forwardable()

func (h *Handlers) incrementalAlterConfigs(c *server.Ctx, req *kmsg.IncrementalAlterConfigsRequest) server.Response {
	asks := make([]alteredResource, len(req.Resources))
	for i, r := range req.Resources {
		asks[i] = alteredResource{kind: int8(r.ResourceType), name: r.ResourceName, ops: r.Configs, checkOnly: req.ValidateOnly}
	}
	resp := req.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
	part := func(indexes []int) kmsg.Request {
		some := *req
		some.Resources = at(req.Resources, indexes)
		return &some
	}
	replies := func(response kmsg.Response) []alteredResult {
		a := response.(*kmsg.IncrementalAlterConfigsResponse)
		resp.ThrottleMillis = a.ThrottleMillis
		return a.Resources
	}
	var err error
	if resp.Resources, err = h.alterResources(c, asks, part, replies); err != nil {
		return server.Close(err)
	}
	return server.Reply(resp)
}
