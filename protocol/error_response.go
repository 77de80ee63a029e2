package protocol

import (
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxRejectedElections limits the partitions in the response to a rejected ElectLeaders. Each takes 4 bytes in the request, and about
// 200 on its way back through the controller and the broker.
const maxRejectedElections = 10_000

// ErrorResponse returns a response that fails the whole request. Like Kafka's getErrorResponse, it sets the error in the
// top-level fields, if the response has them, and on every item that the request names. A nil message is null.
func ErrorResponse(req kmsg.Request, code int16, message *string) kmsg.Response {
	resp := req.ResponseKind()
	switch q := req.(type) {
	case *kmsg.CreateTopicsRequest:
		r := resp.(*kmsg.CreateTopicsResponse)
		for _, t := range q.Topics {
			item := kmsg.NewCreateTopicsResponseTopic()
			item.Topic, item.ErrorCode, item.ErrorMessage = t.Topic, code, message
			item.Configs = []kmsg.CreateTopicsResponseTopicConfig{} // nullable, and Java throws on null
			r.Topics = append(r.Topics, item)
		}
	case *kmsg.DeleteTopicsRequest:
		r := resp.(*kmsg.DeleteTopicsResponse)
		for i := range q.TopicNames {
			item := kmsg.NewDeleteTopicsResponseTopic()
			item.Topic, item.ErrorCode = &q.TopicNames[i], code // Kafka sends no message here
			r.Topics = append(r.Topics, item)
		}
		for _, t := range q.Topics {
			item := kmsg.NewDeleteTopicsResponseTopic()
			item.Topic, item.TopicID, item.ErrorCode = t.Topic, t.TopicID, code
			r.Topics = append(r.Topics, item)
		}
	case *kmsg.CreatePartitionsRequest:
		r := resp.(*kmsg.CreatePartitionsResponse)
		for _, t := range q.Topics {
			item := kmsg.NewCreatePartitionsResponseTopic()
			item.Topic, item.ErrorCode, item.ErrorMessage = t.Topic, code, message
			r.Topics = append(r.Topics, item)
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		r := resp.(*kmsg.IncrementalAlterConfigsResponse)
		for _, t := range q.Resources {
			item := kmsg.NewIncrementalAlterConfigsResponseResource()
			item.ResourceType, item.ResourceName, item.ErrorCode, item.ErrorMessage = t.ResourceType, t.ResourceName, code, message
			r.Resources = append(r.Resources, item)
		}
	case *kmsg.AlterConfigsRequest:
		r := resp.(*kmsg.AlterConfigsResponse)
		for _, t := range q.Resources {
			item := kmsg.NewAlterConfigsResponseResource()
			item.ResourceType, item.ResourceName, item.ErrorCode, item.ErrorMessage = t.ResourceType, t.ResourceName, code, message
			r.Resources = append(r.Resources, item)
		}
	case *kmsg.DescribeConfigsRequest:
		r := resp.(*kmsg.DescribeConfigsResponse)
		for _, t := range q.Resources {
			item := kmsg.NewDescribeConfigsResponseResource()
			item.ResourceType, item.ResourceName, item.ErrorCode, item.ErrorMessage = t.ResourceType, t.ResourceName, code, message
			r.Resources = append(r.Resources, item)
		}
	case *kmsg.CreateACLsRequest:
		r := resp.(*kmsg.CreateACLsResponse)
		for range q.Creations {
			item := kmsg.NewCreateACLsResponseResult()
			item.ErrorCode, item.ErrorMessage = code, message
			r.Results = append(r.Results, item)
		}
	case *kmsg.DeleteACLsRequest:
		r := resp.(*kmsg.DeleteACLsResponse)
		for range q.Filters {
			item := kmsg.NewDeleteACLsResponseResult()
			item.ErrorCode, item.ErrorMessage = code, message
			r.Results = append(r.Results, item)
		}
	case *kmsg.AlterClientQuotasRequest:
		r := resp.(*kmsg.AlterClientQuotasResponse)
		for _, e := range q.Entries {
			item := kmsg.NewAlterClientQuotasResponseEntry()
			item.ErrorCode, item.ErrorMessage = code, message
			for _, p := range e.Entity {
				item.Entity = append(item.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: p.Type, Name: p.Name})
			}
			r.Entries = append(r.Entries, item)
		}
	case *kmsg.DescribeTopicPartitionsRequest:
		r := resp.(*kmsg.DescribeTopicPartitionsResponse)
		for i := range q.Topics {
			item := kmsg.NewDescribeTopicPartitionsResponseTopic()
			item.Topic, item.ErrorCode = &q.Topics[i].Topic, code
			r.Topics = append(r.Topics, item)
		}
	case *kmsg.FindCoordinatorRequest:
		r := resp.(*kmsg.FindCoordinatorResponse)
		if q.Version < 4 {
			r.ErrorCode, r.ErrorMessage, r.NodeID, r.Port = code, message, -1, -1
			break
		}
		for _, key := range q.CoordinatorKeys {
			item := kmsg.NewFindCoordinatorResponseCoordinator()
			item.Key, item.NodeID, item.Port, item.ErrorCode, item.ErrorMessage = key, -1, -1, code, message
			r.Coordinators = append(r.Coordinators, item)
		}
	case *kmsg.WriteTxnMarkersRequest:
		r := resp.(*kmsg.WriteTxnMarkersResponse)
		for _, m := range q.Markers {
			item := kmsg.WriteTxnMarkersResponseMarker{ProducerID: m.ProducerID}
			for _, t := range m.Topics {
				topic := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic}
				for _, p := range t.Partitions {
					topic.Partitions = append(topic.Partitions, kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: p, ErrorCode: code})
				}
				item.Topics = append(item.Topics, topic)
			}
			r.Markers = append(r.Markers, item)
		}
	case *kmsg.AlterReplicaLogDirsRequest:
		r := resp.(*kmsg.AlterReplicaLogDirsResponse)
		for _, d := range q.Dirs {
			for _, t := range d.Topics {
				item := kmsg.AlterReplicaLogDirsResponseTopic{Topic: t.Topic}
				for _, p := range t.Partitions {
					item.Partitions = append(item.Partitions, kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: p, ErrorCode: code})
				}
				r.Topics = append(r.Topics, item)
			}
		}
	case *kmsg.AlterPartitionAssignmentsRequest:
		r := resp.(*kmsg.AlterPartitionAssignmentsResponse)
		r.ErrorCode, r.ErrorMessage = code, message
		for _, t := range q.Topics {
			item := kmsg.NewAlterPartitionAssignmentsResponseTopic()
			item.Topic = t.Topic
			for _, p := range t.Partitions {
				part := kmsg.NewAlterPartitionAssignmentsResponseTopicPartition()
				part.Partition, part.ErrorCode, part.ErrorMessage = p.Partition, code, message
				item.Partitions = append(item.Partitions, part)
			}
			r.Topics = append(r.Topics, item)
		}
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		r := resp.(*kmsg.AlterUserSCRAMCredentialsResponse)
		var users []string
		for _, d := range q.Deletions {
			users = append(users, d.Name)
		}
		for _, u := range q.Upsertions {
			users = append(users, u.Name)
		}
		slices.Sort(users)
		for _, user := range slices.Compact(users) {
			r.Results = append(r.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{User: user, ErrorCode: code, ErrorMessage: message})
		}
	case *kmsg.ElectLeadersRequest:
		r := resp.(*kmsg.ElectLeadersResponse)
		r.ErrorCode = code
		left := maxRejectedElections
		for _, t := range q.Topics {
			item := kmsg.NewElectLeadersResponseTopic()
			item.Topic = t.Topic
			listed := t.Partitions[:min(len(t.Partitions), left)]
			left -= len(listed)
			for _, p := range listed {
				part := kmsg.NewElectLeadersResponseTopicPartition()
				part.Partition, part.ErrorCode, part.ErrorMessage = p, code, message
				item.Partitions = append(item.Partitions, part)
			}
			r.Topics = append(r.Topics, item)
		}
	default:
		setTopError(resp, code, message)
	}
	return resp
}

// setTopError sets ErrorCode and ErrorMessage, which almost every other response has as top-level fields.
func setTopError(resp kmsg.Response, code int16, message *string) {
	v := reflect.ValueOf(resp).Elem()
	if f := v.FieldByName("ErrorCode"); f.IsValid() && f.Kind() == reflect.Int16 {
		f.SetInt(int64(code))
	}
	if f := v.FieldByName("ErrorMessage"); f.IsValid() && f.Type() == reflect.TypeFor[*string]() {
		f.Set(reflect.ValueOf(message))
	}
}
