package api

import "github.com/twmb/franz-go/pkg/kmsg"

// UnregisterController, v0. Removes the registration of a controller that does not run any more (KIP-1312); forwarded to
// the active controller.
//
// Errors:    those that the controller returns
// Needs:     ALTER on CLUSTER
// Differs from Kafka: nothing known.
var unregisterController = forwarded[kmsg.UnregisterControllerRequest](0, 0).needs(kmsg.ACLOperationAlter)
