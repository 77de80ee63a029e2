package registration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
)

type replicas struct {
	assignments *kmsg.AssignReplicasToDirsRequest
	reports     []metadata.LogReport
}

func (r *replicas) Assignments() *kmsg.AssignReplicasToDirsRequest { return r.assignments }
func (r *replicas) LogReports() []metadata.LogReport               { return r.reports }

// TestMachine runs the files of testdata: requests of a broker, responses, and the states that follow.
//
//	new [previous=n]                        a process that starts
//	next [offset=n] [offline]               the next request, after waiting for it, with the end of the image
//	local [assignments] [reports=n] [stall] what the broker has to report from now on
//	registered [epoch=n] [code=NAME]        the response to a registration
//	heartbeat [fenced] [shut] [code=NAME]   the response to a heartbeat
//	assigned [code=NAME]                    the response to an assignment of directories
//	failed                                  no response
//	shutdown                                BeginShutdown
func TestMachine(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		var m *Machine
		var dirs Dirs
		var hosted replicas
		var stalled bool
		now, img := time.Unix(1, 0), metadata.Empty()
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			var epoch, previous, offset, reports int64 = -1, -1, -1, 0
			code := ""
			for name, at := range map[string]*int64{"epoch": &epoch, "previous": &previous, "offset": &offset, "reports": &reports} {
				d.MaybeScanArgs(t, name, at)
			}
			d.MaybeScanArgs(t, "code", &code)
			var err error
			switch d.Cmd {
			case "new":
				dirs, hosted = Dirs{}, replicas{}
				m = NewMachine(Options{NodeID: 1, ClusterID: "c", Incarnation: protocol.UUID{9}, Interval: 2 * time.Second, PreviousEpoch: previous,
					Dirs: func() Dirs { return dirs }, Replicas: &hosted, MetadataStalled: func() bool { return stalled }})
			case "next":
				if d.HasArg("offline") {
					dirs.Offline = []protocol.UUID{{5}}
				}
				if offset != img.Offset {
					img = metadata.Empty()
					img.Offset = offset
				}
				req, wait := m.Next(now, img)
				if req != nil {
					return describe(req)
				}
				now = now.Add(wait)
				req, _ = m.Next(now, img)
				return fmt.Sprintf("after %v: %s", wait, describe(req))
			case "local":
				hosted = replicas{reports: make([]metadata.LogReport, reports)}
				if d.HasArg("assignments") {
					hosted.assignments = kmsg.NewPtrAssignReplicasToDirsRequest()
				}
				stalled = d.HasArg("stall")
				m.Changed()
				return ""
			case "registered":
				err = m.Handle(now, &kmsg.BrokerRegistrationResponse{BrokerEpoch: epoch, ErrorCode: codeOf(t, code)})
			case "heartbeat":
				err = m.Handle(now, &kmsg.BrokerHeartbeatResponse{IsFenced: d.HasArg("fenced"), ShouldShutdown: d.HasArg("shut"), ErrorCode: codeOf(t, code)})
			case "assigned":
				err = m.Handle(now, &kmsg.AssignReplicasToDirsResponse{ErrorCode: codeOf(t, code)})
			case "failed":
				require.NoError(t, m.Handle(now, nil))
			case "shutdown":
				m.BeginShutdown()
			default:
				t.Fatalf("unknown command %s", d.Cmd)
			}
			out := fmt.Sprintf("%v epoch=%d wait=%v", m.State(), m.Epoch(), max(m.due.Sub(now), 0))
			if err != nil {
				name, _, _ := strings.Cut(err.Error(), ":")
				out += " rejected: " + name
			}
			return out
		})
	})
}

func TestAnInvalidRegistrationNamesItsLikelyCause(t *testing.T) {
	m := Machine{state: Starting}
	_, err := m.handleRegistration(&kmsg.BrokerRegistrationResponse{ErrorCode: kerr.InvalidRegistration.Code})
	require.ErrorIs(t, err, kerr.InvalidRegistration)
	require.ErrorContains(t, err, "directory.id")
}

func codeOf(t *testing.T, name string) int16 {
	if name == "" {
		return 0
	}
	for code := range int16(200) {
		if err := kerr.TypedErrorForCode(code); err != nil && err.Message == name {
			return code
		}
	}
	t.Fatalf("no error is called %s", name)
	return 0
}

func describe(req kmsg.Request) string {
	switch r := req.(type) {
	case *kmsg.BrokerRegistrationRequest:
		return fmt.Sprintf("BrokerRegistration broker=%d cluster=%s incarnation=%s previous=%d", r.BrokerID, r.ClusterID, protocol.UUID(r.IncarnationID), r.PreviousBrokerEpoch)
	case *kmsg.BrokerHeartbeatRequest:
		wants := ""
		if r.WantFence {
			wants += " want=fence"
		}
		if r.WantShutdown {
			wants += " want=shutdown"
		}
		if reports, _ := metadata.LogReportsOf(r); len(reports) > 0 {
			wants += fmt.Sprintf(" reports=%d", len(reports))
		}
		return fmt.Sprintf("BrokerHeartbeat epoch=%d offset=%d%s offline=%d", r.BrokerEpoch, r.CurrentMetadataOffset, wants, len(r.OfflineLogDirs))
	case *kmsg.AssignReplicasToDirsRequest:
		return "AssignReplicasToDirs"
	}
	return "nothing"
}
