package scscf_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
)

const (
	extensionIMPI = "1001@" + cscftest.Domain
	extensionAOR  = "sip:" + extensionIMPI
)

// hashesOf returns the hashes of the password "secret" for a user name.
func hashesOf(username string, algorithms ...digest.Algorithm) state.HA1 {
	h := state.HA1{}
	for _, alg := range algorithms {
		h[string(alg)] = digest.HA1(alg, username, cscftest.Domain, "secret")
	}
	return h
}

func (b *bench) putExtension(full, short state.HA1) {
	b.Apply(state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{
		IMPI: extensionIMPI, Realm: cscftest.Domain, Identities: []state.Identity{{URI: extensionAOR}}, HA1: full, ShortHA1: short,
	}}}})
}

// registerWithHA1 answers a fresh challenge for an AOR and returns the final status.
func (b *bench) registerWithHA1(aor, username string, alg digest.Algorithm, ha1 string) int {
	b.t.Helper()
	b.nonce = ""
	b.challenged(b.ask(b.i, b.registerRequest(username, aor)))
	c := digest.Credentials{Nonce: b.nonce, URI: "sip:" + cscftest.Domain, Algorithm: alg, QOP: "auth", CNonce: "c", NC: "00000001"}
	m := b.registerRequest(username, aor, "Contact: <sip:1001@192.0.2.1>")
	m.Set(sipmsg.Authorization, fmt.Sprintf(
		`Digest username=%q, realm=%q, nonce=%q, uri=%q, qop=auth, cnonce="c", nc=00000001, response=%q, algorithm=%s`,
		username, cscftest.Domain, c.Nonce, c.URI, c.Expected("REGISTER", ha1), alg))
	return b.ask(b.i, m).Status()
}

func TestDigestUserNames(t *testing.T) {
	for _, alg := range digest.Algorithms {
		full, short := hashesOf(extensionIMPI, alg), hashesOf("1001", alg)
		for _, tt := range []struct {
			name               string
			full, short        state.HA1
			username, password string
			want               int
		}{
			{"the short name", full, short, "1001", "secret", 200},
			{"the IMPI", full, short, extensionIMPI, "secret", 200},
			{"the short name with a wrong password", full, short, "1001", "guess", 401},
			{"the short name of another subscriber", full, short, "alice", "secret", 401},
			{"the short name in another domain", full, short, "1001@elsewhere.test", "secret", 401},
			{"the IMPI where only its hash is stored", full, nil, extensionIMPI, "secret", 200},
			{"the short name where only the IMPI's hash is stored", full, nil, "1001", "secret", 401},
			{"the short name where only its hash is stored", nil, short, "1001", "secret", 200},
			{"the IMPI where only the short name's hash is stored", nil, short, extensionIMPI, "secret", 401},
			{"the short name where its hash was stored as the IMPI's", short, nil, "1001", "secret", 200},
		} {
			run(t, fmt.Sprintf("%s, %s", tt.name, alg), func(t *testing.T, b *bench) {
				b.putExtension(tt.full, tt.short)
				got := b.registerWithHA1(extensionAOR, tt.username, alg, digest.HA1(alg, tt.username, cscftest.Domain, tt.password))
				if got != tt.want {
					t.Errorf("got %d, want %d", got, tt.want)
				}
			})
		}
	}
}

func TestNoHashProvesAnUnknownUser(t *testing.T) {
	for _, ha1 := range []string{"", "unknown"} {
		run(t, fmt.Sprintf("the HA1 %q", ha1), func(t *testing.T, b *bench) {
			if got := b.registerWithHA1(extensionAOR, "1001", digest.MD5, ha1); got != 401 {
				t.Errorf("got %d, want 401", got)
			}
		})
	}
}

func TestBaresipIsChallengedWithMD5Alone(t *testing.T) {
	const baresip = "User-Agent: baresip v1.0.0 (x86_64/linux)"
	for _, tt := range []struct {
		name, aor, agent string
		want             []string
	}{
		{"a subscriber with every secret", "sip:dave@ims.test", baresip, []string{"MD5"}},
		{"another phone of that subscriber", "sip:dave@ims.test", "User-Agent: Linphonec/5.1.65", []string{"MD5", "SHA-256", "AKAv1-MD5"}},
		{"a subscriber without an MD5 hash", extensionAOR, baresip, []string{"SHA-256"}},
	} {
		run(t, tt.name, func(t *testing.T, b *bench) {
			b.sim("dave", true)
			b.putExtension(hashesOf(extensionIMPI, digest.SHA256), nil)
			if got := algorithms(b.ask(b.i, b.registerRequest("", tt.aor, tt.agent))); !slices.Equal(got, tt.want) {
				t.Errorf("got the challenges %q, want %q", got, tt.want)
			}
		})
	}
}

func TestTheCauseOfARefusedUserName(t *testing.T) {
	full, short := hashesOf(extensionIMPI, digest.MD5), hashesOf("1001", digest.MD5)
	for _, tt := range []struct {
		name                     string
		full, short              state.HA1
		username, password, want string
	}{
		{"a wrong password under the short name", full, short, "1001", "guess", "its password is wrong"},
		{"a wrong password under the IMPI", full, nil, extensionIMPI, "guess", "its password is wrong"},
		{"no hash for the short name", full, nil, "1001", "secret", `no hash is stored for the user name "1001"`},
		{"no hash for the IMPI", nil, short, extensionIMPI, "secret", `no hash is stored for the user name "1001@ims.test"`},
		{"a domain in capitals", full, short, "1001@IMS.test", "secret", `"1001@IMS.test" for authentication, not "1001@ims.test"`},
	} {
		run(t, tt.name, func(t *testing.T, b *bench) {
			b.putExtension(tt.full, tt.short)
			b.registerWithHA1(extensionAOR, tt.username, digest.MD5, digest.HA1(digest.MD5, tt.username, cscftest.Domain, tt.password))
			if got := b.r.Refused(extensionIMPI).Why; !strings.Contains(got, tt.want) {
				t.Errorf("got the cause %q, want %s", got, tt.want)
			}
		})
	}
}
