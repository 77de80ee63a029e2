package api

import "github.com/twmb/franz-go/pkg/kmsg"

// CreateAcls, v1-3. Adds access control entries; forwarded to the active controller, which decides.
//
// Versions:  1 patterns (KIP-290) · 2 flexible · 3 users by delegation token
// Errors:    those that the controller returns; SECURITY_DISABLED if it has no authorizer; a rule with an unknown element
// closes the connection
// Needs:     ALTER on CLUSTER
// Differs from Kafka: the response is delayed until this broker's own image has the change.
var createACLs = forwarded[kmsg.CreateACLsRequest](1, 3).changesACLs().needs(kmsg.ACLOperationAlter)
