package call

import (
	"slices"
	"testing"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/media/webcall/protocol"
)

const (
	awayNotice = "[Web chat] The visitor is offline. The chat and your messages wait for 5 minutes."
	unseenOne  = BouncePrefix + `the visitor has gone, and has not seen "It is in stock".`
)

// asking returns a chat whose visitor has asked a question.
func asking(t *testing.T) *world {
	w := answeredWith(t, Params{TextOnly: true, Page: "https://shop.test/"})
	w.respond("MESSAGE", alice, 200, "")
	w.say("Is it in stock?")
	w.reads(alice, 200, "Is it in stock?")
	return w
}

// idle lets time pass in which alice's phone answers every probe.
func (w *world) idle(d time.Duration) {
	for ; d > 0; d -= time.Second {
		w.seen = nil
		if w.wait(time.Second); slices.Contains(w.seen, "INFO alice") {
			w.respond("INFO", alice, 200, "")
		}
	}
}

func TestAChatWaitsForAVisitorWhoIsInAnotherApp(t *testing.T) {
	for _, away := range []func(*Call){(*Call).Lost, (*Call).Silent} {
		w := asking(t)
		away(w.call)
		w.idle(awayAfter)
		w.reads(alice, 200, awayNotice)
		w.request("MESSAGE", "It is in stock", plainText)
		w.idle(4 * time.Minute)
		w.call.Resume(protocol.Message{Chat: true})
		w.reads(alice, 200, "[Web chat] The visitor is back.")
		if got := w.lines(); !slices.Equal(got, []string{"It is in stock"}) {
			t.Errorf("the page has %q", got)
		}
		w.send(hangUp)
		w.wantCause("")
	}
}

func TestAReloadIsNotReportedToTheAgent(t *testing.T) {
	w := asking(t)
	w.call.Lost()
	w.wait(awayAfter - time.Second)
	w.seen = nil
	w.call.Resume(protocol.Message{Chat: true})
	w.wait(awayAfter)
	if slices.Contains(w.seen, "MESSAGE alice") {
		t.Errorf("alice reads %q", w.last("MESSAGE", alice).Body())
	}
}

func TestALineThatWasNeverShownIsReportedAndTheChatIsListed(t *testing.T) {
	for name, story := range map[string]func(w *world){
		"the page is known to be away": func(w *world) {
			w.call.Lost()
			w.request("MESSAGE", "It is in stock", plainText)
		},
		"its connection is dead unnoticed": func(w *world) {
			w.request("MESSAGE", "A moment", plainText)
			w.wait(time.Second)
			w.call.Heard(w.now)
			w.wait(time.Second)
			w.request("MESSAGE", "It is in stock", plainText)
			w.call.Lost()
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := asking(t)
			story(w)
			w.idle(awayAfter)
			w.reads(alice, 200, awayNotice)
			w.idle(chatResumeTimeout - awayAfter)
			w.seen = nil
			w.reads(alice, 200, unseenOne)
			w.want("BYE alice")
			w.wantCause("abandoned")
		})
	}
}

func TestAnAgentWhoHasHungUpLearnsOfALostLine(t *testing.T) {
	w := asking(t)
	w.call.Lost()
	w.request("MESSAGE", "It is in stock", plainText)
	w.request("BYE", "")
	w.wait(chatResumeTimeout)
	w.reads(alice, 200, unseenOne)
	if w.wantCause("abandoned"); w.call.UnansweredText() != "Is it in stock?" {
		t.Errorf("the list has the text %q", w.call.UnansweredText())
	}
}

func TestLinesKeepAChatWhosePBXIgnoresProbes(t *testing.T) {
	for name, write := range map[string]func(w *world){
		"the visitor's": func(w *world) { w.say("and?"); w.reads(alice, 202, "and?") },
		"the agent's":   func(w *world) { w.request("MESSAGE", "a moment", plainText) },
	} {
		w := asking(t)
		for range 30 {
			w.wait(6 * time.Second)
			write(w)
		}
		if len(w.ended) > 0 {
			t.Errorf("with %s lines the chat has ended: %+v", name, w.ended)
		}
	}
}

func TestAfterAFailedTransferAnAgentIsSoughtAgain(t *testing.T) {
	for cause, story := range map[string]func(w *world){
		"": func(w *world) {
			w.assign(alice)
			w.respond("INVITE", alice, 200, "alice")
			w.send(confirm)
			w.send(hangUp)
		},
		"unanswered": func(w *world) { w.refuseByDispatcher(480) },
		"abandoned":  func(w *world) { w.send(hangUp) },
	} {
		w := established(t)
		w.request("REFER", "", "Refer-To: <"+bob+">")
		w.request("BYE", "")
		w.respond("INVITE", bob, 486, "")
		if w.call.Snapshot().Caller == nil {
			t.Fatalf("no agent is sought; the records are %+v", w.ended)
		}
		story(w)
		if w.wantCause(cause); w.ended[0].Outcome != cdr.Answered {
			t.Errorf("the record is %+v", w.ended[0])
		}
	}
}

func TestAMailboxThatSaysSoDoesNotEndTheHunt(t *testing.T) {
	w := ringing(t)
	w.respond("INVITE", alice, 200, "mailbox", `Contact: <sip:alice@192.0.2.9>`+cdr.MailboxActor)
	w.want("ACK alice", "BYE alice")
	if caller := w.call.Snapshot().Caller; caller == nil || !slices.Equal(caller.Tried, []string{alice}) {
		t.Fatalf("the caller is %+v", caller)
	}
	w.assign(bob)
	w.respond("INVITE", bob, 200, "bob")
	w.want("INVITE bob", "page OK")
}
