package alg

import (
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/media/codec"
	"bellwether/media/relay/session"
)

const (
	onlyOpus = "m=audio 4000 RTP/AVP 96 101\r\nb=AS:24\r\na=rtpmap:96 opus/48000/2\r\na=rtpmap:101 telephone-event/48000"
	onlyPCMA = "m=audio 4000 RTP/AVP 8 97\r\na=rtpmap:8 PCMA/8000\r\na=rtpmap:97 telephone-event/8000"
)

// transcodes reports whether a phone's refused call to a trunk is tried again.
func (w *world) transcodes(callID, media string) bool {
	w.caller, w.edge.Trunk, w.edge.Policy = core, "t", state.RelayAlways
	w.equal(w.invite(callID, far(media)), 0)
	ok := w.alg.Transcode(nil, callID, w.edge)
	return ok
}

func (w *world) converts(want string) {
	w.t.Helper()
	s := w.stream(0)
	w.equal(s.Access.Codec.Name+","+s.Core.Codec.Name, want)
}

// hasRefused lets the gateway poll, and checks its counters.
func (w *world) hasRefused(want session.Refusals) {
	w.t.Helper()
	w.Sleep(6 * time.Second)
	w.locked(func() { w.equal(w.totals.Refused, want) })
}

func TestASessionTranscodesOnlyWithoutACommonCodec(t *testing.T) {
	run(t, "through failovers, hold and offers of both sides, until there is one", func(w *world) {
		w.equal(w.transcodes("call", onlyOpus), true)
		w.failOver()
		w.has(w.pass(core, 0, "1 INVITE", far(onlyOpus)), "AVP 96 101 8 0 9 97\r", "97 telephone-event/8000", "!b=AS")
		w.failOver()
		w.has(w.pass(access, 200, "1 INVITE", near(onlyPCMA)), "AVP 96 101\r", "96 opus/48000/2", "101 telephone-event/48000", "!8 PCMA")
		w.failOver()
		w.converts("PCMA,opus")
		w.equal([]uint8{w.stream(0).Access.Events.PT, w.stream(0).Core.Events.PT}, "[97 101]")

		w.has(w.pass(access, 0, "7 INVITE", near(onlyPCMA)), "AVP 8 97 96 101 0 9\r", "o=- 1 2 ")
		w.has(w.pass(core, 200, "7 INVITE", far(onlyOpus)), "AVP 8 97\r", "o=- 1 2 ", "!opus/")
		w.pass(core, 0, "2 INVITE", far(onlyOpus, "a=sendonly"))
		w.has(w.pass(access, 200, "2 INVITE", near(onlyPCMA, "a=recvonly")), "AVP 96 101\r", "a=recvonly")
		w.equal(w.stream(0).Access.Play.Format.Name, "PCMA")
		w.converts("PCMA,opus")

		w.has(w.pass(core, 0, "3 INVITE", far(onlyPCMA)), "AVP 8 97\r")
		w.pass(access, 200, "3 INVITE", near(onlyPCMA))
		w.converts(",")
	})
	for name, common := range map[string]string{"not if the second answer has one": "9", "nor if the relay does not know that": "18"} {
		run(t, name, func(w *world) {
			w.transcodes("call", "m=audio 4000 RTP/AVP 9 18")
			w.has(w.pass(core, 0, "1 INVITE", far("m=audio 4000 RTP/AVP 9 18")), "AVP 9 18 8 0 111\r")
			w.has(w.pass(access, 200, "1 INVITE", near("m=audio 4000 RTP/AVP "+common+" 8")), "AVP "+common+"\r")
			w.converts(",")
		})
	}
	run(t, "not without a codec to convert or to add", func(w *world) {
		w.equal(w.transcodes("G.729", "m=audio 4000 RTP/AVP 18"), false)
		w.equal(w.transcodes("all", "m=audio 4000 RTP/AVP 0 8 9 96\r\na=rtpmap:96 OPUS/48000/2"), false)
	})
	run(t, "within the budget, but for an emergency call", func(w *world) {
		w.alg.own.codecs = &codec.Budget{Limit: codec.Cost("opus")}
		w.equal(w.transcodes("first", onlyOpus), true)
		w.equal(w.transcodes("second", onlyOpus), false)
		w.alg.Release("first", w.edge)
		w.equal(w.transcodes("third", onlyOpus), true)
		w.edge.Emergency = true
		w.equal(w.transcodes("emergency", onlyOpus), true)
		w.hasRefused(session.Refusals{CPU: 1})
	})
	run(t, "from a handset's first offer in an emergency call, beyond the budget", func(w *world) {
		const onlyAMR = "m=audio 4000 RTP/AVP 96\r\na=rtpmap:96 AMR/8000"
		w.alg.own.codecs = &codec.Budget{Limit: codec.Cost("opus")}
		w.equal(w.transcodes("first", onlyOpus), true)
		w.locked(func() { w.hasAMR = true })
		w.Sleep(6 * time.Second) // for the next poll
		w.callID, w.edge.Emergency = "emergency", true
		w.has(w.pass(core, 0, "1 INVITE", far(onlyAMR)), "AVP 96 8 0 ")
		w.has(w.pass(access, 200, "1 INVITE", near(onlyPCMA)), "AVP 96\r", "!PCMA")
	})
	run(t, "not while the codec process is down", func(w *world) {
		w.locked(func() { w.totals.CodecsDown = true })
		w.hasRefused(session.Refusals{})
		w.equal(w.transcodes("first", onlyOpus), false)
		w.hasRefused(session.Refusals{CodecProcess: 1})
		w.failOver()
		w.hasRefused(session.Refusals{CodecProcess: 1})
		w.edge.Emergency = true
		w.equal(w.transcodes("emergency", onlyOpus), false)
		w.locked(func() { w.totals.CodecsDown = false })
		w.hasRefused(session.Refusals{CodecProcess: 2})
		w.equal(w.transcodes("later", onlyOpus), true)
	})
}
