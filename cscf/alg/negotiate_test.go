package alg

import (
	"encoding/base64"
	"fmt"
	"net/netip"
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/media/relay/session"
)

func TestWhichCallsAreRelayed(t *testing.T) {
	for _, c := range []struct {
		name, setting, policy, peer, offered string
		from                                 Direction
		nat                                  bool
		sessions                             int
	}{
		{"a caller in the LAN is not", "", "", "10.0.0.2", "10.0.0.2", access, false, 0},
		{"a callee in the LAN is not", "", "", "10.0.0.2", "10.0.0.3", core, false, 0},
		{"two IPv6 phones are not", "", "", "2001:db8::7", "2001:db8::8", core, false, 0},
		{"a callee behind a NAT is", "", "", "10.0.0.2", "10.0.0.3", core, true, 1},
		{"a public caller with private SDP is", "", "", "203.0.113.7", "10.0.0.2", access, false, 1},
		{"a public callee of a private caller is", "", "", "203.0.113.7", "10.0.0.2", core, false, 1},
		{"a callee of the other family is", "", "", "203.0.113.7", "2001:db8::8", core, false, 1},
		{"with always, any is", "always", "", "10.0.0.2", "10.0.0.2", access, false, 1},
		{"with never, none is", "never", "", "10.0.0.2", "10.0.0.3", access, true, 0},
		{"an edge overrides the setting", "never", "always", "10.0.0.2", "10.0.0.2", core, false, 1},
	} {
		run(t, c.name, func(w *world) {
			w.set(state.MediaRelaySetting, c.setting)
			w.caller, w.edge.NAT, w.edge.Policy = c.from, c.nat, c.policy
			w.edge.Flow.Remote = netip.AddrPortFrom(netip.MustParseAddr(c.peer), 5060)
			offer := sdpAt(c.offered, audio)
			w.equal(w.pass(c.from, 0, "1 INVITE", offer) == offer, c.sessions == 0)
			w.installed(c.sessions)
		})
	}
}

func TestACalleeIsRelayedIfItsLastSDPHadAnInnerAddress(t *testing.T) {
	for _, c := range []struct{ phone, caller string }{{"203.0.113.7", "192.0.2.9"}, {"10.0.0.2", "10.0.0.3"}} {
		run(t, c.phone, func(w *world) {
			w.caller, w.edge.NAT = core, false
			w.edge.Flow.Remote = netip.AddrPortFrom(netip.MustParseAddr(c.phone), 5060)
			offer, inner, own := sdpAt(c.caller, audio), sdpAt("192.168.1.2", audio), sdpAt(c.phone, audio)
			call := func(callID, answer string) (relayed bool) {
				w.callID = callID
				relayed = w.pass(core, 0, "1 INVITE", offer) != offer
				w.pass(access, 200, "1 INVITE", answer)
				return relayed
			}
			w.equal(call("first", own), false)
			w.pass(access, 0, "2 INVITE", inner) // the direct media of a PBX
			w.equal(call("second", inner), false)
			w.equal(call("third", own), true)
			w.equal(call("fourth", own), false)
		})
	}
}

func TestOfferAndAnswer(t *testing.T) {
	run(t, "ICE ends at the relay, and unknown lines pass", func(w *world) {
		offer := w.pass(access, 0, "1 INVITE", near("a=ice-ufrag:x", audio, "a=rtcp:4005", "a=candidate:1", "a=x-new:1", "?"))
		w.equal(offer, sdpAt("198.51.100.1", "m=audio 10002 RTP/AVP 0", "a=x-new:1", "?"))
		w.equal(w.pass(core, 200, "1 INVITE", far(audio)), sdpAt("198.51.100.1", "m=audio 10000 RTP/AVP 0"))
		s := w.stream(0)
		w.equal([]any{s.Access.Remote, s.Access.RemoteRTCP, s.Core.Remote, s.Held}, "[203.0.113.7:4000 203.0.113.7:4005 192.0.2.9:4000 false]")
	})
	for status, answer := range map[int]string{200: "1 ACK", 183: "2 PRACK"} {
		run(t, fmt.Sprint("an offer in ", status, " is answered in ", answer), func(w *world) {
			w.pass(access, 0, "1 INVITE", "")
			w.has(w.pass(core, status, "1 INVITE", far(audio)), "audio 10000")
			w.has(w.pass(access, 0, answer, near(moved)), "audio 10002")
			w.has(w.pass(core, 200, "1 INVITE", far(audio)), "audio 10000")
			w.equal(w.stream(0).Access.Remote, "203.0.113.7:6000")
		})
	}
	run(t, "a 200 that repeats its 183 does not undo an UPDATE", func(w *world) {
		w.pass(access, 0, "1 INVITE", near(audio))
		early := w.pass(core, 183, "1 INVITE", far(audio))
		w.pass(core, 0, "1 UPDATE", far(moved))
		w.pass(access, 200, "1 UPDATE", near(audio))
		w.equal(w.pass(core, 200, "1 INVITE", far(audio)), early)
		w.equal(w.stream(0).Core.Remote.Port(), 6000)
	})
	run(t, "of two forks, the first to answer is heard", func(w *world) {
		w.pass(access, 0, "1 INVITE", near(audio))
		w.pass(core, 183, "1 INVITE", far(audio))
		w.callee = "c"
		w.pass(core, 183, "1 INVITE", far(moved))
		w.equal(w.stream(0).Core.Remote.Port(), 6000)
		w.callee = "b"
		w.pass(core, 200, "1 INVITE", "")
		w.callee = "c"
		w.pass(core, 200, "1 INVITE", far(moved))
		w.equal(w.stream(0).Core.Remote.Port(), 4000)
		w.pass(access, 0, "2 BYE", "")
		w.equal(w.stream(0).Core.Remote.Port(), 4000)
	})
	run(t, "a refused re-INVITE changes nothing", func(w *world) {
		w.establish()
		before := w.installed(1)
		w.pass(access, 0, "2 INVITE", near(fax, video))
		w.pass(core, 488, "2 INVITE", "")
		w.equal(w.installed(1), before)
	})
	run(t, "video is added, and then fax replaces both streams", func(w *world) {
		w.establish()
		w.has(w.pass(core, 0, "5 INVITE", far(audio, video)), "audio 10000", "video 10004")
		w.has(w.pass(access, 200, "5 INVITE", near(audio, video)), "audio 10002", "video 10006")
		w.equal(w.stream(1).Kind, session.Video)
		w.has(w.pass(core, 0, "6 INVITE", far(fax, "m=video 0 RTP/AVP 96")), "image 10000 udptl", "video 0")
		w.pass(access, 200, "6 INVITE", near(fax, "m=video 0 RTP/AVP 96"))
		w.equal(w.stream(0).Kind, session.Opaque)
		w.equal(w.stream(1), session.Stream{})
	})
	run(t, "a hold by the zero address stays one without music", func(w *world) {
		w.edge.Emergency = true
		w.establish()
		w.has(w.pass(access, 0, "2 INVITE", sdpAt("0.0.0.0", audio)), "c=IN IP4 0.0.0.0")
		w.pass(core, 200, "2 INVITE", far(audio))
		w.equal(w.stream(0).Held, true)
	})
	run(t, "a stream over TCP keeps its address", func(w *world) {
		w.has(w.pass(access, 0, "1 INVITE", near(audio, "m=message 7 TCP/MSRP *")), "m=message 7 TCP/MSRP *\r\nc=IN IP4 192.168.1.2")
	})
	run(t, "only the SDP of a multipart body changes", func(w *world) {
		body := func(sdp string) string {
			return fmt.Sprintf("--x\r\nContent-Type: text/plain\r\n\r\n%s\r\n--x\r\ncontent-type: Application/SDP\r\nContent-Length: %d\r\n\r\n%s\r\n--x--\r\n", near(audio), len(sdp), sdp)
		}
		m := w.message(access, 0, "1 INVITE", "")
		m.SetBody(`multipart/mixed; boundary="x"`, []byte(body(near(audio))))
		w.alg.Pass(nil, m, access, w.edge)
		w.equal(string(m.Body()), body(sdpAt("198.51.100.1", "m=audio 10002 RTP/AVP 0")))
	})
	run(t, "only the phone sees the public address", func(w *world) {
		w.set(state.MediaPublicSetting, "198.51.100.1=192.0.2.200")
		w.has(w.pass(access, 0, "1 INVITE", near(audio)), "IP4 198.51.100.1")
		w.has(w.pass(core, 200, "1 INVITE", far(audio)), "IP4 192.0.2.200")
	})
	run(t, "the node's own and loopback addresses are no destination", func(w *world) {
		w.pass(access, 0, "1 INVITE", sdpAt("198.51.100.1", audio))
		w.pass(core, 200, "1 INVITE", sdpAt("127.0.0.1", audio))
		w.equal(w.stream(0).Access.Remote, "203.0.113.7:4000")
		w.equal(w.stream(0).Core.Remote.IsValid(), false)
	})
	run(t, "a trunk's media may be at another address", func(w *world) {
		w.edge.Trunk, w.edge.Policy, w.edge.NAT = "provider", "always", false
		w.pass(access, 0, "1 INVITE", far(audio))
		w.equal(w.stream(0).Access.Remote, "192.0.2.9:4000")
	})
	run(t, "malformed SDP is refused", func(w *world) {
		w.equal(w.invite("call", near("m=audio 70000 RTP/AVP 0")), 488)
		w.installed(0)
	})
}

func localKey(s session.Side) string { return base64.StdEncoding.EncodeToString(s.SDES.LocalKey) }

func TestEncryption(t *testing.T) {
	for name, c := range map[string][3]string{
		"SDES": {"", "RTP/SAVP", crypto}, "ZRTP": {"optional", "RTP/AVP", "a=zrtp-hash:1.10 ab"}, "DTLS": {"optional", "UDP/TLS/RTP/SAVP", "a=fingerprint:sha-256 AB"},
	} {
		run(t, name+" passes from end to end", func(w *world) {
			w.set(state.MediaSRTPSetting, c[0])
			w.set(state.MediaRelaySetting, "always")
			w.has(w.pass(access, 0, "1 INVITE", near("m=audio 4000 "+c[1]+" 0", c[2])), c[1], c[2])
			w.has(w.pass(core, 200, "1 INVITE", far("m=audio 4000 "+c[1]+" 0", c[2])), c[1], c[2])
			w.equal(w.stream(0).Access.SDES, nil)
		})
	}
	run(t, "a caller's SDES ends at the relay, with a new key after a fax", func(w *world) {
		w.set(state.MediaSRTPSetting, "tls")
		w.has(w.pass(access, 0, "1 INVITE", near(srtp)), "RTP/AVP", "!crypto")
		answer := w.pass(core, 200, "1 INVITE", far(audio))
		first := localKey(w.stream(0).Access)
		w.has(answer, "RTP/SAVP", "crypto:7 ", first, "!"+key)
		w.equal(w.pass(core, 0, "1 UPDATE", far(audio)), answer)
		w.pass(access, 200, "1 UPDATE", near(srtp))
		w.pass(access, 0, "2 INVITE", near(fax))
		w.pass(core, 200, "2 INVITE", far(fax))
		w.pass(access, 0, "3 INVITE", near(srtp))
		w.has(w.pass(core, 200, "3 INVITE", far(audio)), "crypto:7 ", "!"+first)
	})
	run(t, "a trunk is offered SDES, and may not answer without", func(w *world) {
		w.caller, w.edge.Trunk, w.edge.SDES = core, "provider", true
		offer := w.pass(core, 0, "1 INVITE", far(audio))
		w.has(w.pass(access, 183, "1 INVITE", near(srtp)), "10002 RTP/AVP", "!crypto")
		w.has(offer, "RTP/SAVP", localKey(w.stream(0).Access))
		w.callee = "c"
		w.has(w.pass(access, 200, "1 INVITE", near(audio)), "m=audio 0 ")
	})
	run(t, "an SDES caller reaches a plain trunk", func(w *world) {
		w.caller, w.edge.Trunk = core, "provider"
		w.has(w.pass(core, 0, "1 INVITE", far(srtp)), "RTP/AVP", "!crypto")
		w.has(w.pass(access, 200, "1 INVITE", near(audio)), "RTP/SAVP", localKey(w.stream(0).Core))
	})
	run(t, "a browser calls, and restarts ICE", func(w *world) {
		w.edge.Flow.Transport = sipmsg.WSS
		w.equal(w.pass(access, 0, "1 INVITE", sdpAt("0.0.0.0", browser, "a=setup:actpass")), sdpAt("198.51.100.1", "m=audio 10002 RTP/AVP 0"))
		answer := w.pass(core, 200, "1 INVITE", far(audio))
		ice := w.stream(0).Access.WebRTC
		w.has(answer, protoWebRTC, "a=ice-lite", "a=mid:x", "a=setup:passive", ice.Pwd, "198.51.100.1 10000 typ host")
		w.pass(access, 0, "2 INVITE", near(browser, "a=setup:actpass", "a=ice-ufrag:new"))
		w.has(w.pass(core, 200, "2 INVITE", far(audio)), "!"+ice.Pwd)
	})
	run(t, "a browser is called, and keeps its DTLS role", func(w *world) {
		w.caller, w.edge.Flow.Transport = core, sipmsg.WS
		w.has(w.pass(core, 0, "1 INVITE", far(audio)), protoWebRTC, "a=setup:actpass", "a=mid:0")
		w.has(w.pass(access, 200, "1 INVITE", near(browser, "a=setup:passive")), " RTP/AVP", "!fingerprint")
		w.pass(access, 0, "2 INVITE", near(browser, "a=setup:actpass"))
		w.has(w.pass(core, 200, "2 INVITE", far(audio)), "a=setup:active")
		w.equal(w.stream(0).Access.WebRTC.Active, true)
	})
}

// FuzzPass sends two bodies in any order of messages. SDP must keep its streams, and
// the call must leave no port behind.
func FuzzPass(f *testing.F) {
	f.Add(near(srtp, video), far(audio), []byte{1, 0x47, 0x02, 0x31, 0x66}, false)
	f.Add(near(browser), far(fax, srtp), []byte{2, 0x47, 0x11, 0x56}, false)
	f.Add("--x\r\nContent-Type: application/sdp\r\n\r\n"+near(audio)+"\r\n--x--", "", []byte{0, 0x47}, true)
	w := newWorld(f)
	f.Fuzz(func(t *testing.T, first, second string, script []byte, multipart bool) {
		w.t = t
		w.failOver()
		for i, b := range script {
			if i == 0 {
				w.edge.SDES, w.edge.Flow.Transport, w.caller = b&1 != 0, []sipmsg.Transport{sipmsg.UDP, sipmsg.WS}[b>>1&1], Direction(b>>2&1)
				b = byte(w.caller)
			}
			from, body := Direction(b&1), []string{first, second, "", first}[b>>6]
			cseq := []string{"1 INVITE", "1 ACK", "2 INVITE", "2 PRACK", "3 UPDATE", "2 ACK", "3 INVITE", "4 BYE"}[b>>3&7]
			m := w.message(from, []int{0, 183, 488, 200}[b>>1&3], cseq, body)
			if multipart {
				m.SetBody("multipart/mixed;boundary=x", m.Body())
			}
			w.alg.Pass(nil, m, from, w.edge)
			if in, err := sdp.Parse(body, session.MaxStreams); err == nil && !multipart {
				out, err := sdp.Parse(string(m.Body()), session.MaxStreams)
				w.equal([]any{err == nil, len(out.Sections)}, []any{true, len(in.Sections)})
			}
			for _, g := range w.alg.live {
				g.session(w.State())
			}
		}
		w.alg.Release(w.callID, w.edge)
		w.equal(len(w.alg.ports.used), 0)
	})
}
