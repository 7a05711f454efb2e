package alg

import (
	"strings"
	"testing"
	"time"

	"bellwether/media/relay/session"
)

func (w *world) plays(toAccess, toCore session.Sound) {
	w.t.Helper()
	s := w.stream(0)
	w.equal(s.Access.Play.Sound+","+s.Core.Play.Sound, toAccess+","+toCore)
}

func (w *world) passWith(from Direction, status int, cseq, body, name, value string) string {
	m := w.message(from, status, cseq, body)
	m.AddNamed(name, value)
	w.equal(w.alg.Pass(nil, m, from, w.edge), 0)
	return string(m.Body())
}

func TestAHeldPartyGetsMusic(t *testing.T) {
	for name, tt := range map[string]struct{ offer, answer string }{
		"by sendonly":                {far(audio, "a=sendonly"), "a=recvonly"},
		"by inactive":                {far(audio, "a=inactive"), "a=inactive"},
		"by inactive of the session": {far("a=inactive", audio), "a=inactive"},
		"by 0.0.0.0":                 {sdpAt("0.0.0.0", audio), "a=recvonly"},
	} {
		run(t, name, func(w *world) {
			w.establish()
			w.has(w.pass(core, 0, "7 INVITE", tt.offer), "a=sendonly", "!inactive", "!0.0.0.0")
			w.plays("", "")
			w.failOver()
			w.has(w.pass(access, 200, "7 INVITE", near(audio, "a=recvonly")), tt.answer)
			w.plays(session.Music, "")
			w.pass(access, 0, "2 INVITE", near(audio)) // a session refresh
			w.has(w.pass(core, 200, "2 INVITE", tt.offer), "a=sendonly", "!inactive", "!0.0.0.0")
			w.failOver()
			w.plays(session.Music, "")
			w.equal(w.stream(0).Access.Play.Yields, tt.answer == "a=recvonly")
			w.pass(core, 0, "8 INVITE", far(audio))
			w.pass(access, 200, "8 INVITE", near(audio))
			w.plays("", "")
			w.equal(w.stream(0).Core.Splice, true)
		})
	}
	run(t, "from the holder's relay, in its own payload type, and without video", func(w *world) {
		w.establish()
		offer := w.pass(access, 0, "2 INVITE", near("a=inactive", "m=audio 4000 RTP/AVP 0 96", "a=rtpmap:96 opus/48000/2", video))
		w.has(offer, "a=sendonly\r\nm=video", "96\r\na=inactive")
		w.pass(core, 200, "2 INVITE", far("m=audio 4000 RTP/AVP 18 111 0", "a=rtpmap:111 OPUS/48000/2", "a=recvonly", video, "a=inactive"))
		w.equal(w.stream(0).Core.Play, "{music {111 opus 48000 } false}")
	})
}

func TestWhoGetsNoMusic(t *testing.T) {
	holds := func(w *world, stream string) {
		w.has(w.pass(access, 0, "2 INVITE", near(stream, "a=inactive")), "a=inactive")
		w.pass(core, 200, "2 INVITE", far(stream, "a=inactive"))
		w.pass(access, 0, "3 INVITE", near(stream, "a=sendonly"))
		w.pass(core, 200, "3 INVITE", far(stream, "a=recvonly"))
		w.plays("", "")
	}
	run(t, "an emergency call", func(w *world) { w.edge.Emergency = true; w.establish(); holds(w, audio) })
	run(t, "whoever a trunk holds", func(w *world) { w.edge.Trunk = "acme"; w.establish(); holds(w, audio) })
	run(t, "SRTP from end to end", func(w *world) { w.establish(); holds(w, srtp) })
	run(t, "G.729", func(w *world) { w.establish(); holds(w, "m=audio 4000 RTP/AVP 18") })
	run(t, "the media server", func(w *world) {
		w.pass(access, 0, "1 INVITE", near(audio))
		w.passWith(core, 200, "1 INVITE", far(audio), "Contact", "<sip:media@media.invalid>")
		holds(w, audio)
	})
	run(t, "a call that began one-way", func(w *world) {
		w.pass(access, 0, "1 INVITE", near(audio, "a=sendonly"))
		w.pass(core, 200, "1 INVITE", far(audio, "a=recvonly"))
		holds(w, audio)
	})
	run(t, "a party that holds too", func(w *world) {
		w.establish()
		w.pass(access, 0, "2 INVITE", near(audio, "a=inactive"))
		w.has(w.pass(core, 200, "2 INVITE", far(audio, "a=inactive")), "a=inactive")
		w.plays("", "")
	})
}

func TestKeysAtATrunk(t *testing.T) {
	const withEvents = audio + " 96\r\na=rtpmap:96 telephone-event/8000"
	press := func(w *world, from Direction, id string) bool {
		m := w.message(from, 0, "5 INFO", "")
		m.SetBody("Application/DTMF-Relay; x=y", []byte("Signal=5\r\n"))
		return w.alg.SendKey(nil, m, id, from, w.edge)
	}
	scenario := func(name string, rest func(w *world)) {
		run(t, name, func(w *world) {
			w.edge.Trunk = "acme"
			w.pass(access, 0, "1 INVITE", near(withEvents))
			w.has(w.passWith(core, 200, "1 INVITE", far(audio), "Allow", "BYE, INFO"), "RTP/AVP 0 96\r", "a=rtpmap:96 telephone-event/8000")
			rest(w)
		})
	}
	scenario("an INFO is played once, whatever fails", func(w *world) {
		w.equal(press(w, access, "a"), false)
		w.equal(press(w, core, "b"), true)
		w.equal(w.stream(0).Access.Keys, "[{1 53 0s true}]")
		w.failOver()
		w.equal(press(w, core, "b") && press(w, core, "c"), true)
		w.equal(w.stream(0).Access.Keys, "[{2 53 0s true}]")
		w.stopFront()
		w.Sleep(2 * time.Second)
		press(w, core, "d")
		w.startFront()
		w.equal(w.stream(0).Access.Keys, "[{3 53 0s true}]")
	})
	scenario("an event becomes one INFO, whatever fails", func(w *world) {
		var got strings.Builder
		report := session.Report{ID: w.installed(1).ID, Resume: []byte("x")}
		for i, digit := range []byte("12") {
			w.alg.OnKey(func(k Key) { w.locked(func() { got.Write(k.Body) }) })
			report.Keys = append(report.Keys, session.Key{Number: uint64(i + 1), Digit: digit, Duration: time.Second})
			w.locked(func() { w.lose = 2 })
			w.signalKeys(report)
			w.Sleep(3 * time.Second)
			w.failOver()
		}
		w.locked(func() { w.equal(got.String(), "Signal=1\r\nDuration=1000\r\nSignal=2\r\nDuration=1000\r\n") })
	})
	scenario("a later offer keeps the payload type, unless that is taken", func(w *world) {
		w.has(w.pass(core, 0, "2 INVITE", far(audio)), "RTP/AVP 0 96\r")
		w.has(w.pass(core, 0, "3 INVITE", far(audio+" 96")), "a=rtpmap:97 telephone-event")
	})
	scenario("a provider gets INFO only if it accepts that", func(w *world) {
		w.has(w.passWith(access, 0, "2 INVITE", near(audio), "Allow", "INFO"), "!telephone-event")
		w.has(w.passWith(access, 0, "3 INVITE", near(audio), "Accept", "application/sdp, application/dtmf-relay"), "telephone-event")
		w.pass(core, 200, "3 INVITE", far(withEvents))
		w.equal(w.stream(0).Core.ReportEvents, "[101 96]")
		w.equal(press(w, access, "a"), true)
	})
}
