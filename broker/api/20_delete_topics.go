package api

import "github.com/twmb/franz-go/pkg/kmsg"

// DeleteTopics, v1-6. Forwarded to the active controller, which decides.
//
// Versions:  4 flexible · 5 message, THROTTLING_QUOTA_EXCEEDED · 6 by topic id
// Errors:    those that the controller returns
// Needs:     DELETE on TOPIC; DESCRIBE determines what the response reveals
// Differs from Kafka: the response is delayed until this broker's own image has the change.
var deleteTopics = forwarded[kmsg.DeleteTopicsRequest](1, 6)
