package scscf_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
)

// registerAs returns a REGISTER for alice with the given credentials.
func (b *bench) registerAs(user, password, uri, realm string, headers ...string) *sipmsg.Message {
	m := b.registerRequest("alice", alice, headers...)
	m.Set(sipmsg.Authorization, b.credentials(user, password, uri, realm))
	return m
}

func TestEveryRefusedRegisterHasItsCause(t *testing.T) {
	const contact = "Contact: <sip:a@192.0.2.1>"
	type request = func(*bench) *sipmsg.Message
	with := func(headers ...string) request {
		return func(b *bench) *sipmsg.Message { return b.registerRequest("alice", alice, headers...) }
	}
	authorization := func(edit func(b *bench, value string) string) request {
		return func(b *bench) *sipmsg.Message {
			m := b.registerRequest("alice", alice)
			v, _ := m.Value(sipmsg.Authorization)
			m.Set(sipmsg.Authorization, edit(b, v))
			return m
		}
	}
	replace := func(from, to string) request {
		return authorization(func(_ *bench, v string) string { return strings.Replace(v, from, to, 1) })
	}
	after := func(change func(*bench)) request {
		return func(b *bench) *sipmsg.Message { change(b); return b.registerRequest("alice", alice, contact) }
	}
	for _, tt := range []struct {
		request request
		status  int
		want    string
	}{
		{with(contact, "Expires: 30"), 423, "register for 30 s, and sip.min_expires is 60 (423)"},
		{with("Require: gruu"), 420, `requires "gruu"`},
		{with("Contact: *"), 400, "Contact: * with another Contact or without Expires: 0"},
		{with("Contact: <mailto:a@x>"), 400, `"mailto:a@x" is not a SIP URI`},
		{with("Contact: <sip:" + strings.Repeat("a", 1100) + "@x>"), 400, "more than 1024 bytes"},
		{with("Contact: <sip:a@127.0.0.1>"), 400, "an address of the cluster"},
		{with("Contact: <sip:a\u202e"), 400, `"<sip:a\u202e" is malformed`},
		{with(contact + ";q=7"), 400, `q="7"`},
		{with(contact+`;+sip.instance="<urn:1>";reg-id=0`, "Supported: outbound"), 400, `reg-id="0"`},
		{with(contact+`;+sip.instance="<urn:1>";reg-id=1`, "Supported: outbound"), 439, "does not support outbound"},
		{with(contact, "Call-ID: "+strings.Repeat("c", 600)), 400, "Call-ID has more than 512 bytes"},
		{with(contact, "Path: "), 421, "no Path"},
		{with(contact, "CSeq: 1 REGISTER"), 500, "has CSeq 1, and an earlier one with the same Call-ID had 2"},
		{with(contact + strings.Repeat(", <sip:b@x>", 32)), 403, "more than 32 contacts"},
		{replace("algorithm=MD5", "algorithm=MD5-sess"), 401, `algorithm "MD5-sess", which is not supported`},
		{replace(`cnonce="c"`, `cnonce="c`), 400, "Authorization header is malformed"},
		{replace("qop=auth", "qop=auth-int"), 400, `qop="auth-int"`},
		{replace(`uri="sip:ims.test"`, `uri="sip:other.test"`), 400, `digest URI "sip:other.test"`},
		{replace(`realm="ims.test"`, `realm="asterisk"`), 401, `realm "asterisk", not "ims.test"`},
		{replace("algorithm=MD5", "algorithm=AKAv1-MD5"), 401, "has no SIM keys"},
		{authorization(func(b *bench, _ string) string {
			c := digest.Credentials{Nonce: b.nonce, URI: "sip:ims.test", Algorithm: digest.MD5}
			return fmt.Sprintf(`Digest username="alice", realm="ims.test", nonce=%q, uri=%q, response=%q`,
				c.Nonce, c.URI, c.Expected("REGISTER", digest.HA1(digest.MD5, "alice", "ims.test", "alice")))
		}), 401, "sip.digest_without_qop is false"},
		{after(func(b *bench) {
			b.Sleep(digest.DefaultLifetime + time.Second)
			for range 5 {
				b.ask(b.i, b.registerRequest("alice", alice))
			}
		}), 403, "stale nonce"},
		{after(func(b *bench) { b.hss.auth = errors.New("no route") }), 504, "HSS query failed: no route"},
		{after(func(b *bench) { b.hss.assignment = errors.New("timeout") }), 504, "HSS query failed: timeout"},
		{after(func(b *bench) { b.Subscriber("alice", "!"+alice) }), 403, `"sip:alice@ims.test" is barred`},
		{after(func(b *bench) {
			b.Apply(state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{
				{IMPI: "alice", Identities: []state.Identity{{URI: alice}}},
			}}})
		}), 401, "neither a password nor SIM keys"},
	} {
		run(t, tt.want, func(t *testing.T, b *bench) {
			if resp := b.register("alice", alice, contact); resp.Status() != 200 {
				t.Fatalf("the first REGISTER: %s", resp.Bytes())
			}
			b.Sleep(time.Second)
			resp := b.ask(b.i, tt.request(b))
			if got := b.r.Refused("alice"); resp.Status() != tt.status || !strings.Contains(got.Why, tt.want) || !got.At.Equal(time.Now()) {
				t.Errorf("%d because %+v, want %d because %s", resp.Status(), got, tt.status, tt.want)
			}
			if strings.Contains(string(resp.Bytes()), tt.want) {
				t.Errorf("the phone is told the cause:\n%s", resp.Bytes())
			}
		})
	}
}

// The time of a successful registration is what outdates a refusal at another worker.
func TestARegistrationOutdatesRefusals(t *testing.T) {
	run(t, "also after a failover and after its expiry", func(t *testing.T, b *bench) {
		b.register("alice", alice, "Contact: <sip:a@192.0.2.1>;expires=5")
		b.Sleep(time.Second)
		b.register("alice", alice, "Contact: <sip:a@192.0.2.1>;expires=120")
		registered := time.Now()
		expect := func(when string) {
			t.Helper()
			if got := b.r.Refused("alice"); got.Why != "" || !got.At.Equal(registered) {
				t.Errorf("%s: %+v, want no cause and the time %v", when, got, registered)
			}
		}
		expect("at once")
		b.start()
		expect("after a failover")
		b.Sleep(3 * time.Minute)
		expect("after the expiry")
	})
	run(t, "but its expiry leaves a later refusal", func(t *testing.T, b *bench) {
		b.register("alice", alice, "Contact: <sip:a@192.0.2.1>;expires=120")
		b.Sleep(time.Second)
		b.register("alice", alice, "Contact: <sip:a@192.0.2.1>;expires=5")
		b.Sleep(3 * time.Minute)
		if got := b.r.Refused("alice"); !strings.Contains(got.Why, "423") {
			t.Errorf("%+v, want the 423", got)
		}
	})
}
