package kerberos

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dohle-io/dohle/security/sasl"
	"github.com/dohle-io/dohle/security/sasl/sasltest"

	"github.com/oiweiwei/gokrb5.fork/v9/crypto"
	gss "github.com/oiweiwei/gokrb5.fork/v9/gssapi"
	"github.com/oiweiwei/gokrb5.fork/v9/iana/etypeID"
	"github.com/oiweiwei/gokrb5.fork/v9/iana/flags"
	"github.com/oiweiwei/gokrb5.fork/v9/iana/keyusage"
	"github.com/oiweiwei/gokrb5.fork/v9/keytab"
	"github.com/oiweiwei/gokrb5.fork/v9/messages"
	"github.com/oiweiwei/gokrb5.fork/v9/types"
	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/cost"
	"github.com/dohle-io/dohle/security"
)

// A realm makes tickets as a KDC does, without a network. Its service is kafka/node1@R, whose keytab has keys of all types.
type realm struct {
	keys     *keytab.Keytab
	keytab   string
	provider Provider
}

func newRealm(t testing.TB) *realm {
	dir := t.TempDir()
	conf := filepath.Join(dir, "krb5.conf")
	require.NoError(t, os.WriteFile(conf, []byte("[libdefaults]\ndefault_realm = R\nclockskew = 60\n"), 0o600))
	t.Setenv("KRB5_CONFIG", conf)
	r := &realm{keytab: filepath.Join(dir, "kafka.keytab")}
	r.writeKeys(t, 1, "kafka/node1")
	return r
}

// writeKeys replaces the keytab by one with new keys.
func (r *realm) writeKeys(t testing.TB, version uint8, names ...string) {
	r.keys = keytab.New()
	for _, name := range names {
		for _, kind := range append([]int32{etypeID.RC4_HMAC}, aes...) {
			require.NoError(t, r.keys.AddEntry(name, "R", strings.Repeat("x", int(version)), time.Unix(1e9, 0), version, kind))
		}
	}
	data, err := r.keys.Marshal()
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(r.keytab, data, 0o600))
	require.NoError(t, os.Chtimes(r.keytab, time.Time{}, time.Unix(int64(version), 0)))
}

func (r *realm) config(more values) values {
	v := values{
		"sasl.enabled.mechanisms": "GSSAPI", "sasl.kerberos.service.name": "kafka",
		"listener.name.x.gssapi.sasl.jaas.config": sasl.KerberosModule + ` required useKeyTab=true storeKey=true keyTab="` + r.keytab + `" principal="kafka/node1@R";`,
	}
	for key, value := range more {
		v[key] = value
	}
	return v
}

func (r *realm) mechanism(t testing.TB, now clock.Clock, more values) sasl.Mechanism {
	node := testNode(t)
	node.Clock, node.Kerberos = now, &r.provider
	all, err := sasl.Mechanisms(r.config(more).View(t), "X", node)
	require.NoError(t, err)
	return all[0]
}

// An issue is what a ticket says.
type issue struct {
	client, service string
	kind            int32
	flags           []int
	from, to        time.Duration // from now on
}

func (r *realm) ticket(t testing.TB, change func(*issue)) *gssapiClient {
	i := issue{client: "alice@R", service: "kafka/node1@R", kind: aes[0], from: -time.Minute, to: time.Hour}
	if change != nil {
		change(&i)
	}
	client, service, now := parseKerberosName(i.client, ""), parseKerberosName(i.service, ""), clock.Machine.Now().UTC()
	bits := types.NewKrbFlags()
	types.SetFlags(&bits, i.flags)
	issued, key, err := messages.NewTicket(client.wire(), client.realm, service.wire(), service.realm, bits, r.keys, i.kind, 0, now.Add(i.from), now.Add(i.from), now.Add(i.to), now.Add(i.to))
	require.NoError(t, err)
	return &gssapiClient{ticket: ticket{issued, key, now.Add(i.to)}, name: client}
}

func TestKerberosUsersAuthenticateByTheirTickets(t *testing.T) {
	r := newRealm(t)
	m := r.mechanism(t, clock.Machine, values{"sasl.kerberos.principal.to.local.rules": "RULE:[2:$1.$2@$0](.*@OTHER)s/@.*//,DEFAULT"})
	for _, kind := range []int32{aes[0], aes[1], aes[3]} { // the library makes no session keys of the third kind
		identity, err := sasltest.Authenticate(r.ticket(t, func(i *issue) { i.kind = kind }), m.Start())
		require.NoError(t, err, kind)
		require.Equal(t, &security.Identity{Principal: "User:alice"}, identity)
	}
	identity, err := sasltest.Authenticate(r.ticket(t, func(i *issue) { i.client = "app/host@OTHER" }), m.Start())
	require.NoError(t, err)
	require.Equal(t, "User:app.host", identity.Principal)
}

// Clients with the libraries of MIT want to be sure of the server first, and may send a checksum before its text.
func TestServersProveWhoTheyAreIfTheClientAsks(t *testing.T) {
	r := newRealm(t)
	server, c := r.mechanism(t, clock.Machine, nil).Start(), r.ticket(t, nil)
	var sent types.Authenticator
	first := c.requestWith(t, func(a *types.Authenticator) {
		a.SubKey = types.EncryptionKey{}
		binary.LittleEndian.PutUint32(a.Cksum.Checksum[20:], gss.ContextFlagMutual|gss.ContextFlagSequence)
		sent = *a
	})
	c.context.key = c.ticket.key // without one of the client
	response, identity, err := server.Next(context.Background(), first)
	require.NoError(t, err)
	require.Nil(t, identity)
	body, err := openToken(response, replyToken)
	require.NoError(t, err)
	var reply messages.APRep
	require.NoError(t, reply.Unmarshal(body))
	require.NoError(t, reply.DecryptEncPart(c.ticket.key))
	require.Equal(t, sent.CTime.Unix(), reply.DecryptedEncPart.CTime.Unix())
	require.Equal(t, sent.Cusec, reply.DecryptedEncPart.Cusec)
	require.Empty(t, reply.DecryptedEncPart.Subkey)

	response, _, err = server.Next(context.Background(), nil)
	require.NoError(t, err)
	offer, err := c.context.unwrap(response)
	require.NoError(t, err)
	require.Equal(t, []byte{1, 1, 0, 0}, offer, "no security layer is offered, as in Apache Kafka")
	choice, err := c.context.wrap([]byte("\x01\x00\x00\x00somebody@R"))
	require.NoError(t, err)
	length := int(binary.BigEndian.Uint16(choice[4:]))
	binary.BigEndian.PutUint16(choice[6:], uint16(length))
	choice = slices.Concat(choice[:wrapHeader], choice[len(choice)-length:], choice[wrapHeader:len(choice)-length])
	response, identity, err = server.Next(context.Background(), choice)
	require.NoError(t, err)
	require.Nil(t, response, "after SaslHandshake v0, clients read on after authentication")
	require.Equal(t, "User:alice", identity.Principal)
	_, _, err = server.Next(context.Background(), choice)
	require.ErrorIs(t, err, sasl.ErrOrder)
}

// requestWith returns the client's first message with another authenticator.
func (c *gssapiClient) requestWith(t testing.TB, change func(*types.Authenticator)) []byte {
	token, err := c.request()
	require.NoError(t, err)
	body, err := openToken(token, requestToken)
	require.NoError(t, err)
	var r messages.APReq
	require.NoError(t, r.Unmarshal(body))
	require.NoError(t, r.DecryptAuthenticator(c.ticket.key))
	change(&r.Authenticator)
	plain, err := r.Authenticator.Marshal()
	require.NoError(t, err)
	return c.requestOf(t, plain)
}

// requestOf returns a first message with these bytes for an authenticator.
func (c *gssapiClient) requestOf(t testing.TB, plain []byte) []byte {
	encrypted, err := crypto.GetEncryptedData(plain, c.ticket.key, keyusage.AP_REQ_AUTHENTICATOR, 0)
	require.NoError(t, err)
	r := messages.APReq{PVNO: 5, MsgType: 14, APOptions: types.NewKrbFlags(), Ticket: c.ticket.Ticket, EncryptedAuthenticator: encrypted}
	body, err := r.Marshal()
	require.NoError(t, err)
	token, err := closeToken(body, requestToken)
	require.NoError(t, err)
	return token
}

// Every rejected client gets the same response. The cause is for the node's log.
func TestTicketsThatAreNotValidAreRejected(t *testing.T) {
	r := newRealm(t)
	m := r.mechanism(t, clock.Machine, nil)
	stranger := &realm{}
	stranger.keytab = filepath.Join(t.TempDir(), "other")
	stranger.writeKeys(t, 1, "kafka/node2")
	stranger.keys.Entries = append(stranger.keys.Entries, (&realm{keytab: stranger.keytab}).with(t, 3, "kafka/node1")...)
	for name, c := range map[string]struct {
		by     *realm
		change func(*issue)
		cause  string
	}{
		"expired":          {r, func(i *issue) { i.from, i.to = -time.Hour, -2*time.Minute }, "the ticket has expired"},
		"not valid yet":    {r, func(i *issue) { i.from = 2 * time.Minute }, "not valid yet"},
		"postdated":        {r, func(i *issue) { i.flags = []int{flags.Invalid} }, "not valid yet"},
		"another key":      {stranger, nil, "cannot be decrypted with the key in the keytab"},
		"another node":     {stranger, func(i *issue) { i.service = "kafka/node2@R" }, `the ticket is for "kafka/node2@R", but this node is kafka/node1@R`},
		"RC4":              {r, func(i *issue) { i.kind = etypeID.RC4_HMAC }, "only AES is accepted"},
		"another realm":    {r, func(i *issue) { i.client = "alice@OTHER" }, "no rule of sasl.kerberos.principal.to.local.rules"},
		"three parts":      {r, func(i *issue) { i.client = "alice/a/b@R" }, "Malformed Kerberos name"},
		"an odd name":      {r, func(i *issue) { i.client = "alice@R@R" }, "Malformed Kerberos name"},
		"nobody's name":    {r, func(i *issue) { i.client = "/@" }, "no rule"},
		"within the skew":  {r, func(i *issue) { i.from, i.to = 50*time.Second, 51*time.Second }, ""},
		"ended just now":   {r, func(i *issue) { i.from, i.to = -time.Hour, -50*time.Second }, ""},
		"a service's name": {r, func(i *issue) { i.client = "alice/host@R" }, ""},
	} {
		_, err := sasltest.Authenticate(c.by.ticket(t, c.change), m.Start())
		if c.cause == "" {
			require.NoError(t, err, name)
			continue
		}
		require.ErrorContains(t, err, c.cause, name)
		require.Equal(t, "Authentication failed during authentication due to invalid credentials with SASL mechanism GSSAPI", sasltest.MessageOf(t, err))
	}
}

// with returns keys without writing them to the realm's own keytab.
func (r *realm) with(t testing.TB, version uint8, name string) []keytab.Entry {
	r.writeKeys(t, version, name)
	for i := range r.keys.Entries {
		r.keys.Entries[i].KVNO, r.keys.Entries[i].KVNO8 = 1, 1
	}
	return r.keys.Entries
}

func TestClocksMayDifferALittle(t *testing.T) {
	r, now := newRealm(t), clock.NewMovable(clock.Machine)
	m := r.mechanism(t, now, nil)
	now.Advance(50 * time.Second)
	_, err := sasltest.Authenticate(r.ticket(t, nil), m.Start())
	require.NoError(t, err)
	now.Advance(20 * time.Second)
	_, err = sasltest.Authenticate(r.ticket(t, nil), m.Start())
	require.ErrorContains(t, err, "the clocks of client and node differ by 1m")
}

// An eavesdropper on a connection without TLS sees all the messages of an authentication exchange.
func TestAnAuthenticationCannotBeReplayed(t *testing.T) {
	r, now := newRealm(t), clock.NewMovable(clock.Machine)
	m, c := r.mechanism(t, now, nil), r.ticket(t, nil)
	first, _, err := c.Next(nil)
	require.NoError(t, err)
	_, _, err = m.Start().Next(context.Background(), slices.Clone(first))
	require.NoError(t, err)
	for _, listener := range []sasl.Mechanism{m, m, r.mechanism(t, now, nil)} {
		_, _, err = listener.Start().Next(context.Background(), slices.Clone(first))
		require.ErrorIs(t, err, errReplayed)
	}
	now.Advance(2 * time.Minute)
	_, _, err = m.Start().Next(context.Background(), first)
	require.ErrorContains(t, err, "the clocks", "it is too old by the time that it is forgotten")
}

func TestAuthenticatorsTakeLimitedMemory(t *testing.T) {
	var a authenticators
	now := time.Unix(600, 0)
	add := func(authenticator string, at time.Time) error {
		return a.add([]byte(authenticator), at, at, time.Minute)
	}
	require.NoError(t, add("one", now))
	a.count += maxAuthenticators - 1 // as if there were others
	require.ErrorContains(t, add("two", now), "too many GSSAPI authentications")
	require.ErrorIs(t, add("one", now), errReplayed)
	require.ErrorIs(t, a.add([]byte("one"), now, now.Add(time.Minute), time.Minute), errReplayed)
	require.NoError(t, add("two", now.Add(3*time.Minute)), "the first is forgotten")
	require.Equal(t, maxAuthenticators, a.count)
	require.Len(t, a.seen, 1)
}

func TestClientsCannotChooseASecurityLayer(t *testing.T) {
	r := newRealm(t)
	m := r.mechanism(t, clock.Machine, nil)
	for name, c := range map[string]struct {
		respond func(*gssContext) ([]byte, error)
		cause   string
	}{
		"encryption":       {func(c *gssContext) ([]byte, error) { return c.wrap([]byte{4, 0, 1, 0}) }, "security layer"},
		"nothing":          {func(c *gssContext) ([]byte, error) { return c.wrap(nil) }, "security layer"},
		"no message":       {func(c *gssContext) ([]byte, error) { return nil, nil }, "not a wrapped message"},
		"another number":   {func(c *gssContext) ([]byte, error) { c.sequence++; return c.wrap([]byte{1, 0, 0, 0}) }, "out of order"},
		"the server's own": {func(c *gssContext) ([]byte, error) { c.accepts = true; return c.wrap([]byte{1, 0, 0, 0}) }, "wrong side"},
		"another key": {func(c *gssContext) ([]byte, error) {
			c.key.KeyValue = slices.Clone(c.key.KeyValue)
			c.key.KeyValue[0]++
			return c.wrap([]byte{1, 0, 0, 0})
		}, "wrong checksum"},
	} {
		server, client := m.Start(), r.ticket(t, nil)
		first, _, err := client.Next(nil)
		require.NoError(t, err)
		_, _, err = server.Next(context.Background(), first)
		require.NoError(t, err)
		message, err := c.respond(client.context)
		require.NoError(t, err)
		_, identity, err := server.Next(context.Background(), message)
		require.ErrorContains(t, err, c.cause, name)
		require.Nil(t, identity)
	}
}

// The library reads beyond the end of messages that are too short.
func TestMalformedTokensAreRejected(t *testing.T) {
	r := newRealm(t)
	m, c := r.mechanism(t, clock.Machine, nil), r.ticket(t, nil)
	first, _, err := c.Next(nil)
	require.NoError(t, err)
	rejected := func(message []byte) {
		_, identity, err := m.Start().Next(context.Background(), message)
		require.Nil(t, identity)
		require.NotEmpty(t, sasltest.MessageOf(t, err))
	}
	for n := range first {
		rejected(slices.Clone(first[:n]))
	}
	rejected(make([]byte, sasl.MaxMessage+1))
	whole := c.ticket.EncPart.Cipher
	for n := range 40 {
		c.ticket.EncPart.Cipher = whole[:n]
		rejected(c.requestOf(t, nil))
	}
	c.ticket.EncPart.Cipher = whole
	name := c.ticket.SName
	c.ticket.SName.NameString = make([]string, 30_000)
	many := c.requestOf(t, nil)
	cost.Bounded(t, len(many), 64<<10, func() { rejected(many) })
	c.ticket.SName = name
	rejected(c.requestOf(t, []byte("no authenticator")))
	rejected(c.requestWith(t, func(a *types.Authenticator) { a.Cksum = types.Checksum{CksumType: 0x8003, Checksum: make([]byte, 20)} }))
	rejected(c.requestWith(t, func(a *types.Authenticator) { a.CName.NameString = []string{"ALICE"} }))
	rejected(c.requestWith(t, func(a *types.Authenticator) { a.SubKey.KeyType = etypeID.RC4_HMAC }))
	_, err = sasltest.Authenticate(r.ticket(t, nil), m.Start())
	require.NoError(t, err)
}

func TestNewKeysAreUsedWithoutARestart(t *testing.T) {
	r := newRealm(t)
	m := r.mechanism(t, clock.Machine, nil)
	for version := uint8(2); version < 4; version++ {
		r.writeKeys(t, version, "kafka/node1")
		_, err := sasltest.Authenticate(r.ticket(t, nil), m.Start())
		require.NoError(t, err)
	}
	require.NoError(t, os.WriteFile(r.keytab, []byte("half a file"), 0o600))
	_, err := sasltest.Authenticate(r.ticket(t, nil), m.Start())
	require.NoError(t, err, "the old keys stay in use")
}

func FuzzGSSAPI(f *testing.F) {
	r := newRealm(f)
	m, c := r.mechanism(f, clock.Machine, nil), r.ticket(f, nil)
	first, _, err := c.Next(nil)
	require.NoError(f, err)
	body, err := openToken(first, requestToken)
	require.NoError(f, err)
	var request messages.APReq
	require.NoError(f, request.Unmarshal(body))
	require.NoError(f, request.DecryptAuthenticator(c.ticket.key))
	authenticator, err := request.Authenticator.Marshal()
	require.NoError(f, err)
	choice, err := c.context.wrap([]byte{1, 0, 0, 0})
	require.NoError(f, err)
	whole := c.ticket.EncPart.Cipher
	c.ticket.EncPart.Cipher = whole[:30] // nobody can change an encrypted text and keep it valid, and the fuzzer is quick with short ones
	f.Add(c.requestOf(f, nil), authenticator, choice)
	c.ticket.EncPart.Cipher = whole
	f.Add([]byte{0x60, 0x84, 0xff, 0xff, 0xff, 0xff}, []byte{0x62, 0}, choice[:20])
	f.Fuzz(func(t *testing.T, token, authenticator, choice []byte) {
		m.(*gssapi).seen = &authenticators{} // so that a message can come twice
		for _, messages := range [][][]byte{{token}, {c.requestOf(t, authenticator), nil, choice}} {
			server := m.Start()
			for _, message := range messages {
				var err error
				cost.Bounded(t, len(message), 64<<10, func() { _, _, err = server.Next(context.Background(), slices.Clone(message)) })
				if authErr := new(security.AuthError); err != nil && !errors.As(err, &authErr) {
					t.Fatalf("%v is not a rejection", err)
				}
			}
		}
	})
}
