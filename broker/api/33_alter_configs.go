package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
)

// AlterConfigs, v0-2. Replaces all configs of a resource. This broker validates its own configs and the cluster-wide broker
// defaults, and forwards the valid resources to the active controller.
//
// Versions:  2 flexible
// Errors:    INVALID_REQUEST (another node's id, a read-only config, an invalid value, a duplicate resource or config), and
// any error that the controller returns
// Needs:     ALTER_CONFIGS on TOPIC, GROUP or CLUSTER
// Differs from Kafka: nothing known.
var alterConfigs = defineRaw(0, 2, OnBroker, (*Handlers).alterConfigs).onControllerListener(decide).forwardable()

func (h *Handlers) alterConfigs(c *server.Ctx, req *kmsg.AlterConfigsRequest) server.Response {
	asks := make([]alteredResource, len(req.Resources))
	for i, r := range req.Resources {
		asks[i] = alteredResource{kind: int8(r.ResourceType), name: r.ResourceName, all: true}
		for _, k := range r.Configs {
			op := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
			op.Name, op.Value, op.Op = k.Name, k.Value, kmsg.IncrementalAlterConfigOpSet
			asks[i].ops = append(asks[i].ops, op)
		}
	}
	resp := req.ResponseKind().(*kmsg.AlterConfigsResponse)
	part := func(indexes []int) kmsg.Request {
		some := *req
		some.Resources = at(req.Resources, indexes)
		return &some
	}
	list, err := h.alterResources(c, asks, part, func(response kmsg.Response) (replies []alteredResult) {
		a := response.(*kmsg.AlterConfigsResponse)
		resp.ThrottleMillis = a.ThrottleMillis
		for _, r := range a.Resources {
			replies = append(replies, alteredResult(r))
		}
		return replies
	})
	if err != nil {
		return server.Close(err)
	}
	for _, r := range list {
		resp.Resources = append(resp.Resources, kmsg.AlterConfigsResponseResource(r))
	}
	return server.Reply(resp)
}
