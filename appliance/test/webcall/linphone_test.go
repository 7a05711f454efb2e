//go:build integration || soak

package webcall

import (
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e"
)

// linphone is a linphonec that is called at its address, sends a tone and records
// what it hears.
type linphone struct {
	*program
	uri       string
	hz        float64
	recording string
	console   io.Writer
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
func startLinphone(t *testing.T, user string, addr netip.Addr, hz float64, lines ...string) *linphone {
	t.Helper()
	home := e2e.Dir(t)
	p := &linphone{uri: fmt.Sprintf("sip:%s@%s", user, addr), hz: hz, recording: filepath.Join(home, "heard.wav")}
	config, microphone := filepath.Join(home, "linphonerc"), filepath.Join(home, "microphone.wav")
	must(t, os.MkdirAll(filepath.Join(home, ".local/share/linphone"), 0o700))
	must(t, os.WriteFile(config, fmt.Appendf(nil, linphoneConfig, addr, strings.Join(lines, "\n")), 0o600))
	must(t, os.WriteFile(microphone, toneFile(hz), 0o600))
	cmd := exec.Command("stdbuf", "-oL", "linphonec", "-c", config)
	cmd.Env = []string{"HOME=" + home, "PATH=" + os.Getenv("PATH")}
	var err error
	p.console, err = cmd.StdinPipe()
	must(t, err)
	p.program = run(t, "linphonec "+user, cmd)
	p.command(t, "soundcard use files\nplay "+microphone+"\nrecord "+p.recording+"\ncalls")
	p.expect(t, "No active call")
	return p
}

func (p *linphone) command(t *testing.T, line string) {
	t.Helper()
	_, err := fmt.Fprintln(p.console, line)
	must(t, err)
}

// answer returns linphonec's number of the call.
func (p *linphone) answer(t *testing.T) string {
	t.Helper()
	id := p.expect(t, `Receiving new incoming call from .*, assigned id (\d+)`)[1]
	p.command(t, "answer "+id)
	p.established(t)
	return id
}

func (p *linphone) established(t *testing.T) string {
	t.Helper()
	return p.expect(t, `Media streams established with .* for call (\d+)`)[1]
}

// recorded returns what the phone has heard. Its file has no header until the call ends;
// with Opus it is mono at 48 kHz.
func (p *linphone) recorded() []int16 {
	b, _ := os.ReadFile(p.recording)
	return samples(b, 2*48000)
}

// talk checks the sound in both directions.
func (p *linphone) talk(t *testing.T, visitor *tab) {
	t.Helper()
	visitor.hears(t, p.hz)
	records(t, p.name+" hears the visitor", p.recorded, isVisitor(p.hz))
}
