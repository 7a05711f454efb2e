//go:build integration || soak

package webcall

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/linphone"
	"bellwether/appliance/test/e2e/process"
)

// linphoneAgent is a linphonec that is called at its address, sends a tone and records
// what it hears.
type linphoneAgent struct {
	*linphone.Phone
	uri       string
	hz        float64
	recording string
}

const linphoneConfig = `[sip]
bind_address=%[1]s
use_ipv6=0
sip_port=5060
sip_tcp_port=0
sip_tls_port=0
[rtp]
bind_address=%[1]s
audio_rtp_port=-1
%[2]s
`

// startLinphone starts a phone, with further lines of its configuration.
func startLinphone(t *testing.T, user string, addr netip.Addr, hz float64, lines ...string) *linphoneAgent {
	t.Helper()
	home := e2e.Dir(t)
	p := &linphoneAgent{uri: fmt.Sprintf("sip:%s@%s", user, addr), hz: hz, recording: filepath.Join(home, "heard.wav")}
	microphone := filepath.Join(home, "microphone.wav")
	must(t, os.WriteFile(microphone, toneFile(hz), 0o600))
	o := process.Options{Name: "linphonec " + user, Dir: home, Session: true}
	p.Phone = linphone.Start(t, o, fmt.Sprintf(linphoneConfig, addr, strings.Join(lines, "\n")))
	p.Send(t, "play "+microphone+"\nrecord "+p.recording+"\ncalls")
	p.Expect(t, "No active call")
	return p
}

// answer returns linphonec's number of the call.
func (p *linphoneAgent) answer(t *testing.T) string {
	t.Helper()
	id := p.Expect(t, `Receiving new incoming call from .*, assigned id (\d+)`)[1]
	p.Send(t, "answer "+id)
	p.established(t)
	return id
}

func (p *linphoneAgent) established(t *testing.T) string {
	t.Helper()
	return p.Expect(t, `Media streams established with .* for call (\d+)`)[1]
}

// recorded returns what the phone has heard. Its file has no header until the call ends;
// with Opus it is mono at 48 kHz.
func (p *linphoneAgent) recorded() []int16 {
	b, _ := os.ReadFile(p.recording)
	return samples(b, 2*48000)
}

// talk checks the sound in both directions.
func (p *linphoneAgent) talk(t *testing.T, visitor *tab) {
	t.Helper()
	visitor.hears(t, p.hz)
	records(t, p.Name+" hears the visitor", p.recorded, isVisitor(p.hz))
}
