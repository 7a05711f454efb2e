package digest

import (
	"crypto/md5"
	"fmt"
	"io"
	"strings"
	"testing"

	reference "github.com/icholy/digest"

	"bellwether/cscf/sipmsg"
)

func inviteWithBody() *sipmsg.Message {
	m := sipmsg.NewRequest("INVITE", "sip:1@provider.test")
	m.SetBody("application/sdp", []byte("v=0"))
	return m
}

// answered answers challenges to m, and returns its credentials.
func answered(m *sipmsg.Message, challenges ...string) []string {
	response, c := m.Response(401, "", ""), ClientOf(m)
	for _, v := range challenges {
		response.Add(sipmsg.WWWAuthenticate, v)
	}
	if !c.Accept(response) {
		return nil
	}
	c.Authorize(m, "account", "secret")
	return AnswersOf(m).Server
}

func TestTheClientAgreesWithAnotherImplementation(t *testing.T) {
	for _, start := range []string{`Digest realm="a\"b", nonce="n"`, `DIGEST  Realm = "a\"b",Nonce=n`} {
		for _, more := range []string{"", `, qop="auth-int"`, `, qop="auth-int,auth", opaque="o"`, `, algorithm=md5`, `, algorithm=SHA-256, qop=auth`, `, algorithm=SHA-512-256, userhash=true`} {
			m := inviteWithBody()
			got, err := reference.ParseCredentials(strings.Join(answered(m, start+more), ""))
			if err != nil {
				t.Fatalf("%s%s: %v", start, more, err)
			}
			plain, _ := reference.ParseChallenge(`Digest realm="a\"b", nonce="n"` + more)
			want, err := reference.Digest(plain, reference.Options{
				Method: "INVITE", URI: m.RequestURI(), Username: "account", Password: "secret", Cnonce: got.Cnonce, Count: 1,
				GetBody: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("v=0")), nil },
			})
			if err != nil || got.String() != want.String() {
				t.Errorf("%s%s: got %v, want %v (%v)", start, more, got, want, err)
			}
		}
	}
}

func TestTheClientKnowsSessionKeys(t *testing.T) {
	c, _ := Parse(answered(inviteWithBody(), `Digest realm="r", nonce="n", qop="auth", algorithm=MD5-sess`)[0])
	key := md5.Sum([]byte(HA1(MD5, "account", "r", "secret") + ":n:" + c.CNonce))
	if c.Algorithm = MD5; c.Response != c.Expected("INVITE", fmt.Sprintf("%x", key)) {
		t.Error("wrong response")
	}
}

func TestWhichChallengesAreAnswered(t *testing.T) {
	m := inviteWithBody()
	for _, c := range []struct{ name, challenges, want string }{
		{"none that is unknown", `Basic realm="a"|Digest realm="a"|Digest nonce=1, qop=x|Digest nonce=1, algorithm=AKAv1-MD5`, ""},
		{"the first of a realm", `Digest realm=a, nonce=1, qop=auth,|Digest realm=a, nonce=2`, "a 1 1;"},
		{"no refusal of the password", `Digest realm=a, nonce=3`, ""},
		{"another realm, while the first one counts on", `Digest realm=b, nonce=4, qop=auth`, "a 1 2;b 4 1;"},
		{"a stale nonce", `Digest realm=a, nonce=5, qop=auth, Stale=TRUE`, "a 5 1;b 4 2;"},
	} {
		got := ""
		for _, v := range answered(m, strings.Split(c.challenges, "|")...) {
			parsed, _ := Parse(v)
			got += fmt.Sprintf("%s %s %d;", parsed.Realm, parsed.Nonce, parsed.Count)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func FuzzChallenge(f *testing.F) {
	f.Add(`Digest realm="a\\", nonce="\"", qop="auth-int", algorithm="SHA-256-sess", opaque=""`)
	f.Fuzz(func(t *testing.T, challenge string) {
		for _, v := range answered(inviteWithBody(), challenge) {
			if strings.ContainsAny(v, "\r\n") {
				t.Errorf("the credentials have a line break: %q", v)
			}
		}
	})
}
