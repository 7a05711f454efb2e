package alg

import (
	"strings"
	"testing"

	"bellwether/media/relay/session"
)

func TestTheHoldOfADirectCall(t *testing.T) {
	offer, answer := far(audio, "a=sendonly"), sdpAt("203.0.113.7", audio, "a=recvonly")
	hold := func(w *world) string { return w.passWith(core, 0, "7 INVITE", offer, "Bellwether-Hold", "music") }
	run(t, "has music until the resume, whatever comes late", func(w *world) {
		w.has(hold(w), "c=IN IP4 198.51.100.1")
		w.pass(access, 200, "7 INVITE", answer)
		w.failOver()
		w.pass(access, 200, "6 INVITE", near(audio))
		w.plays(session.Music, "")
		w.equal(w.stream(0).Core.NewSSRC, true)
		w.equal(w.pass(core, 0, "8 INVITE", far(audio)), far(audio))
		hold(w)
		w.pass(access, 200, "7 INVITE", answer)
		w.installed(0)
	})
	run(t, "outlasts a refresh of the held phone, whose later answer is new to the holder", func(w *world) {
		hold(w)
		w.pass(access, 200, "7 INVITE", answer)
		refresh := strings.Replace(sdpAt("203.0.113.7", audio, "a=sendrecv"), "o=- 1 1 ", "o=- 1 2 ", 1)
		w.has(refresh, "o=- 1 2 IN IP4 203.0.113.7")
		for _, cseq := range []string{"2 INVITE", "3 UPDATE"} {
			w.has(w.pass(access, 0, cseq, refresh), "o=- 1 1 IN IP4 203.0.113.7", "a=recvonly")
			w.has(w.pass(core, 200, cseq, offer), "c=IN IP4 198.51.100.1")
			w.plays(session.Music, "")
		}
		w.equal(w.pass(core, 0, "8 INVITE", far(audio)), far(audio))
		w.equal(w.pass(access, 200, "8 INVITE", refresh), refresh)
	})
	run(t, "ends when an early dialog fails", func(w *world) {
		w.passWith(core, 0, "7 UPDATE", offer, "Bellwether-Hold", "music")
		w.pass(access, 200, "7 UPDATE", answer)
		w.installed(1)
		w.pass(core, 486, "1 INVITE", "")
		w.installed(0)
	})
	run(t, "is unchanged towards a trunk", func(w *world) { w.edge.Trunk = "acme"; w.equal(hold(w), offer) })
	run(t, "is unchanged unless a phone holds", func(w *world) { w.equal(w.pass(core, 0, "7 INVITE", offer), offer) })
	run(t, "is unchanged without a free port", func(w *world) {
		w.alg.mu.Lock()
		for port, high := w.State().MediaPorts(); port <= high; port += 2 {
			w.alg.ports.used[uint16(port)] = true
		}
		w.alg.mu.Unlock()
		w.equal(hold(w), offer)
		w.installed(0)
	})
}
