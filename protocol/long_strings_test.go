package protocol

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestErrorMessageThatIsTooLongIsCut(t *testing.T) {
	long := "x" + strings.Repeat("é", MaxStringBytes)
	for _, version := range []int16{0, 2} {
		req := &kmsg.AlterConfigsRequest{Version: version, Resources: make([]kmsg.AlterConfigsRequestResource, 2)}
		_, resp, err := DecodeResponse(req, AppendResponse(nil, 1, ErrorResponse(req, 42, &long))[4:])
		require.NoError(t, err)
		got := resp.(*kmsg.AlterConfigsResponse).Resources[1]
		require.Equal(t, int16(42), got.ErrorCode)
		require.Equal(t, long[:CutMessageBytes-1], *got.ErrorMessage)
		require.True(t, utf8.ValidString(*got.ErrorMessage))
		require.Greater(t, len(long), MaxStringBytes, "a shared message is not changed")
	}
}

func TestNameThatIsTooLongIsNotEncoded(t *testing.T) {
	long := strings.Repeat("x", MaxStringBytes+1)
	require.Nil(t, AppendResponse(nil, 1, &kmsg.JoinGroupResponse{MemberID: long}))
	require.Nil(t, AppendRequest(nil, "test", 1, &kmsg.JoinGroupRequest{Group: long}))
}
