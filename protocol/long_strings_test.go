package protocol

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAStringThatIsTooLongToEncodeIsCut(t *testing.T) {
	long := strings.Repeat("é", 20_000)
	for _, version := range []int16{4, 7} {
		resp := &kmsg.CreateTopicsResponse{Version: version, Topics: []kmsg.CreateTopicsResponseTopic{{Topic: long, ErrorCode: 17, ErrorMessage: new(long)}}}
		frame := AppendResponse([]byte("kept"), 1, resp)
		require.Equal(t, "kept", string(frame[:4]))
		_, decoded, err := DecodeResponse(&kmsg.CreateTopicsRequest{Version: version}, frame[8:])
		require.NoError(t, err)
		got := decoded.(*kmsg.CreateTopicsResponse).Topics[0]
		require.EqualValues(t, 17, got.ErrorCode)
		require.True(t, got.Topic == long[:MaxStringBytes-1] && *got.ErrorMessage == got.Topic)
		require.True(t, resp.Topics[0].Topic == long && *resp.Topics[0].ErrorMessage == long, "the original is unchanged")
	}
	require.Greater(t, len(AppendRequest(nil, "", 1, &kmsg.DescribeGroupsRequest{Groups: []string{long}})), MaxStringBytes)
}
