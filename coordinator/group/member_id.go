package group

import (
	"encoding/hex"
	"strings"

	"github.com/dohle-io/dohle/protocol"
)

// maxPendingMembers limits how many member ids of one group can be issued but not yet used. Each expires after the session
// timeout of the JoinGroup that requested it.
const maxPendingMembers = 10_000

// newMemberID returns a member id in Kafka's format: name (the client id, or the instance id of a static member) followed by a
// random UUID in its standard text form. The name is cut if the id would be too long for a response or a record.
func (s *State) newMemberID(name string) string {
	id := s.UUID()
	id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80 // UUID version 4, RFC 9562
	name = protocol.Cut(name, protocol.MaxStringBytes-len("-00000000-0000-0000-0000-000000000000"))
	digits := hex.EncodeToString(id[:])
	return strings.Join([]string{name, digits[:8], digits[8:12], digits[12:16], digits[16:20], digits[20:]}, "-")
}
