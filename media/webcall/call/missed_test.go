package call

import (
	"testing"
	"time"

	"bellwether/media/webcall/protocol"
)

func TestWhyACallWasMissed(t *testing.T) {
	talk := func(w *world) {
		w.respond("INVITE", alice, 200, "alice")
		w.send(protocol.Message{Type: protocol.ACK})
		*w = *w.failOver()
		w.call.env = w
		w.call.Terminate()
	}
	for want, story := range map[string]func(w *world){
		"":           func(w *world) { w.call.Voicemail = alice; w.assign(alice); talk(w) },
		"voicemail":  func(w *world) { w.call.Voicemail = alice; w.refuseByDispatcher(480); talk(w) },
		"unanswered": func(w *world) { w.wait(10 * time.Minute) },
		"busy":       func(w *world) { w.refuseByDispatcher(486) },
		"abandoned":  func(w *world) { w.assign(alice); w.send(hangUp) },
		"closed":     func(w *world) { w.call.Closed = true; w.call.turnAwayIfClosed() },
		"failed":     func(w *world) { w.assign(alice); w.respond("INVITE", alice, 403, ""); w.refuseByDispatcher(480) },
	} {
		w := start(t)
		if story(w); len(w.ended) != 1 || w.call.Missed(w.ended[0]) != want {
			t.Errorf("the cause of %+v is not %q", w.ended, want)
		}
	}
}
