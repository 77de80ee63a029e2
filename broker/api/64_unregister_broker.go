package api

import "github.com/twmb/franz-go/pkg/kmsg"

// UnregisterBroker, v0. Removes the registration of a broker that does not run any more; forwarded to the active
// controller.
//
// Errors:    those that the controller returns
// Needs:     ALTER on CLUSTER
// Differs from Kafka: nothing known.
var unregisterBroker = forwarded[kmsg.UnregisterBrokerRequest](0, 0).needs(kmsg.ACLOperationAlter)
