//go:build integration || soak

package release

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/icholy/digest"

	"bellwether/appliance/lab/phone"
	"bellwether/packaging/eventually"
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
	Message      map[string]any // nil: expired
	MessageUntil string         `json:"message_until"`
	Samples      string         `json:"samples_sha256"`
}

// services is what the stored forwardings, ring groups, hours, rooms and texts do.
type services struct {
	Caller, Callee account
	Calls          map[string]int // the status by URI; with 200, Callee answers
	Room           struct{ URI, PIN string }
	Text           *struct { // nil: expired, or of a ring
		To          account
		Text, Until string
	}
}

// wantServices makes the calls, talks in the room, and receives the text.
func (n *node) wantServices(t *testing.T, s services) {
	t.Helper()
	var answered atomic.Int64
	callee := n.phone(t, s.Callee, func(c *phone.Config) { c.OnTalk = func(*phone.Talk) { answered.Add(1) } })
	caller := n.phone(t, s.Caller)
	check(t, errors.Join(callee.Register(hangContext(t)), caller.Register(hangContext(t))))
	for _, uri := range slices.Sorted(maps.Keys(s.Calls)) {
		before := answered.Load()
		talks, ended := make(chan *phone.Talk, 1), make(chan phone.Result, 1)
		ctx := hangContext(t)
		go func() {
			result, _ := caller.Call(ctx, uri, phone.CallOptions{OnTalk: func(k *phone.Talk) { talks <- k }}) // the Result has the error
			ended <- result
		}()
		var result phone.Result
		select {
		case talk := <-talks:
			eventually.True(t, soak.HangTimeout, "the callee has the call to "+uri, func() bool { return answered.Load() > before })
			talk.HangUp()
			result = <-ended
		case result = <-ended:
		}
		if result.Status != s.Calls[uri] {
			t.Errorf("call %s: got %+v, want %d", uri, result, s.Calls[uri])
		}
	}

	enter := func(a account) *scriptedCall {
		c := n.dial(t, a, s.Room.URI)
		c.press(s.Room.PIN + "#")
		return c
	}
	const hz = 1100 // in no prompt
	speaker, listener := enter(s.Caller), enter(s.Callee)
	speaker.play(hz)
	listener.hear(hz)
	speaker.request("BYE", "", "")
	listener.request("BYE", "", "")

	if s.Text != nil {
		var texts sync.Map
		recipient := n.phone(t, s.Text.To, func(c *phone.Config) { c.OnMessage = func(_, text string) { texts.Store(text, true) } })
		check(t, recipient.Register(hangContext(t)))
		eventually.True(t, soak.HangTimeout, "the stored text arrives", func() bool {
			_, ok := texts.Load(s.Text.Text)
			return ok
		})
	}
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

// wantVoicemail checks the stored message, and hears greeting and prompt.
func (n *node) wantVoicemail(t *testing.T, v voicemail) {
	t.Helper()
	if v.Message != nil {
		n.wantVoiceMessage(t, v)
	}
	for uri, hz := range v.Tones {
		c := n.dial(t, v.Caller, uri)
		c.hear(hz)
		c.request("BYE", "", "")
	}
}

// wantVoiceMessage exports the stored message, and listens to it with the mailbox's PIN.
func (n *node) wantVoiceMessage(t *testing.T, v voicemail) {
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
	c := n.dial(t, v.Caller, "sip:*98@"+n.domain)
	c.press(v.Mailbox + "#" + v.PIN + "#11") // listen, and skip the announcement
	wantMessage(map[string]any{"id": v.Message["id"], "heard": true})
	c.request("BYE", "", "")
}
