//go:build integration || soak

package webcall

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/baresip"
	"bellwether/appliance/test/e2e/kamailio"
	"bellwether/appliance/test/e2e/process"
	"bellwether/media/codec/tone"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
	"bellwether/packaging/testport"
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func run(t *testing.T, name string, cmd *exec.Cmd) *process.Process {
	t.Helper()
	return process.Options{Name: name, Session: true}.Start(t, cmd)
}

// startKamailio runs testdata/kamailio.cfg, with further arguments such as its defines.
func startKamailio(t *testing.T, addr netip.Addr, args ...string) *process.Process {
	t.Helper()
	dir := e2e.Dir(t)
	database := filepath.Join(dir, "database")
	must(t, os.CopyFS(database, os.DirFS("/usr/share/kamailio/dbtext/kamailio")))
	config := kamailio.Configure(t, dir, "testdata/kamailio.cfg", "@ADDRESS@", addr.String(), "@DATABASE@", database, "@PASSWORD@", e2e.Password)
	p := kamailio.Start(t, process.Options{Session: true}, config, append(args, "-m", "32", "-M", "8", "-Y", dir)...)
	must(t, p.Dial(t, soak.HangTimeout, netip.AddrPortFrom(addr, 5060).String()).Close())
	return p
}

// phone is a baresip that sends a tone and records what it hears.
type phone struct {
	*baresip.Phone
	uri string
	hz  float64
}

// On loopback baresip sends RTP from 127.0.0.1 whatever its SIP address is, so its SDP must say so.
const baresipConfig = `module_path /usr/lib/baresip/modules
net_interface %[4]s
sip_listen %[1]s
ctrl_tcp_listen %[5]s
rtp_ports 30000-32000
module stdio.so
%[6]s
module g711.so
module vp8.so
module ausine.so
module aubridge.so
module sndfile.so
module fakevideo.so
module_tmp uuid.so
module_tmp account.so
module_app contact.so
module_app menu.so
module_app presence.so
module_app ctrl_tcp.so
audio_source ausine,%.0[2]f
ausrc_srate 48000
ausrc_channels 2
audio_player aubridge,speaker
audio_alert aubridge,bell
video_source fakevideo,nil
video_display fakevideo,nil
video_size 176x144
video_fps 10
snd_path %[3]s
`

// startPhone starts an agent's phone. Without a domain it is called at its address.
// parameters are those of its account, config further lines of its configuration.
func startPhone(t *testing.T, user string, addr netip.Addr, hz float64, domain, parameters string, config ...string) *phone {
	t.Helper()
	sip, control, media := netip.AddrPortFrom(addr, 5060), netip.AddrPortFrom(addr, 4444), "127.0.0.1"
	host := addr.String()
	if addr.Is6() { // all tests share ::1
		sip, control, media = testport.At(t, host), testport.At(t, host), addr.String()
		host = sip.String()
	} else if !addr.IsLoopback() {
		media = host
	}
	p := &phone{uri: "sip:" + user + "@" + domain, hz: hz}
	account := fmt.Sprintf("<%s>;auth_pass=%s;regint=600;%s\n", p.uri, e2e.Password, parameters)
	if domain == "" {
		p.uri += host
		account = fmt.Sprintf("<%s>;regint=0;%s\n", p.uri, parameters)
	}
	o := process.Options{Name: "baresip " + user, Dir: e2e.Dir(t), Session: true}
	p.Phone = baresip.Start(t, o, process.Files{
		"config":   fmt.Sprintf(baresipConfig, sip, hz, o.Dir, media, control, strings.Join(config, "\n")),
		"accounts": account, "contacts": fmt.Sprintf("<sip:web@%s>\n<sip:1000@%[1]s>\n", cmp.Or(domain, host)),
	})
	p.Connect(t, soak.HangTimeout, control.String(), func(e baresip.Event) { _, _ = fmt.Fprint(p, e.Raw) })
	if domain != "" {
		p.Expect(t, `200 OK .*\[1 binding\]`)
	}
	return p
}

func (p *phone) event(t *testing.T, name string) { t.Helper(); p.Expect(t, `"type":"`+name+`"`) }

func (p *phone) answer(t *testing.T) {
	t.Helper()
	p.event(t, "CALL_INCOMING")
	p.Send(t, "accept", "")
	p.event(t, "CALL_ESTABLISHED")
}

// recorded returns what the phone has heard in its last call.
func (p *phone) recorded() []int16 {
	files := p.Recordings()
	if len(files) == 0 {
		return nil
	}
	b, _ := os.ReadFile(slices.Max(files))
	if len(b) < wavHeader {
		return nil
	}
	return samples(b, int(binary.LittleEndian.Uint32(b[28:])))
}

const wavHeader = 44 // bytes

// samples returns the first channel of a WAV file, at tone.Rate.
func samples(wav []byte, bytesPerSecond int) (pcm []int16) {
	for i := wavHeader; i+2 <= len(wav); i += max(2, bytesPerSecond/tone.Rate) {
		pcm = append(pcm, int16(binary.LittleEndian.Uint16(wav[i:])))
	}
	return pcm
}

// hears waits until the phone has recorded the visitor's tone from now on.
func (p *phone) hears(t *testing.T) {
	t.Helper()
	records(t, p.Name+" hears the visitor", p.recorded, isVisitor(p.hz))
}

// isVisitor tells the visitor's tone from a phone's own.
func isVisitor(own float64) func([]int16) error {
	return func(pcm []int16) error {
		if d, ok := tone.Detect(pcm, []float64{visitorHz, own}); !ok || d.Hz != visitorHz || d.SNR < 6 {
			return fmt.Errorf("it hears %+v", d)
		}
		return nil
	}
}

// records waits until check accepts 300 ms that are recorded from now on.
func records(t *testing.T, what string, recorded func() []int16, check func([]int16) error) {
	t.Helper()
	const window = 3 * tone.Block
	from := len(recorded())
	eventually.Holds(t, soak.HangTimeout, what, func() error {
		pcm := recorded()
		if len(pcm) < from { // another file
			from = 0
		}
		if len(pcm) < from+window {
			return fmt.Errorf("it has recorded %d samples", len(pcm)-from)
		}
		return check(pcm[len(pcm)-window:])
	})
}
