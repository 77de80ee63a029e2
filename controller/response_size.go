package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
)

// repeatedEntryBytes is the memory of a matching ACL, or of a partition with its error message, without names.
const repeatedEntryBytes = 100

// repeatedBytes estimates the part of a response that grows faster than its request: the name of a topic in the error message of each
// unknown partition, an ACL for each filter that matches it, and all default configs for each new topic. It may stop counting above limit.
func (s *State) repeatedBytes(req kmsg.Request, limit int) (n int) {
	partition := func(topic *metadata.Topic, name string, index int32) {
		if n <= limit && topic.Partition(index) == nil {
			n += repeatedEntryBytes + len(name)
		}
	}
	switch r := req.(type) {
	case *kmsg.CreateTopicsRequest:
		n = min(len(r.Topics), maxPartitionsPerRequest) * protocol.MemoryOf(&kmsg.CreateTopicsResponseTopic{Configs: s.effectiveConfigs(nil)})
	case *kmsg.ElectLeadersRequest:
		for _, t := range r.Topics {
			topic := s.Image.Topics.ByName(t.Topic)
			for _, index := range t.Partitions {
				partition(topic, t.Topic, index)
			}
		}
	case *kmsg.AlterPartitionAssignmentsRequest:
		for _, t := range r.Topics {
			topic := s.Image.Topics.ByName(t.Topic)
			for _, p := range t.Partitions {
				partition(topic, t.Topic, p.Partition)
			}
		}
	case *kmsg.DeleteACLsRequest:
		all := slices.Collect(s.Image.ACLs.All())
		for i := 0; i < len(r.Filters) && n <= limit; i++ {
			filter := filterOf(&r.Filters[i])
			for j := range all {
				if a := &all[j]; filter.Matches(a) {
					n += repeatedEntryBytes + len(a.ResourceName) + len(a.Principal) + len(a.Host)
				}
			}
		}
	}
	return n
}
