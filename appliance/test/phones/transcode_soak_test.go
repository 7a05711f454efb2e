//go:build soak

package phones

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/sites"
	"bellwether/media/codec/g711"
	"bellwether/packaging/eventually"
)

// soloist is a baresip with one codec, at whose rate it records.
type soloist struct {
	listener
	codec, config string
	rate, hz      float64
}

func (s soloist) hearsToneOf(t *testing.T, other soloist) {
	t.Helper()
	from := len(s.heard()) + int(s.rate)/2 // beyond its buffers
	eventually.NoError(t, timeout, func() error {
		if pcm := s.heard(); toneAt(pcm[min(from, len(pcm)):], other.hz*g711.Rate/s.rate) < 0 {
			return fmt.Errorf("%v does not hear %v in %d samples", s.phone, other.phone, len(pcm)-from)
		}
		return nil
	})
}

func (s soloist) talksTo(t *testing.T, other soloist) {
	t.Helper()
	s.hearsToneOf(t, other)
	other.hearsToneOf(t, s)
}

func (s soloist) getsKeyOf(t *testing.T, other soloist, key string) {
	t.Helper()
	s.mu.Lock()
	from := len(s.output)
	s.mu.Unlock()
	other.press(t, s.user, key)
	eventually.True(t, timeout, s.user+" gets the key "+key, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return slices.ContainsFunc(s.output[from:], func(line string) bool {
			return strings.Contains(line, "CALL_DTMF_START") && strings.Contains(line, `"param":"`+key+`"`)
		})
	})
}

// everyCodecCallsEveryOther judges only keys after a hold, at which baresip 1.0 stops recording.
func everyCodecCallsEveryOther(t *testing.T, subscribe func(i int) (account, netns.Namespace)) []soloist {
	all := []soloist{
		{codec: "g711", rate: 8000, hz: 600}, {codec: "g722", rate: 16000, hz: 900},
		{codec: "opus", config: "opus_stereo no\nopus_sprop_stereo no\n", rate: 48000, hz: 420},
	}
	for i := range all {
		s, dir := &all[i], t.TempDir()
		a, ns := subscribe(i)
		config := listenerConfig(dir, writeFile(t, dir, "microphone.wav", toneFile(s.hz, 300*g711.Rate)))
		s.listener = listener{startBaresipWithLamp(t, ns, a, strings.Replace(config, "g711", s.codec, 1)+s.config+"ausrc_srate 8000\nausrc_channels 1\n"), dir}
		s.await(t, registered, "")
	}
	for _, pair := range [][2]int{{1, 0}, {0, 1}, {2, 0}, {0, 2}, {1, 2}, {2, 1}} {
		a, b := all[pair[0]], all[pair[1]]
		step(t, a.codec+" calls "+b.codec, func(t *testing.T) {
			call(t, a.phone, b.phone)
			a.talksTo(t, b)
			for _, p := range [][2]soloist{{a, b}, {b, a}} {
				p[0].driver.(*baresipDriver).sendFor(t, p[1].user, "reinvite", "")
				p[1].await(t, acknowledged, p[0].user)
				a.talksTo(t, b)
			}
			forget(a.phone, b.phone)
			holdAndResume(t, a.phone, b.phone)
			holdAndResume(t, b.phone, a.phone)
			a.getsKeyOf(t, b, "5")
			b.getsKeyOf(t, a, "#")
			hangUp(t, a.phone, b.phone)
		})
	}
	return all
}

// callsLinphone relies on linphonec's default, which has G.722 off.
func (o *office) callsLinphone(t *testing.T, caller soloist) {
	a, ns := o.subscribe(t, "udp", o.nats[0])
	callee := soloist{phone: startLinphone(t, ns, a, "", ""), hz: 820}
	callee.await(t, registered, "")
	callee.driver.(*linphoneDriver).Send(t, "play", writeFile(t, t.TempDir(), "tone.wav", toneFile(callee.hz, 60*g711.Rate)))
	call(t, caller.phone, callee.phone)
	caller.hearsToneOf(t, callee)
	holdAndResume(t, caller.phone, callee.phone)
	hangUp(t, caller.phone, callee.phone)
	callee.mu.Lock()
	defer callee.mu.Unlock()
	if !strings.Contains(strings.Join(callee.output, "\n"), "SIP/2.0 488") {
		t.Error("linphonec has accepted the first INVITE")
	}
}

func (o *office) trunkCalls(t *testing.T, callee soloist) {
	startProvider(t, o.public, o.cluster.Nodes[o.trunkNode(t)].Service)
	mobile := soloist{listener: startListener(t, o.public.NewHost(t, 51), account{mobileNumber, e2e.Password, providerAddr, "udp"}, 600), rate: g711.Rate, hz: 600}
	operate(t, o.server(), "settings set dial.country DE", "trunk add acme --server "+providerAddr+" --number "+staticNumber,
		"route add "+staticNumber+" --user "+callee.user, "trunk test acme")
	mobile.place(t, staticNumber)
	callee.await(t, incoming, mobileNumber)
	callee.answer(t, mobileNumber)
	mobile.talksTo(t, callee)
}

func TestPhonesWithoutACommonCodecTalk(t *testing.T) {
	e2e.Progress("%s", t.Name())
	t.Run("cluster", func(t *testing.T) {
		o := newOffice(t)
		all := everyCodecCallsEveryOther(t, func(i int) (account, netns.Namespace) { return o.subscribe(t, "udp", o.nats[i%2]) })
		step(t, "g722 calls linphonec", func(t *testing.T) { o.callsLinphone(t, all[1]) })
		step(t, "a trunk calls opus", func(t *testing.T) { o.trunkCalls(t, all[2]) })
	})
	t.Run("ring", func(t *testing.T) {
		public := netns.NewLAN(t, [3]byte{10, 90, 0})
		nat, ring := netns.NewNAT(t, public, 201, [3]byte{192, 168, 1}, "fully-random"), sites.Start(t, public, domain, 2).Sites
		everyCodecCallsEveryOther(t, func(i int) (account, netns.Namespace) {
			a := account{fmt.Sprint(1001 + i), e2e.Password, ring[i%2].Public.String(), "udp"}
			ring[0].Subscribe(t, a.user)
			return a, nat.NewHost(t, 20+i)
		})
	})
}
