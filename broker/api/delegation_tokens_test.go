package api

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/security/sasl"
)

func TestDelegationTokensAreShownToThoseWhomTheyConcern(t *testing.T) {
	file, err := config.NewStatic(map[string]string{"node.id": "1", "process.roles": "broker", "controller.listener.names": "CONTROLLER",
		"controller.quorum.bootstrap.servers": "localhost:1", "listeners": "PLAINTEXT://localhost:9092", "delegation.token.secret.key": "key"})
	require.NoError(t, err)
	d := metadata.NewDelta(metadata.Empty())
	for _, r := range []metadata.Record{&metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.LatestLevel)},
		&metadata.DelegationTokenRecord{TokenId: "1", Owner: "User:alice", Requester: "User:admin", Renewers: []string{"User:bob"}, MaxTimestamp: 9},
		&metadata.DelegationTokenRecord{TokenId: "2", Owner: "User:carol", Requester: "User:carol", MaxTimestamp: 9}} {
		require.NoError(t, d.Replay(1, 1, r))
	}
	h := &Handlers{Config: file, Images: NewImages()}
	h.Images.Publish(d.Apply())
	table := NewDispatcher([]API{describeDelegationToken}, h)
	ask := func(c *server.Ctx, owners ...kmsg.DescribeDelegationTokenRequestOwner) *kmsg.DescribeDelegationTokenResponse {
		row, _ := table.Lookup(41, false)
		req := kmsg.NewPtrDescribeDelegationTokenRequest()
		req.Version, req.Owners = 3, owners
		return row.Handle(c, req).Message().(*kmsg.DescribeDelegationTokenResponse)
	}
	for who, want := range map[string]int{"User:alice": 1, "User:admin": 1, "User:bob": 1, "User:carol": 1, "User:dave": 0} {
		got := ask(&server.Ctx{Principal: who}).TokenDetails
		require.Len(t, got, want, who)
		if want > 0 {
			require.Equal(t, sasl.TokenHMAC("key", got[0].TokenID), got[0].HMAC)
		}
	}
	carol := kmsg.DescribeDelegationTokenRequestOwner{PrincipalType: "User", PrincipalName: "carol"}
	require.Empty(t, ask(&server.Ctx{Principal: "User:alice"}, carol).TokenDetails)

	for name, c := range map[string]*server.Ctx{
		"authenticated with a token": {Principal: "User:alice", Token: true},
		"plaintext":                  {Principal: "User:alice", Listener: "PLAINTEXT", Conn: &server.ConnState{}},
		"unknown listener":           {Principal: "User:alice", Listener: "OTHER", Conn: &server.ConnState{}},
	} {
		require.Equal(t, kerr.DelegationTokenRequestNotAllowed.Code, ask(c).ErrorCode, name)
	}
}

func TestATokenForHalfAnOwnerIsRejectedAsInKafka(t *testing.T) {
	req := kmsg.NewPtrCreateDelegationTokenRequest()
	req.Version, req.OwnerPrincipalName = 3, kmsg.StringPtr("alice")
	resp := createDelegationToken.onBroker(&Dispatcher{h: &Handlers{}}, &server.Ctx{Principal: "User:alice"}, req)
	require.Equal(t, kerr.UnknownServerError.Code, resp.Message().(*kmsg.CreateDelegationTokenResponse).ErrorCode)
}
