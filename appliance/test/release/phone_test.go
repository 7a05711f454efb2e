//go:build integration || soak

package release

import (
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/cscf/hss/aka"
	"bellwether/packaging/soak"
)

// account is a phone of contents.json, with a password or with the keys of a SIM.
type account struct {
	AOR, User           string
	Password, Algorithm string
	K, OPc              string
	Port                uint16 // of its stored registration; 0: it has none

	expired bool // that registration
}

// phone opens a built-in phone that answers calls. It is not registered.
func (n *node) phone(t *testing.T, a account, options ...func(*phone.Config)) *phone.Phone {
	t.Helper()
	cfg := phone.Config{
		AOR: a.AOR, IMPI: a.User, Password: a.Password, Domain: n.domain,
		Proxy: n.P(), LocalIP: localhost, Port: a.Port, Quiet: true,
	}
	if a.K != "" {
		k, err := hex.DecodeString(a.K)
		check(t, err)
		opc, err := hex.DecodeString(a.OPc)
		check(t, err)
		cfg.SIM = aka.NewSIM(aka.Key(k), aka.Key(opc))
	}
	for _, option := range options {
		option(&cfg)
	}
	p, err := phone.New(cfg)
	check(t, err)
	t.Cleanup(p.Close)
	return p
}

// call makes a call that must be answered, and returns its Call-ID.
func call(t *testing.T, from *phone.Phone, to string) string {
	t.Helper()
	result, err := from.Call(hangContext(t), to, phone.CallOptions{Hold: 10 * time.Millisecond})
	if err != nil || result.Status != 200 {
		t.Fatalf("call %s: got %d, %v; want 200", to, result.Status, err)
	}
	return result.CallID
}

// registerDigest registers with the account's own algorithm, which a built-in
// phone cannot be told to choose, and returns the final status (RFC 7616 §3.4).
func (n *node) registerDigest(t *testing.T, a account) string {
	t.Helper()
	conn, err := net.Dial("udp", n.P().String())
	check(t, err)
	defer func() { check(t, conn.Close()) }()
	id, uri := rand.Text(), "sip:"+n.domain
	register := func(cseq int, authorization string) (status, response string) {
		response = exchange(t, conn, fmt.Sprintf("REGISTER %[1]s SIP/2.0\r\nVia: SIP/2.0/UDP %[2]s;branch=z9hG4bK%[3]s%[4]d\r\n"+
			"Max-Forwards: 70\r\nFrom: <%[5]s>;tag=1\r\nTo: <%[5]s>\r\nCall-ID: %[3]s\r\nCSeq: %[4]d REGISTER\r\n"+
			"Contact: <sip:digest@%[2]s>\r\nExpires: 600\r\nAuthorization: Digest username=%[6]q, uri=%[1]q, %[7]s\r\nContent-Length: 0\r\n\r\n",
			uri, conn.LocalAddr(), id, cseq, a.AOR, a.User, authorization), cseq)
		return strings.Fields(response)[1], response
	}
	_, response := register(1, fmt.Sprintf(`realm=%q, nonce="", response=""`, n.domain))
	challenge := regexp.MustCompile(`(?m)^WWW-Authenticate:.*algorithm=` + a.Algorithm + `\b.*`).FindString(response)
	param := func(name string) string {
		match := regexp.MustCompile(name + `="([^"]*)"`).FindStringSubmatch(challenge)
		if match == nil {
			t.Fatalf("%s got no challenge for %s with a %s:\n%s", a.User, a.Algorithm, name, response)
		}
		return match[1]
	}
	hash := func(parts ...string) string {
		text := []byte(strings.Join(parts, ":"))
		if a.Algorithm == "MD5" {
			return fmt.Sprintf("%x", md5.Sum(text))
		}
		return fmt.Sprintf("%x", sha256.Sum256(text))
	}
	realm, nonce := param("realm"), param("nonce")
	digest := hash(hash(a.User, realm, a.Password), nonce, "00000001", id, "auth", hash("REGISTER", uri))
	status, _ := register(2, fmt.Sprintf("realm=%q, nonce=%q, response=%q, algorithm=%s, qop=auth, nc=00000001, cnonce=%q",
		realm, nonce, digest, a.Algorithm, id))
	return status
}

// exchange sends a request over UDP, retransmits it as RFC 3261 §17.1.2.2 asks,
// and returns its final response.
func exchange(t *testing.T, conn net.Conn, request string, cseq int) string {
	t.Helper()
	buf := make([]byte, 1<<16)
	for began := time.Now(); time.Since(began) < soak.HangTimeout; {
		_, err := conn.Write([]byte(request))
		check(t, err)
		check(t, conn.SetReadDeadline(time.Now().Add(500*time.Millisecond)))
		for {
			size, err := conn.Read(buf)
			if err != nil {
				break
			}
			response := string(buf[:size])
			if !strings.HasPrefix(response, "SIP/2.0 1") && strings.Contains(response, fmt.Sprintf("CSeq: %d ", cseq)) {
				return response
			}
		}
	}
	t.Fatalf("no final response to:\n%s", request)
	return ""
}
