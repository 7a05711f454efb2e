//go:build integration || soak

package webcall

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/controller/api"
	"bellwether/packaging/testport"
)

const overWebRTC = `peers.at(-1).connectionState === "connected"`

// direct is a browser, and a proxy that calls phones at their addresses.
type direct struct {
	proxy
	browser *browser
	host    func(int) netip.Addr
}

//test:soak
func TestChromiumCallsPhonesDirectly(t *testing.T) {
	t.Parallel()
	d := direct{browser: startBrowser(t), host: loopback.Network()}
	d.proxy = startProxy(t, d.host(1))
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"G.722 passes through", func(t *testing.T) { d.codec(t, "G722", "G722/16000/1", "module g722.so") }},
		{"Opus passes through", func(t *testing.T) { d.codec(t, "opus", "opus/48000/2", "module opus.so") }},
		{"H.264 passes through", d.h264},
		{"early media is heard before the answer", d.earlyMedia},
		{"an attended transfer replaces the consultation", d.attendedTransfer},
		{"a call goes over IPv6", d.ipv6},
	} {
		if !t.Run(step.name, step.run) {
			t.FailNow()
		}
	}
}

// visit opens a page that calls one agent, in a new group.
func (d direct) visit(t *testing.T, group, agent string, attributes ...string) *tab {
	t.Helper()
	d.addGroup(t, group, "", agent)
	return d.browser.open(t, d.URL, append(attributes, "data-group="+group)...)
}

func (d direct) hangUp(t *testing.T, visitor *tab, agent *phone) {
	t.Helper()
	visitor.press(t, "hangup")
	agent.event(t, "CALL_CLOSED")
	d.idle(t)
}

func (d direct) codec(t *testing.T, name, codec, module string) {
	agent := startPhone(t, "alice", d.host(11), 1000, "", "audio_codecs="+codec, module)
	visitor := d.visit(t, strings.ToLower(name), agent.uri)
	visitor.press(t, "call")
	agent.answer(t)
	talk(t, visitor, agent)
	visitor.until(t, "WebRTC carries the call", overWebRTC)
	evaluate[bool](t, visitor, `addEventListener("bellwether-dtmf", (e) => window.digit = e.detail.digit), true`)
	visitor.press(t, "keypad")
	visitor.click(t, `[data-digit="7"]`)
	agent.Expect(t, `"type":"CALL_DTMF_START".*"param":"7"`)
	agent.Send(t, "sndcode", "5")
	visitor.until(t, "the page has the agent's digit", `window.digit === "5"`)
	if out := d.run(t, "webcall status"); !strings.Contains(out, " "+name+" ") {
		t.Errorf("the status lacks the codec %s:\n%s", name, out)
	}
	d.hangUp(t, visitor, agent)
}

func (d direct) h264(t *testing.T) {
	agent := startPhone(t, "alice", d.host(12), 1000, "", "video_codecs=H264", "module avcodec.so")
	visitor := d.visit(t, "h264", agent.uri, "data-video=true")
	visitor.press(t, "video-call")
	agent.answer(t)
	visitor.until(t, "the agent's frames are shown", `part("[data-role=remote-video]")?.getVideoPlaybackQuality().totalVideoFrames > 5`)
	agent.Expect(t, `video: receiving with resolution \d+ x \d+`)
	if agent.Count("Set video decoder: H264") == 0 || agent.Count("Set video encoder: H264") == 0 {
		t.Error("the phone does not use H.264 in both directions")
	}
	d.hangUp(t, visitor, agent)
}

// The agent is linphonec, since baresip 1.0 sends no RTP after its 183.
func (d direct) earlyMedia(t *testing.T) {
	agent := startLinphone(t, "alice", d.host(13), 1000, "[sip]", "incoming_calls_early_media=1")
	visitor := d.visit(t, "early", agent.uri)
	visitor.press(t, "call")
	visitor.until(t, "the visitor hears the ringing phone", fmt.Sprintf(`widget().dataset.state === "ringing" && Math.abs(heard.hz - %v) <= 40`, agent.hz))
	visitor.sees(t, "[data-action=keypad]")
	agent.answer(t)
	agent.talk(t, visitor)
	visitor.press(t, "hangup")
	d.idle(t)
}

// Nobody answers the proxy's INVITE at bob's phone: it takes the call because Replaces
// names its call with alice (RFC 5589 §7).
func (d direct) attendedTransfer(t *testing.T) {
	alice, bob := startLinphone(t, "alice", d.host(14), 1000), startLinphone(t, "bob", d.host(15), 1500)
	visitor := d.visit(t, "transfer", alice.uri)
	visitor.press(t, "call")
	call := alice.answer(t)
	alice.talk(t, visitor)
	evaluate[bool](t, visitor, watchTones+"true")
	alice.Send(t, "pause")
	alice.Expect(t, "is now paused")
	visitor.shows(t, "On hold")
	visitor.hears(t, alice.hz) // her music
	visitor.skip(t, 1500)
	visitor.hears(t, alice.hz)
	visitor.has(t, "playing.size", "0")
	alice.Send(t, "call "+bob.uri)
	bob.answer(t)
	alice.Send(t, "transfer "+call+" --to-call "+alice.established(t))
	visitor.shows(t, "bob")
	bob.talk(t, visitor)
	for range 2 {
		alice.Expect(t, `Call \d+ with .* ended`)
	}
	d.status(t, "the call is bob's", func(s api.WebCallStatus) bool {
		return len(s.Calls) == 1 && strings.HasPrefix(s.Calls[0].Agent, bob.uri) && !s.Calls[0].Hold
	})
	bob.Send(t, "terminate")
	visitor.state(t, "ended")
	d.idle(t)
}

func (d direct) ipv6(t *testing.T) {
	addr := netip.IPv6Loopback()
	d.proxy = startProxy(t, addr, "--port", fmt.Sprint(testport.Reserve(t)), "--sip-port", fmt.Sprint(testport.Reserve(t)))
	agent := startPhone(t, "alice", addr, 1000, "", "audio_codecs=G722/16000/1", "module g722.so")
	visitor := d.visit(t, "ipv6", agent.uri)
	visitor.press(t, "call")
	agent.answer(t)
	talk(t, visitor, agent)
	visitor.until(t, "WebRTC carries the call", overWebRTC)
	d.hangUp(t, visitor, agent)
}
