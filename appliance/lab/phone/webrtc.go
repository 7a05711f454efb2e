package phone

import (
	"bytes"
	"strings"
)

// The cluster offers WebRTC to a phone on WebSocket. The phone answers as a browser does, but
// never begins ICE, so its calls have no audio.
const webRTCProfile = "UDP/TLS/RTP/SAVPF"

// asWebRTC rewrites an answer whose audio is RTP/AVP.
func asWebRTC(answer []byte) []byte {
	attributes := "a=rtcp-mux\r\na=setup:active\r\na=ice-ufrag:none\r\na=ice-pwd:" + strings.Repeat("0", 22) +
		"\r\na=fingerprint:sha-256 01" + strings.Repeat(":01", 31) + "\r\n"
	answer = bytes.Replace(answer, []byte(" RTP/AVP "), []byte(" "+webRTCProfile+" "), 1)
	return bytes.Replace(answer, []byte("a=ptime"), []byte(attributes+"a=ptime"), 1)
}

// readable returns an offer as parseSession takes it, and whether it is one of WebRTC.
func readable(offer []byte, transport string) (plain []byte, webRTC bool) {
	if !strings.HasPrefix(transport, "WS") || !bytes.Contains(offer, []byte(webRTCProfile)) {
		return offer, false
	}
	return bytes.Replace(offer, []byte(webRTCProfile), []byte("RTP/AVP"), 1), true
}
