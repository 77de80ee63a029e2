package oauth

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"errors"
	"math/big"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dohle-io/dohle/security/sasl"
	"github.com/dohle-io/dohle/security/sasl/sasltest"

	"github.com/golang-jwt/jwt/v5"
	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/vfs"
)

// A provider signs tokens with a key of each kind.
type provider struct {
	rsa *rsa.PrivateKey
	ec  *ecdsa.PrivateKey
	ed  ed25519.PrivateKey
}

func newProvider(t testing.TB) provider {
	r, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	e, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	_, d, err := ed25519.GenerateKey(rand.Reader)
	require.NoError(t, err)
	return provider{r, e, d}
}

func (p provider) keySet(t testing.TB) []byte {
	text := func(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }
	point, err := p.ec.PublicKey.Bytes()
	require.NoError(t, err)
	b, err := json.Marshal(map[string]any{"keys": []map[string]string{
		{"kty": "RSA", "kid": "r", "use": "sig", "n": text(p.rsa.N.Bytes()), "e": text(big.NewInt(int64(p.rsa.E)).Bytes())},
		{"kty": "EC", "kid": "e", "alg": "ES256", "crv": "P-256", "x": text(point[1:33]), "y": text(point[33:])},
		{"kty": "OKP", "kid": "d", "crv": "Ed25519", "x": text(p.ed.Public().(ed25519.PublicKey))},
		{"kty": "RSA", "kid": "enc", "use": "enc", "n": text(p.rsa.N.Bytes()), "e": "AQAB"},
		{"kty": "oct", "kid": "o", "k": "AAAA"},
	}})
	require.NoError(t, err)
	return b
}

func claims() jwt.MapClaims {
	now := clock.Machine.Now()
	return jwt.MapClaims{"sub": "alice", "aud": []string{"other", "kafka"}, "iss": "https://id.example.com", "iat": now.Unix(), "exp": now.Add(time.Hour).Unix(), "scope": "a b"}
}

func sign(t testing.TB, method jwt.SigningMethod, key any, kid string, c jwt.MapClaims) string {
	token := jwt.NewWithClaims(method, c)
	if kid != "" {
		token.Header["kid"] = kid
	}
	s, err := token.SignedString(key)
	require.NoError(t, err)
	return s
}

// signText signs a token whose header and claims are any JSON text.
func signText(t testing.TB, p provider, header, claims string) string {
	text := base64.RawURLEncoding.EncodeToString([]byte(header)) + "." + base64.RawURLEncoding.EncodeToString([]byte(claims))
	signature, err := jwt.SigningMethodRS256.Sign(text, p.rsa)
	require.NoError(t, err)
	return text + "." + base64.RawURLEncoding.EncodeToString(signature)
}

func signedMechanism(t testing.TB, p provider, more values) sasl.Mechanism {
	path := filepath.Join(t.TempDir(), "keys.json")
	require.NoError(t, vfs.WriteFile(vfs.OS, path, p.keySet(t), false))
	v := values{
		"sasl.enabled.mechanisms":                      "OAUTHBEARER",
		"listener.name.x.oauthbearer.sasl.jaas.config": sasl.OAuthBearerModule + " required;",
		"sasl.oauthbearer.jwks.endpoint.url":           "file://" + path,
		"sasl.oauthbearer.expected.audience":           "kafka,kafka2",
		"sasl.oauthbearer.expected.issuer":             "https://id.example.com",
	}
	for key, value := range more {
		v[key] = value
	}
	mechanisms, err := sasl.Mechanisms(v.View(t), "X", testNode(t))
	require.NoError(t, err)
	return mechanisms[0]
}

func TestTokensAreCheckedWithTheProvidersKeys(t *testing.T) {
	p := newProvider(t)
	m := signedMechanism(t, p, nil)
	with := func(name string, value any) jwt.MapClaims {
		c := claims()
		if c[name] = value; value == nil {
			delete(c, name)
		}
		return c
	}
	now := clock.Machine.Now()
	rs := func(c jwt.MapClaims) string { return sign(t, jwt.SigningMethodRS256, p.rsa, "r", c) }
	late := with("exp", now.Add(-10*time.Second).Unix())
	late["iat"] = now.Add(-time.Hour).Unix()
	for name, token := range map[string]string{
		"RS256": rs(claims()), "PS512": sign(t, jwt.SigningMethodPS512, p.rsa, "r", claims()), "no key id": sign(t, jwt.SigningMethodRS256, p.rsa, "", claims()),
		"ES256": sign(t, jwt.SigningMethodES256, p.ec, "e", claims()), "EdDSA": sign(t, jwt.SigningMethodEdDSA, p.ed, "d", claims()),
		"expired within the skew": rs(late), "one audience": rs(with("aud", "kafka2")), "no scope": rs(with("scope", nil)),
	} {
		identity, err := sasltest.Authenticate(&oauthbearerClient{token: sasl.Hide(token)}, m.Start())
		require.NoError(t, err, name)
		require.Equal(t, "User:alice", identity.Principal)
		require.False(t, identity.Expires.IsZero())
	}
	public, err := json.Marshal(p.rsa.PublicKey)
	require.NoError(t, err)
	other := newProvider(t)
	good := rs(claims())
	const header = `{"alg":"RS256","kid":"r"}`
	plain, err := json.Marshal(with("list", []any{1, map[string]int{"sub": 1}, map[string]int{"sub": 2}}))
	require.NoError(t, err)
	text := strings.TrimSuffix(string(plain), "}")
	_, err = sasltest.Authenticate(&oauthbearerClient{token: sasl.Hide(signText(t, p, header, text+"}"))}, m.Start())
	require.NoError(t, err)
	for name, token := range map[string]string{
		"alg none":              sign(t, jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, "r", claims()),
		"HMAC of a public key":  sign(t, jwt.SigningMethodHS256, public, "r", claims()),
		"HMAC of a listed key":  sign(t, jwt.SigningMethodHS256, []byte{0, 0, 0}, "o", claims()),
		"foreign key":           sign(t, jwt.SigningMethodRS256, other.rsa, "r", claims()),
		"unknown key":           sign(t, jwt.SigningMethodRS256, p.rsa, "../../etc/passwd", claims()),
		"key for encryption":    sign(t, jwt.SigningMethodRS256, p.rsa, "enc", claims()),
		"key of another kind":   sign(t, jwt.SigningMethodES256, p.ec, "r", claims()),
		"expired":               rs(with("exp", now.Add(-time.Minute).Unix())),
		"without an end":        rs(with("exp", nil)),
		"not yet valid":         rs(with("nbf", now.Add(time.Minute).Unix())),
		"without a start":       rs(with("iat", nil)),
		"wrong audience":        rs(with("aud", "other")),
		"no audience":           rs(with("aud", nil)),
		"wrong issuer":          rs(with("iss", "https://id.example.com.evil")),
		"no issuer":             rs(with("iss", nil)),
		"no subject":            rs(with("sub", nil)),
		"blank subject":         rs(with("sub", " ")),
		"subject of other type": rs(with("sub", 5)),
		"blank scope":           rs(with("scope", []string{"a", ""})),
		"critical header":       signText(t, p, `{"alg":"RS256","kid":"r","crit":["zzz"],"zzz":1}`, text+"}"),
		"header twice":          signText(t, p, `{"alg":"RS256","kid":"r","kid":"r"}`, text+"}"),
		"subject twice":         signText(t, p, header, text+`,"sub":"admin"}`),
		"twice, nested":         signText(t, p, header, text+`,"x":[{"y":{"z":1,"z":1}}]}`),
		"issued after its end":  rs(with("iat", now.Add(2*time.Hour).Unix())),
		"starts after its end":  rs(jwt.MapClaims{"sub": "alice", "aud": "kafka", "iss": "https://id.example.com", "iat": now.Unix(), "exp": now.Add(5 * time.Second).Unix(), "nbf": now.Add(15 * time.Second).Unix()}),
		"changed":               good[:len(good)-8] + "AAAAAAAA",
		"no token":              "abc",
	} {
		_, err := sasltest.Authenticate(&oauthbearerClient{token: sasl.Hide(token)}, m.Start())
		require.Equal(t, `{"status":"invalid_token"}`, sasltest.MessageOf(t, err), name)
		require.NotContains(t, err.Error(), token, name)
	}
}

func TestAudienceAndIssuerMustBeCheckedOrGivenUp(t *testing.T) {
	p := newProvider(t)
	open := signedMechanism(t, p, values{"sasl.oauthbearer.expected.audience": "", "sasl.oauthbearer.allow.unverified.audience": "true", "sasl.oauthbearer.sub.claim.name": "iss"})
	c := claims()
	c["aud"] = "anything"
	identity, err := sasltest.Authenticate(&oauthbearerClient{token: sasl.Hide(sign(t, jwt.SigningMethodRS256, p.rsa, "r", c))}, open.Start())
	require.NoError(t, err)
	require.Equal(t, "User:https://id.example.com", identity.Principal)
}

func TestOauthbearerMessages(t *testing.T) {
	m := &oauthbearer{func(_ context.Context, token string) (access, error) {
		if token == "narrow" {
			return access{}, &insufficientScope{"[a]"}
		}
		return access{subject: token}, nil
	}}
	general := sasltest.MessageOf(t, sasl.InvalidCredentials("OAUTHBEARER", nil))
	for message, want := range map[string]string{
		"n,,\x01auth=Bearer alice\x01\x01":               "",
		"n,a=alice,\x01auth=bearer   alice\x01\x01":      "",
		"n,,\x01x=y\x01auth=Bearer alice\x01z=1\x01\x01": "",
		"n,a=bob,\x01auth=Bearer alice\x01\x01":          "Authentication failed: Client requested an authorization id (bob) that is different from the token's principal name (alice)",
		"n,,\x01auth=Basic alice\x01\x01":                general,
		"n,,\x01auth=Bearer \x01\x01":                    general,
		"n,,\x01auth=Bearer alice\x01":                   general,
		"n,,\x01auth=Bearer a b\x01\x01":                 general,
		"n,,\x01x1=y\x01\x01":                            general,
		"n,,\x01\x01":                                    general,
		"y,,\x01auth=Bearer alice\x01\x01":               general,
		"":                                               general,
		strings.Repeat("x", maxToken+1):                  general,
	} {
		_, identity, err := m.Start().Next(context.Background(), []byte(message))
		if want == "" {
			require.NoError(t, err, message)
			require.Equal(t, "User:alice", identity.Principal)
			continue
		}
		require.Nil(t, identity)
		require.Equal(t, want, sasltest.MessageOf(t, err), message)
	}
	_, err := sasltest.Authenticate(&oauthbearerClient{token: sasl.Hide("narrow")}, m.Start())
	require.Equal(t, `{"status":"insufficient_scope", "scope":"[a]"}`, sasltest.MessageOf(t, err))
}

func TestKeySetsAreLoadedAgainWhenKeysChange(t *testing.T) {
	now := clock.NewMovable(clock.Machine)
	p, q := newProvider(t), newProvider(t)
	text, err, loads := p.keySet(t), error(nil), 0
	s := newKeySet(func(context.Context) ([]byte, error) { loads++; return text, err }, now, time.Hour)
	find := func(id string) ([]crypto.PublicKey, error) { return s.find(context.Background(), id, "RS256") }

	_, got := find("r")
	require.NoError(t, got)
	for range 100 {
		_, got = find("new")
		require.ErrorContains(t, got, "no such key")
	}
	require.Equal(t, 1, loads, "unknown keys, which anybody can name, don't load at will")

	text = []byte(strings.Replace(string(q.keySet(t)), `"r"`, `"new"`, 1))
	now.Advance(retryGap)
	_, got = find("new")
	require.NoError(t, got)
	require.Equal(t, 2, loads)

	err = errors.New("down")
	now.Advance(time.Hour)
	_, got = find("new")
	require.NoError(t, got, "the old keys stay while the provider is down")
	_, got = find("r")
	require.ErrorContains(t, got, "down")
	require.Equal(t, 3, loads)

	for _, bad := range []string{"", "{}", `{"keys":[{"kty":"RSA","n":"AQAB","e":"AQAB"}]}`, `{"keys":[{"kty":"EC","crv":"P-256","x":"AAAA","y":"AAAA"}]}`, strings.Repeat(" ", maxKeySet+1)} {
		_, got := parseKeySet([]byte(bad))
		require.Error(t, got)
	}
}

func TestTokensAreFetchedWithAClientIDAndKept(t *testing.T) {
	p, asked := newProvider(t), 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, password, _ := r.BasicAuth()
		if asked++; r.URL.Path != "/token" || id != "node" || password != "node-secret" || r.FormValue("grant_type") != "client_credentials" || r.FormValue("scope") != "kafka" {
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
			return
		}
		_ = json.NewEncoder(w).Encode(map[string]string{"access_token": sign(t, jwt.SigningMethodRS256, p.rsa, "r", claims())})
	}))
	defer server.Close()
	newClient := func(password string) sasl.ClientFactory {
		view := values{
			"listener.name.x.oauthbearer.sasl.jaas.config":                  sasl.OAuthBearerModule + ` required clientId="node" clientSecret="` + password + `" scope=kafka extension_logicalCluster="c";`,
			"listener.name.x.oauthbearer.sasl.login.callback.handler.class": tokenCallbackHandler,
			"sasl.oauthbearer.token.endpoint.url":                           server.URL + "/token",
		}.View(t)
		l, err := sasl.NewClientFactory(view, "x", "OAUTHBEARER", testNode(t))
		require.NoError(t, err)
		return l
	}
	good := newClient("node-secret")
	for range 3 {
		client, err := good("localhost")
		require.NoError(t, err)
		identity, err := sasltest.Authenticate(client, signedMechanism(t, p, nil).Start())
		require.NoError(t, err)
		require.Equal(t, "User:alice", identity.Principal)
	}
	require.Equal(t, 1, asked)
	_, err := newClient("canary")("localhost")
	require.ErrorContains(t, err, "307")
	require.NotContains(t, err.Error(), "canary")
	require.Equal(t, 2, asked, "redirects are not followed")
}

func TestUnsecuredTokensHaveTheirOwnRules(t *testing.T) {
	m, err := sasl.ParseJAAS(`m required unsecuredValidatorRequiredScope="read write" unsecuredValidatorPrincipalClaimName=who unsecuredLoginStringClaim_who=alice
		unsecuredLoginListClaim_scope="|read|write" unsecuredLoginNumberClaim_n="2.5" unsecuredLoginLifetimeSeconds="60";`)
	require.NoError(t, err)
	now := clock.NewMovable(clock.Machine)
	u, err := newUnsecuredTokens(m, now)
	require.NoError(t, err)
	token, err := unsecuredToken(m, now.Now())
	require.NoError(t, err)
	got, err := u.check(context.Background(), token)
	require.NoError(t, err)
	require.Equal(t, "alice", got.subject)

	m.Options["unsecuredLoginListClaim_scope"] = sasl.Hide("|read")
	narrow, err := unsecuredToken(m, now.Now())
	require.NoError(t, err)
	_, err = u.check(context.Background(), narrow)
	require.ErrorAs(t, err, new(*insufficientScope))

	signed := sign(t, jwt.SigningMethodHS256, []byte("x"), "", claims())
	for _, bad := range []string{signed, token + "AAAA", "a.b.", ".."} {
		_, err = u.check(context.Background(), bad)
		require.Error(t, err)
	}
	now.Advance(time.Minute)
	_, err = u.check(context.Background(), token)
	require.Error(t, err, "expired")
}

func FuzzOauthbearer(f *testing.F) {
	p := newProvider(f)
	m := signedMechanism(f, p, nil)
	f.Add("n,a=x,\x01auth=Bearer " + sign(f, jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, "r", claims()) + "\x01k=v\x01\x01")
	f.Fuzz(func(t *testing.T, message string) {
		if _, identity, _ := m.Start().Next(context.Background(), []byte(message)); identity != nil {
			t.Fatal("authenticated without the provider's signature")
		}
	})
}

func FuzzKeySet(f *testing.F) {
	f.Add(newProvider(f).keySet(f))
	f.Fuzz(func(t *testing.T, text []byte) {
		keys, err := parseKeySet(text)
		if err == nil && len(keys) == 0 {
			t.Fatal("no keys and no error")
		}
	})
}
