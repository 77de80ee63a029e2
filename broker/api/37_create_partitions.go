package api

import "github.com/twmb/franz-go/pkg/kmsg"

// CreatePartitions, v0-3. Forwarded to the active controller, which decides.
//
// Versions:  2 flexible · 3 THROTTLING_QUOTA_EXCEEDED
// Errors:    those that the controller returns
// Needs:     ALTER on TOPIC
// Differs from Kafka: the response is delayed until this broker's own image has the change.
var createPartitions = forwarded[kmsg.CreatePartitionsRequest](0, 3)
