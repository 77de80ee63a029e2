package sasl

import (
	"fmt"
	"sync"
	"testing"

	"github.com/dohle-io/dohle/security/sasl/sasltest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/metadata"
)

type values = sasltest.Values

// image has the SCRAM user alice with the password alice-secret, weak with too few iterations, and two tokens of alice.
func image(t testing.TB) *metadata.Image {
	d := metadata.NewDelta(metadata.Empty())
	apply := func(r metadata.Record) { require.NoError(t, d.Replay(1, 1, r)) }
	apply(&metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.LatestLevel)})
	for _, m := range Scrams {
		for user, iterations := range map[string]int32{"alice": 4096, "a,b=c": 4096, "weak": 1000} {
			salt := Salt([17]byte{1, 2, 3})
			salted, err := m.Salted(user+"-secret", salt, iterations)
			require.NoError(t, err)
			c := m.Credential(salted, salt, iterations)
			apply(&metadata.UserScramCredentialRecord{Name: user, Mechanism: m.Number, Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey, Iterations: iterations})
		}
	}
	now := clock.Machine.Now().UnixMilli()
	apply(&metadata.DelegationTokenRecord{TokenId: "good", Owner: "User:alice", MaxTimestamp: now + 7_200_000, ExpirationTimestamp: now + 3_600_000})
	apply(&metadata.DelegationTokenRecord{TokenId: "old", Owner: "User:alice", MaxTimestamp: now + 7_200_000, ExpirationTimestamp: now - 1})
	return d.Apply()
}

func testNode(t testing.TB) Node {
	img := image(t)
	return Node{Images: func() *metadata.Image { return img }, ClusterID: func() string { return "cluster" }, Clock: clock.Machine, FS: vfs.OS}
}

func TestNodesAuthenticateToEachOtherByPlainAndScram(t *testing.T) {
	view := values{
		"sasl.enabled.mechanisms":                        "SCRAM-SHA-256,PLAIN,SCRAM-SHA-512",
		"listener.name.x.plain.sasl.jaas.config":         plainModule + ` required username="admin" password="admin-secret" user_admin="admin-secret";`,
		"listener.name.x.scram-sha-256.sasl.jaas.config": scramModule + ` required username="alice" password="alice-secret";`,
		"listener.name.x.scram-sha-512.sasl.jaas.config": scramModule + ` required username="a,b=c" password="a,b=c-secret";`,
	}.View(t)
	node := testNode(t)
	mechanisms, err := Mechanisms(view, "X", node)
	require.NoError(t, err)
	require.Len(t, mechanisms, 3)
	for i, want := range []string{"User:alice", "User:admin", "User:a,b=c"} {
		newClient, err := NewClientFactory(view, "X", mechanisms[i].Name(), node)
		require.NoError(t, err)
		client, err := newClient("localhost")
		require.NoError(t, err)
		identity, err := sasltest.Authenticate(client, mechanisms[i].Start())
		require.NoError(t, err, want)
		require.Equal(t, want, identity.Principal)
		require.Equal(t, client.Name(), mechanisms[i].Name())
	}
}

// An unauthenticated client cannot learn which users exist, and the error that may be logged contains no secret.
func TestUnknownUsersAndWrongPasswordsGetTheSameResponse(t *testing.T) {
	plain := newPlain(map[string]Secret{"alice": Hide("alice-secret")})
	sha256 := newScram(Scrams[0], testNode(t), nil)
	for mechanism, client := range map[Mechanism]func(user, password string) Client{
		plain: func(user, password string) Client { return &plainClient{user: user, password: Hide(password)} },
		sha256: func(user, password string) Client {
			return &scramClient{Scram: Scrams[0], user: user, password: Hide(password)}
		},
	} {
		_, err := sasltest.Authenticate(client("alice", "canary"), mechanism.Start())
		wrong := sasltest.MessageOf(t, err)
		for _, name := range []string{"nobody", "weak"} {
			_, unknown := sasltest.Authenticate(client(name, name+"-secret"), mechanism.Start())
			require.Equal(t, wrong, sasltest.MessageOf(t, unknown))
			require.NotContains(t, unknown.Error(), "secret")
		}
		require.NotContains(t, err.Error(), "canary")
		_, err = sasltest.Authenticate(client("alice", "alice-secret"), mechanism.Start())
		require.NoError(t, err)
		for _, verb := range []string{"%v", "%+v", "%#v", "%s"} {
			require.NotContains(t, fmt.Sprintf(verb, client("alice", "canary")), "canary")
			require.NotContains(t, fmt.Sprintf(verb, mechanism), "secret")
		}
	}
	require.Equal(t, "Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256",
		sasltest.MessageOf(t, InvalidCredentials("SCRAM-SHA-256", nil)))
}

// One mechanism serves all clients of a listener at once.
func TestManyClientsAuthenticateAtOnce(t *testing.T) {
	tokens := newScram(Scrams[0], testNode(t), newTokenCredentials("key", clock.Machine))
	var group sync.WaitGroup
	for range 20 {
		group.Go(func() {
			for range 10 {
				_, err := sasltest.Authenticate(&scramClient{Scram: Scrams[0], user: "good", password: Hide(encodeBase64(TokenHMAC("key", "good"))), token: true}, tokens.Start())
				assert.NoError(t, err)
			}
		})
	}
	group.Wait()
}
