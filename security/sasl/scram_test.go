package sasl

import (
	"context"
	"encoding/base64"
	"strings"
	"testing"
	"time"

	"github.com/dohle-io/dohle/security/sasl/sasltest"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/security"
)

// The exchange of RFC 7677, section 3: user "user", password "pencil".
func TestScramAgreesWithTheExampleOfTheStandard(t *testing.T) {
	m := Scrams[0]
	salt, err := base64.StdEncoding.DecodeString("W22ZaJ0SNY7soEsUEjb6gQ==")
	require.NoError(t, err)
	const nonce, proof = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0", "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
	const challenge = "r=" + nonce + ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"

	client := &scramClient{Scram: m, user: "user", password: Hide("pencil"), step: 1, nonce: "rOprNGfwEbeRWgbNEkqO", bare: "n=user,r=rOprNGfwEbeRWgbNEkqO"}
	final, _, err := client.Next([]byte(challenge))
	require.NoError(t, err)
	require.Equal(t, "c=biws,r="+nonce+",p="+proof, string(final))

	salted, err := m.Salted("pencil", salt, 4096)
	require.NoError(t, err)
	first, err := parseClientFirst("n,,n=user,r=rOprNGfwEbeRWgbNEkqO")
	require.NoError(t, err)
	server := &scramServer{scram: newScram(m, Node{}, nil), step: 1, first: first, challenge: serverFirst{nonce, salt, 4096},
		credential: m.Credential(salted, salt, 4096), identity: &security.Identity{Principal: "User:user"}}
	response, identity, err := server.Next(context.Background(), final)
	require.NoError(t, err)
	require.Equal(t, "User:user", identity.Principal)
	require.Equal(t, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=", string(response))
	_, done, err := client.Next(response)
	require.NoError(t, err)
	require.True(t, done)
}

// scramExchange logs alice in, with the client's messages changed on the way.
func scramExchange(t *testing.T, s Server, change func(step int, message string) string) error {
	t.Helper()
	c := &scramClient{Scram: Scrams[0], user: "alice", password: Hide("alice-secret")}
	var response []byte
	for step := 1; ; step++ {
		message, done, err := c.Next(response)
		if err != nil || done {
			return err
		}
		if response, _, err = s.Next(context.Background(), []byte(change(step, string(message)))); err != nil {
			return err
		}
	}
}

func TestScramRejectsMessagesOfAnotherExchange(t *testing.T) {
	m := newScram(Scrams[0], testNode(t), nil)
	require.NoError(t, scramExchange(t, m.Start(), func(_ int, s string) string { return s }))

	var recorded []string
	require.NoError(t, scramExchange(t, m.Start(), func(_ int, s string) string { recorded = append(recorded, s); return s }))
	general := sasltest.MessageOf(t, InvalidCredentials("SCRAM-SHA-256", nil))
	for name, change := range map[string]func(step int, s string) string{
		"another nonce":            func(step int, s string) string { return strings.Replace(s, "c=biws,r=", "c=biws,r=x", 1) },
		"another channel binding":  func(_ int, s string) string { return strings.Replace(s, "c=biws", "c=eSws", 1) },
		"with channel binding":     func(_ int, s string) string { return strings.Replace(s, "n,,", "p=tls-unique,,", 1) },
		"a shorter proof":          func(_ int, s string) string { before, _, _ := strings.Cut(s, ",p="); return before + ",p=AAAA" },
		"an unknown attribute m":   func(_ int, s string) string { return strings.Replace(s, "n,,", "n,,m=x,", 1) },
		"a name that is too long":  func(_ int, s string) string { return strings.Replace(s, "alice", strings.Repeat("a", MaxMessage), 1) },
		"a message without fields": func(int, string) string { return "n" },
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, general, sasltest.MessageOf(t, scramExchange(t, m.Start(), change)))
		})
	}
	err := scramExchange(t, m.Start(), func(_ int, s string) string { return strings.Replace(s, "n,,", "n,a=admin,", 1) })
	require.Equal(t, otherAuthorization, sasltest.MessageOf(t, err))

	s := m.Start()
	_, _, err = s.Next(context.Background(), []byte(recorded[0]))
	require.NoError(t, err)
	_, _, err = s.Next(context.Background(), []byte(recorded[1]))
	require.Equal(t, general, sasltest.MessageOf(t, err), "a replayed proof")

	s = m.Start()
	require.NoError(t, scramExchange(t, s, func(_ int, s string) string { return s }))
	_, _, err = s.Next(context.Background(), []byte(recorded[0]))
	require.Error(t, err, "a finished exchange cannot be continued")
}

// A name without a credential gets a challenge that looks like those of others, and the same one each time.
func TestScramChallengesUnknownUsers(t *testing.T) {
	m := newScram(Scrams[1], testNode(t), nil)
	challenge := func(user string) serverFirst {
		response, _, err := m.Start().Next(context.Background(), []byte("n,,n="+user+",r=abc"))
		require.NoError(t, err)
		c, err := parseServerFirst(string(response))
		require.NoError(t, err)
		return c
	}
	one, again, other := challenge("nobody"), challenge("nobody"), challenge("somebody")
	require.Equal(t, one.salt, again.salt)
	require.NotEqual(t, one.salt, other.salt)
	require.NotEqual(t, one.nonce, again.nonce)
	require.Regexp(t, "^[0-9a-z]{20,26}$", string(one.salt))
	require.EqualValues(t, MinIterations, one.iterations)
}

func TestDelegationTokensAuthenticateAsTheirOwner(t *testing.T) {
	node := testNode(t)
	log := func(id, key string, mechanism Mechanism) (*security.Identity, error) {
		m, _ := scramNamed(mechanism.Name())
		return sasltest.Authenticate(&scramClient{Scram: m, user: id, password: Hide(encodeBase64(TokenHMAC(key, id))), token: true}, mechanism.Start())
	}
	for _, m := range Scrams {
		s := newScram(m, node, newTokenCredentials("key", clock.Machine))
		for range 2 { // the second time with what the first one has derived
			identity, err := log("good", "key", s)
			require.NoError(t, err)
			require.Equal(t, "User:alice", identity.Principal)
			require.True(t, identity.Token)
			require.WithinDuration(t, clock.Machine.Now().Add(time.Hour), identity.Expires, time.Minute)
		}
		for name, id := range map[string]string{"expired": "old", "unknown": "none", "a user's name": "alice"} {
			_, err := log(id, "key", s)
			require.Error(t, err, name)
		}
		_, err := log("good", "forged", s)
		require.Error(t, err)
		_, err = log("good", "key", newScram(m, node, nil))
		require.Error(t, err, "tokens are off without a key")
		_, err = sasltest.Authenticate(&scramClient{Scram: m, user: "good", password: Hide(encodeBase64(TokenHMAC("key", "good")))}, s.Start())
		require.Error(t, err, "a token's id is no user")
	}
}

func TestScramClientsRejectServersThatDoNotKnowThePassword(t *testing.T) {
	start := func() (*scramClient, string) {
		c := &scramClient{Scram: Scrams[0], user: "alice", password: Hide("x")}
		_, _, err := c.Next(nil)
		require.NoError(t, err)
		return c, c.nonce
	}
	for name, response := range map[string]string{
		"another nonce": "r=other,s=AAAA,i=4096", "few iterations": "r=NONCEx,s=AAAA,i=1", "many iterations": "r=NONCEx,s=AAAA,i=2000000000",
		"no nonce of its own": "r=NONCE,s=AAAA,i=4096", "nothing": "",
	} {
		c, nonce := start()
		_, _, err := c.Next([]byte(strings.Replace(response, "NONCE", nonce, 1)))
		require.Error(t, err, name)
	}
	c, nonce := start()
	_, _, err := c.Next([]byte("r=" + nonce + "x,s=AAAA,i=4096"))
	require.NoError(t, err)
	_, done, err := c.Next([]byte("v=AAAA"))
	require.False(t, done)
	require.Error(t, err)
}

func FuzzScram(f *testing.F) {
	m := newScram(Scrams[0], testNode(f), newTokenCredentials("key", clock.Machine))
	f.Add("n,,n=alice,r=abc,tokenauth=true", "c=biws,r=abc,x=y,p=AAAA")
	f.Add("n,a=a=2Cb,n=a=2Cb,r=abc", "c=,r=,p=")
	f.Fuzz(func(t *testing.T, first, final string) {
		s := m.Start()
		if _, identity, err := s.Next(context.Background(), []byte(first)); err != nil || identity != nil {
			if identity != nil {
				t.Fatal("authenticated with only a name")
			}
			return
		}
		if _, identity, err := s.Next(context.Background(), []byte(final)); err == nil || identity != nil {
			t.Fatal("authenticated without a password")
		}
	})
}

// BenchmarkScramUnknownUser and BenchmarkScramWrongPassword take the same time, so that nobody finds out who exists.
func BenchmarkScramUnknownUser(b *testing.B)   { benchmarkRejected(b, "nobody") }
func BenchmarkScramWrongPassword(b *testing.B) { benchmarkRejected(b, "alice") }

func benchmarkRejected(b *testing.B, user string) {
	m := newScram(Scrams[0], testNode(b), nil)
	final := ",p=" + encodeBase64(make([]byte, 32))
	for b.Loop() {
		s := m.Start()
		response, _, err := s.Next(context.Background(), []byte("n,,n="+user+",r=abc"))
		if err != nil {
			b.Fatal(err)
		}
		nonce, _, _ := strings.Cut(string(response), ",")
		if _, _, err := s.Next(context.Background(), []byte("c=biws,"+nonce+final)); err == nil {
			b.Fatal("authenticated")
		}
	}
}
