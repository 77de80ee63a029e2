package api

import "github.com/twmb/franz-go/pkg/kmsg"

// AlterUserScramCredentials, v0. Sets and removes SCRAM passwords of users (KIP-554); forwarded to the active controller.
//
// Errors:    those that the controller returns, per user
// Needs:     ALTER on CLUSTER
// Differs from Kafka: results are returned in request order.
var alterUserScram = forwarded[kmsg.AlterUserSCRAMCredentialsRequest](0, 0).needs(kmsg.ACLOperationAlter)
