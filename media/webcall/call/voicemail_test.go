package call

import (
	"slices"
	"testing"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/protocol"
)

const mailbox = "sip:mailbox@pbx.test"

func withVoicemail(t *testing.T) *world {
	w := start(t)
	w.call.Voicemail = mailbox
	return w
}

func (w *world) refuseByDispatcher(status int) {
	w.call.Assign(agents.Assignment{Refusal: status})
	w.flush()
}

func TestACallThatNoAgentTakesGoesToVoicemail(t *testing.T) {
	for name, story := range map[string]func(w *world){
		"no agent is available": func(w *world) { w.refuseByDispatcher(480) },
		"the queue is full":     func(w *world) { w.refuseByDispatcher(486) },
		"the last agent is busy": func(w *world) {
			w.assign(alice)
			w.want("INVITE alice")
			w.respond("INVITE", alice, 486, "")
			w.refuseByDispatcher(480)
		},
		"the longest wait is over": func(w *world) { w.wait(10 * time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			w := withVoicemail(t)
			story(w)
			w.want("INVITE mailbox")
			w.respond("INVITE", mailbox, 100, "")
			w.wait(time.Minute) // longer than an agent rings
			w.respond("INVITE", mailbox, 200, "mailbox")
			w.send(protocol.Message{Type: protocol.ACK})
			w.wait(time.Hour)
			w.send(hangUp)
			w.want("page OK", "ACK mailbox", "BYE mailbox")
			w.respond("BYE", mailbox, 200, "")
			w.wantEnd(cdr.Answered, cdr.Caller, 200)
		})
	}
}

func TestWithoutItsVoicemailACallGetsTheFirstRefusal(t *testing.T) {
	w := withVoicemail(t)
	w.refuseByDispatcher(486)
	w.respond("INVITE", mailbox, 404, "")
	w.want("INVITE mailbox", "page Busy 486")
	w.wantEnd(cdr.Refused, "", 486)
}

func TestOnlyTheCallToVoicemailAcceptsAMailbox(t *testing.T) {
	w := withVoicemail(t)
	w.assign(alice)
	w.respond("INVITE", alice, 486, "")
	w.refuseByDispatcher(480)
	for uri, want := range map[string][]string{alice: {`*;actor="msg-taker"`}, mailbox: nil} {
		if got := slices.Collect(w.last("INVITE", uri).Named("Reject-Contact")); !slices.Equal(got, want) {
			t.Errorf("the INVITE to %s has Reject-Contact %q, want %q", uri, got, want)
		}
	}
}

func TestOutsideOpeningHoursNoAgentIsCalled(t *testing.T) {
	closed := func(p Params) *world {
		w := newWorld(t)
		p.ID, p.Closed, p.MaxWait = "1", true, time.Minute
		w.call = Start(w, w.media, accountAt("192.0.2.1:7060"), p, resume)
		w.flush()
		return w
	}
	for _, p := range []Params{{}, {Voicemail: mailbox, TextOnly: true}} {
		w := closed(p)
		w.want("page Media", "page Reject 480")
		w.wantEnd(cdr.Refused, "", 480)
	}
	w := closed(Params{Voicemail: mailbox})
	w.want("page Media", "INVITE mailbox")
	w = w.failOver()
	w.call.Resume(resume)
	w.flush()
	w.want("CANCEL mailbox", "page Media", "page Wait 182", "INVITE mailbox")
}
