//go:build integration || soak

package release

import (
	"crypto/sha256"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/icholy/digest"

	"bellwether/appliance/lab/localring"
	"bellwether/appliance/test/e2e"
	"bellwether/packaging/soak"
)

// trunk is where a stored trunk registers.
type trunk struct {
	Name, User, Password string
	Host                 netip.Addr
	Port                 uint16
}

// voicemail is a stored mailbox with one message, and the tones in Hz that numbers answer with.
type voicemail struct {
	Caller       account
	Tones        map[string]float64
	Mailbox, PIN string
	Message      map[string]any
	MessageUntil string `json:"message_until"`
	Samples      string `json:"samples_sha256"`
}

// storedPN is what pn.tar.gz holds.
type storedPN struct {
	Phones    []account
	State     map[string]any
	Voicemail voicemail
}

func TestStartsOnTheDirectoryOfAPN(t *testing.T) {
	eachReleaseWith(t, func(r *release) bool { return r.contents.PN != nil }, func(t *testing.T, r *release) {
		n, dir := r.unpack(t), e2e.Dir(t) // the PN has the domain and the address of the node, which stays down
		_, err := output(exec.Command("tar", "-xzpf", filepath.Join(r.dir, "pn.tar.gz"), "--no-same-owner", "-C", dir))
		check(t, err)
		pn := localring.PN{Binary: n.binary}
		pn.Dir = filepath.Join(dir, "pn")
		n.pnDir = pn.Dir
		check(t, pn.Run())
		defer func() { check(t, pn.Stop()) }()

		n.wantOutput(t, r.contents.PN.State)
		n.wantAuthenticated(t, r.contents.PN.Phones)
		for _, e := range r.surface.PNJSON {
			n.wantFields(t, e.key, e.value)
		}
		awaitMigration(t, pn.Dir, pn.LogFile())
		n.wantVoicemail(t, r.contents.PN.Voicemail)
	})
}

// listen opens the provider's port, before the node starts.
func (k *trunk) listen(t *testing.T) *net.UDPConn {
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(k.Host, k.Port)))
	check(t, err)
	t.Cleanup(func() { check(t, conn.Close()) })
	return conn
}

// wantRegister plays the provider until the trunk has proved its stored password.
func (k *trunk) wantRegister(t *testing.T, conn *net.UDPConn) {
	t.Helper()
	challenge, buf := digest.Challenge{Realm: "provider", Nonce: "1"}, make([]byte, 1<<16)
	check(t, conn.SetReadDeadline(time.Now().Add(soak.HangTimeout)))
	for proved := false; !proved; {
		size, from, err := conn.ReadFromUDP(buf)
		check(t, err)
		request, response := string(buf[:size]), "SIP/2.0 200 OK\r\n"
		if got, err := digest.ParseCredentials(header(request, "Authorization")); err == nil {
			want, err := digest.Digest(&challenge, digest.Options{Method: "REGISTER", URI: got.URI, Username: k.User, Password: k.Password})
			if proved = err == nil && got.Response == want.Response; !proved {
				t.Fatalf("trunk %s has wrong credentials (%v):\n%s", k.Name, err, request)
			}
		} else if strings.HasPrefix(request, "REGISTER ") {
			response = "SIP/2.0 401 Unauthorized\r\nWWW-Authenticate: " + challenge.String() + "\r\n"
		}
		for _, name := range []string{"Via", "From", "To", "Call-ID", "CSeq"} {
			response += name + ": " + header(request, name) + "\r\n"
		}
		_, err = conn.WriteToUDP([]byte(response+"Content-Length: 0\r\n\r\n"), from)
		check(t, err)
	}
}

// wantVoicemail checks the stored message, hears greeting and prompt, and opens the mailbox by its PIN.
func (n *node) wantVoicemail(t *testing.T, v voicemail) {
	t.Helper()
	wantMessage := func(message map[string]any) {
		n.wantOutput(t, map[string]any{"voicemail show " + v.Mailbox: map[string]any{"messages": []any{message}}})
	}
	wantMessage(v.Message)
	file := filepath.Join(t.TempDir(), "message.wav")
	n.mustRun(t, fmt.Sprintf("voicemail get %s %s -o %s", v.Mailbox, v.Message["id"], file))
	const wavHeader = 44
	if got := fmt.Sprintf("%x", sha256.Sum256([]byte(readFile(t, file)[wavHeader:]))); got != v.Samples {
		t.Errorf("the message's samples have the hash %s, want %s", got, v.Samples)
	}
	for uri, hz := range v.Tones {
		c := n.dial(t, v.Caller, uri)
		c.hear(hz)
		c.request("BYE", "", "")
	}
	c := n.dial(t, v.Caller, "sip:*98@"+n.domain)
	for _, key := range v.Mailbox + "#" + v.PIN + "#11" { // listen, and skip the announcement
		c.request("INFO", "application/dtmf-relay", fmt.Sprintf("Signal=%c\r\nDuration=100\r\n", key))
	}
	wantMessage(map[string]any{"id": v.Message["id"], "heard": true})
	c.request("BYE", "", "")
}
