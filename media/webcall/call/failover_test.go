package call

import (
	"strings"
	"testing"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
)

// isHuntedAgain has the page resume, and an agent answer.
func (w *world) isHuntedAgain(agent string) {
	w.Helper()
	w.wait(time.Second)
	if w.call.Resume(resume); w.call.Snapshot().Caller == nil {
		w.Fatalf("the call asks for no agent after %q", w.seen)
	}
	w.seen = nil
	w.assign(agent)
	w.respond("INVITE", agent, 200, "again")
	w.send(confirm)
	w.want("INVITE "+userOf(agent), "page OK", "ACK "+userOf(agent))
}

func TestAFailoverBeforeTheStandbyKnowsOfTheAnswer(t *testing.T) {
	before := ringing(t)
	replicated := before.record
	before.slow = true
	before.respond("INVITE", alice, 200, "alice")
	before.want()
	before.record = replicated
	w := before.failOver()
	w.want("CANCEL alice")
	w.isHuntedAgain(bob)
}

func TestAFailoverWhileTheTargetOfATransferRings(t *testing.T) {
	transferring := func(t *testing.T) *world {
		w := established(t)
		w.wait(2 * w.call.MaxWait)
		w.request("REFER", "", "Refer-To: <"+bob+">")
		w.respond("INVITE", bob, 180, "")
		return w
	}
	t.Run("the transferor keeps the call, and is told until it answers", func(t *testing.T) {
		w := transferring(t).failOver()
		w.want("CANCEL bob", "ACK alice", "INVITE alice")
		w.respond("INVITE", alice, 200, "alice")
		w.call.Resume(resume)
		w.want("ACK alice", "ACK alice", "NOTIFY alice", "page OK")
		m := w.last("NOTIFY", alice)
		if event, _ := m.Value(sipmsg.Event); event != "refer;id=1" || !strings.HasPrefix(string(m.Body()), "SIP/2.0 503") {
			t.Errorf("the NOTIFY is\n%s", m.Bytes())
		}
		w = w.failOver()
		w.wait(0)
		w.want("ACK alice", "INVITE alice", "NOTIFY alice")
		w.respond("NOTIFY", alice, 200, "")
		w = w.failOver()
		w.wait(0)
		w.respond("INVITE", alice, 200, "alice")
		w.want("ACK alice", "ACK alice", "INVITE alice", "ACK alice", "ACK alice", "ACK alice")
	})
	t.Run("the transferor has left", func(t *testing.T) {
		before := transferring(t)
		before.request("BYE", "")
		w := before.failOver()
		w.want("CANCEL bob")
		w.call.Resume(resume)
		w.assign(alice)
		w.respond("INVITE", bob, 480, "") // the target comes before the group
		w.isHuntedAgain(alice)
	})
	t.Run("the transferor's BYE went to the dead proxy, and nobody answers", func(t *testing.T) {
		w := transferring(t).failOver()
		w.call.Resume(resume)
		w.respond("INVITE", alice, 481, "")
		if w.wait(w.call.MaxWait - time.Second); w.call.Snapshot().Caller == nil {
			t.Fatalf("the call asks for no agent after %q", w.seen)
		}
		w.wait(time.Minute)
		w.wantEnd(cdr.Answered, cdr.Callee, 200)
	})
}

func TestTheAgentOfAChatIsToldWhatArrivedBeforeAProxyWasLost(t *testing.T) {
	const interrupted = "[Web chat] The connection was interrupted. "
	lose := func(w *world) {
		w.wait(2 * time.Second)
		w.call.ProxyLost(w.now)
	}
	w := established(t)
	lose(w)
	w.want()
	w.request("MESSAGE", "one", plainText)
	w.request("MESSAGE", strings.Repeat("ü", maxQuote+1), plainText)

	w = w.failOver()
	lose(w)
	w.respond("INVITE", alice, 200, "alice")
	w.reads(alice, 202, interrupted+`Your last message to arrive was "`+strings.Repeat("ü", maxQuote)+`...". If you wrote more, send it again.`)

	w = w.failOver() // back, as planned
	w.call.ProxyLost(w.now)
	w.respond("INVITE", alice, 200, "alice")
	w.want("ACK alice", "INVITE alice", "ACK alice", "ACK alice")

	w.request("UPDATE", "", assertsBob, "CSeq: 9 UPDATE")
	lose(w)
	w.reads(alice, 202, interrupted+"No message of yours has arrived. If you wrote one, send it again.")
}

func TestAnAgentWhoMayHaveWrittenFirstIsToldOfALostProxy(t *testing.T) {
	w := established(t)
	w.call.Page = "https://www.example.org/"
	w.wait(2 * time.Second)
	w.call.ProxyLost(w.now)
	w.reads(alice, 202, "[Web chat] The connection was interrupted. No message of yours has arrived. If you wrote one, send it again.")
}
