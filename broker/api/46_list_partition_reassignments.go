package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ListPartitionReassignments, v0. Lists the reassignments in progress; forwarded to the active controller.
//
// Errors:    those that the controller returns
// Needs:     DESCRIBE on CLUSTER
// Differs from Kafka: nothing known.
var listPartitionReassignments = forwarded[kmsg.ListPartitionReassignmentsRequest](0, 0).needs(kmsg.ACLOperationDescribe)
