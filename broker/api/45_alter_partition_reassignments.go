package api

import "github.com/twmb/franz-go/pkg/kmsg"

// AlterPartitionReassignments, v0-1. Moves partitions to other brokers, or cancels that (KIP-455); forwarded to the active
// controller.
//
// Versions:  1 whether the replication factor may change (KIP-860)
// Errors:    those that the controller returns
// Needs:     ALTER on CLUSTER
// Differs from Kafka: nothing known.
var alterPartitionReassignments = forwarded[kmsg.AlterPartitionAssignmentsRequest](0, 1).needs(kmsg.ACLOperationAlter)
