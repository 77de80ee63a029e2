package server

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/protocol"
)

func TestBugInARequestClosesOnlyItsConnection(t *testing.T) {
	for name, handle := range map[string]func() Response{
		"panic in the handler": func() Response { panic("bug") },
		"panic in the writer":  func() Response { return Later(func(context.Context) Response { panic("bug") }) },
		"panic in the encoder": func() Response { return Reply((*kmsg.ProduceResponse)(nil)) },
		"name too long": func() Response {
			return Reply(&kmsg.ProduceResponse{Version: 9, Topics: []kmsg.ProduceResponseTopic{{Topic: strings.Repeat("t", protocol.MaxStringBytes+1)}}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := start(t, rows{18: emptyResponseRow(18, 0, 4),
				0: {Key: 0, Name: "Produce", Min: 3, Max: 13, Pipelined: true, Handle: func(*Ctx, kmsg.Request) Response { return handle() }}}, nil)
			c, other := r.dial(), r.dial()
			c.raw(protocol.AppendRequest(protocol.AppendRequest(nil, "x", 1, versions(3)), "x", 2, produce(1, 1)))
			require.Equal(t, int32(1), c.nextID())
			c.closed()
			require.Equal(t, other.send(versions(3)), other.nextID())
			r.stop()
			require.Zero(t, r.Stats().BudgetUsed)
		})
	}
}
