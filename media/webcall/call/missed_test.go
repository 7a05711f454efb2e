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

func (w *world) wantCause(want string) {
	w.Helper()
	if len(w.ended) != 1 || w.call.Missed(w.ended[0]) != want {
		w.Errorf("the cause of %+v is not %q", w.ended, want)
	}
}

func TestADeclinedCallIsUnanswered(t *testing.T) {
	w := ringing(t)
	w.respond("INVITE", alice, 486, "")
	w.refuseByDispatcher(480)
	w.wantCause("unanswered")
}

func TestAChatWhoseLinesAreRefusedIsMissed(t *testing.T) {
	w := answeredWith(t, Params{TextOnly: true})
	w.respond("MESSAGE", alice, 403, "") // the introduction
	w.send(protocol.Message{Type: protocol.Text, Text: "call me"})
	w.respond("MESSAGE", alice, 403, "")
	w.request("BYE", "")
	if w.wantCause("unanswered"); w.call.UnansweredText() != "call me" {
		t.Errorf("the text is %q", w.call.UnansweredText())
	}
}

func TestAnAnswerWhileThePageIsAway(t *testing.T) {
	for _, noticed := range []bool{true, false} {
		w := ringing(t)
		if noticed {
			w.call.Lost()
		}
		w.respond("INVITE", alice, 200, "alice")
		w.call.Lost()
		w.wait(ResumeTimeout - time.Second)
		w.last("ACK", alice)

		gone := w.failOver()
		gone.wait(ResumeTimeout)
		gone.wantCause("abandoned")

		w.seen = nil
		w.call.Resume(resume)
		w.send(confirm)
		w.send(protocol.Message{Type: protocol.Text, Text: "hello"})
		w.want("page OK", "MESSAGE alice")
		w.send(hangUp)
		w.wantCause("")
	}
}

func TestACallThatThePageNeverConfirmsIsMissed(t *testing.T) {
	w := ringing(t)
	w.respond("INVITE", alice, 200, "alice")
	w.wait(ACKTimeout)
	w.wantCause("abandoned")
}
