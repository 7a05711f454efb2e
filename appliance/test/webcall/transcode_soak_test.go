//go:build soak

package webcall

import (
	"testing"

	"bellwether/appliance/lab/localcluster/loopback"
)

// breakWebRTC makes the page's connection fail, and each later one.
const breakWebRTC = `Object.defineProperty(RTCPeerConnection.prototype, "connectionState", {get: () => "failed"}),
	peers.at(-1).onconnectionstatechange(), true`

func TestAudioOverTheWebSocketReachesAPhoneWithoutG711(t *testing.T) {
	for name, codec := range map[string]string{"g722": "G722/16000/1", "opus": "opus/48000/2"} {
		t.Run(name, func(t *testing.T) {
			host, browser := loopback.Network(), startBrowser(t)
			c := startCluster(t, host, `origins: ["*"]`, false)
			alice := startPhone(t, "alice", host(11), 1000, "", "audio_codecs="+codec, "module "+name+".so")
			c.addGroup(t, "default", "--agent "+alice.uri)

			visitor := browser.open(t, c.url)
			visitor.press(t, "call")
			alice.answer(t)
			talk(t, visitor, alice)
			evaluate[bool](t, visitor, breakWebRTC)
			visitor.until(t, "the page has given up WebRTC", `peers.every((p) => p.signalingState === "closed")`)
			talk(t, visitor, alice)
			visitor.press(t, "hangup")
			alice.event(t, "CALL_CLOSED")

			visitor = browser.open(t, c.url, "data-transport=websocket")
			visitor.press(t, "call")
			alice.answer(t)
			talk(t, visitor, alice)
			worker, node := c.server(t)
			node.Kill()
			c.moved(t, worker)
			talk(t, visitor, alice)
			evaluate[bool](t, visitor, `addEventListener("bellwether-dtmf", (e) => window.digit = e.detail.digit), true`)
			visitor.press(t, "keypad")
			visitor.click(t, `[data-digit="7"]`)
			alice.Expect(t, `"type":"CALL_DTMF_START".*"param":"7"`)
			alice.Send(t, "sndcode", "5")
			visitor.until(t, "the page has the agent's digit", `window.digit === "5"`)
		})
	}
}
