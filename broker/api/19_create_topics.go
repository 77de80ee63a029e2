package api

import "github.com/twmb/franz-go/pkg/kmsg"

// CreateTopics, v2-7. Forwarded to the active controller, which decides.
//
// Versions:  4 -1 for partitions and replication factor · 5 configs in the response, flexible · 6
// THROTTLING_QUOTA_EXCEEDED · 7 topic id in the response
// Errors:    those that the controller returns
// Needs:     CREATE on CLUSTER or TOPIC
// Differs from Kafka: the response is delayed until this broker's own image has the change.
var createTopics = forwarded[kmsg.CreateTopicsRequest](2, 7)
