//go:build soak

package chaos

import (
	bin "encoding/binary"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e/baresip"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/process"
	"bellwether/controller/state"
	"bellwether/media/codec/tone"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/packaging/eventually"
)

// baresipConfig plays a file and records what it decodes. It loads no STUN, TURN or ICE.
const baresipConfig = `module_path /usr/lib/baresip/modules
module g711.so
module aufile.so
module aubridge.so
module sndfile.so
module_tmp uuid.so
module_tmp account.so
module_app menu.so
module_app ctrl_tcp.so
ctrl_tcp_listen 127.0.0.1:4444
statmode_default off
audio_source aufile,%[1]s/microphone.wav
audio_player aubridge,speaker
audio_alert aubridge,bell
snd_path %[1]s
`

// softphone is a baresip on a host of its own. It answers every call, and sends its own tone.
type softphone struct {
	*baresip.Phone
	t    testing.TB
	user string
	hz   float64
}

func softphoneUser(i int) string { return fmt.Sprint("soft", i) }

func (s *site) startSoftphone(i int, at *localcluster.Node) *softphone {
	s.addUsers(softphoneUser(i))
	return startSoftphone(s.t, s.phones, i, at.P().String())
}

func startSoftphone(t testing.TB, lan netns.LAN, i int, proxy string) *softphone {
	p := &softphone{t: t, user: softphoneUser(i), hz: float64(450 + 300*i)}
	host := lan.NewHost(t, 200+i)
	host.Run(t, "ip route add default dev eth0") // by which baresip finds its address
	o := process.Options{Name: "baresip " + p.user, Dir: t.TempDir(), Prefix: host.Prefix()}
	p.Phone = baresip.Start(t, o, process.Files{
		"config":         fmt.Sprintf(baresipConfig, o.Dir),
		"accounts":       fmt.Sprintf("<sip:%s@%s>;auth_pass=%s;outbound=\"sip:%v\";answermode=auto\n", p.user, domain, password, proxy),
		"microphone.wav": string(wav.Encode(ivrtest.Tone(p.hz, 3*time.Minute))), // baresip hangs up at its end
	}, "-s", "-4")
	p.Await(t, 0, "[1 binding]")
	host.Do(t, func() { p.Connect(t, callTimeout, "127.0.0.1:4444", func(baresip.Event) {}) })
	return p
}

// recording returns the decoded audio of the latest call.
func (p *softphone) recording() (file string, audio []byte) {
	if all := p.Recordings(); len(all) > 0 {
		file = all[len(all)-1]
	}
	audio, _ = os.ReadFile(file) // there is none before the first call
	return file, audio
}

// hears waits until the phone has newly received 200 ms of a tone.
func (p *softphone) hears(hz float64) {
	p.t.Helper()
	before, old := p.recording()
	pcm := make([]int16, 2*tone.Block)
	eventually.NoError(p.t, callTimeout, func() error {
		file, audio := p.recording()
		if file != before || len(audio) < len(old) {
			old = nil
		}
		if len(audio)-len(old) < 2*len(pcm) {
			return fmt.Errorf("%s hears nothing", p.user)
		}
		_, err := bin.Decode(audio[len(audio)-2*len(pcm):], bin.LittleEndian, pcm)
		if found, _ := tone.Detect(pcm, []float64{p.hz, hz}); found.Hz != hz || found.SNR < 20 {
			return fmt.Errorf("%s hears %+v, want %v Hz", p.user, found, hz)
		}
		return err
	})
}

func (p *softphone) talksWith(peer *softphone) {
	p.t.Helper()
	p.hears(peer.hz)
	peer.hears(p.hz)
}

func (p *softphone) hangUp(peer *softphone) {
	p.t.Helper()
	offset := len(peer.Output())
	p.Send(p.t, "hangup", "")
	peer.Await(p.t, offset, "session closed")
}

// TestBaresipOutlastsAHalfAliveNode has a relayed call run through each fault. During the fault
// two further phones dial 112 and hear the answer, and the first two call each other anew.
func TestBaresipOutlastsAHalfAliveNode(t *testing.T) {
	slowDisks := func(s *site) func() {
		return s.slowDown(s.desk("newcomer", s.Nodes[0]))
	}
	for _, c := range []struct {
		name   string
		site   siteOptions
		inject func(*site) (repair func())
		alarms []string
	}{
		{"the phones' cable is pulled", siteOptions{nodes: 3}, func(s *site) func() {
			s.phones.Unplug(s.t, 1)
			return func() { s.phones.Plug(s.t, 1) }
		}, []string{"link_down:n1"}},
		{"the phones' link drops everything", siteOptions{nodes: 3}, func(s *site) func() {
			s.phones.Silence(s.t, 1)
			return func() { s.phones.Plug(s.t, 1) }
		}, []string{"link_silent:n1"}},
		{"a firewall blocks the SIP port", siteOptions{nodes: 3}, func(s *site) func() { return s.blockPort(s.trunkNode()) }, []string{"sip_unreachable:TRUNK"}},
		{"the route to the provider is lost", siteOptions{nodes: 3}, func(s *site) func() { return s.loseRoute(s.trunkNode()) }, []string{"trunk_unreachable:TRUNK"}},
		{"every disk is slow", siteOptions{nodes: 3, slowSyncs: true}, slowDisks, []string{"disk_slow:n1", "disk_slow:n2", "disk_slow:n3"}},
		{"the disk of a lone node is slow", siteOptions{nodes: 1, slowSyncs: true}, slowDisks, []string{"disk_slow:n1"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := openSite(t, c.site)
			s.set(state.MediaRelaySetting, state.RelayAlways)
			first, last := s.Nodes[0], s.Nodes[len(s.Nodes)-1]
			alice, bob := s.startSoftphone(0, first), s.startSoftphone(1, last)
			callers := []*softphone{s.startSoftphone(2, first), s.startSoftphone(3, last)}
			alice.Send(t, "dial", bob.user)
			alice.talksWith(bob)

			repair := c.inject(s)
			dial112 := func() {
				for _, p := range callers {
					p.Send(t, "dial", "112")
				}
				for _, p := range callers {
					p.hears(emergencyHz)
				}
			}
			dial112()
			c.alarms[0] = strings.Replace(c.alarms[0], "TRUNK", s.Nodes[s.trunkNode()].Name, 1)
			s.wantRootAlarms(c.alarms...)
			for _, p := range callers {
				p.Send(t, "hangup", "")
			}
			dial112() // the first calls may have outrun the fault
			alice.talksWith(bob)
			bob.hangUp(alice)
			bob.Send(t, "dial", alice.user)
			alice.talksWith(bob)

			repair()
			s.restore()
			s.wantRootAlarms()
			alice.talksWith(bob)
			for _, p := range callers {
				p.hears(emergencyHz)
			}
			alice.hangUp(bob)
		})
	}
}
