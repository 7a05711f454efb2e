package call

import (
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
)

func TestOfSeveralReliableAnswersThatOfThe2xxCounts(t *testing.T) {
	w := start(t)
	w.assign(alice, bob)
	w.respond("INVITE", alice, 183, "alice", "Require: 100rel", "RSeq: 1")
	w.respond("INVITE", bob, 183, "bob", "Require: 100rel", "RSeq: 1")
	w.respond("INVITE", alice, 200, "")
	w.want("INVITE alice", "INVITE bob", "PRACK alice", "page Wait 180", "PRACK bob", "CANCEL bob", "page OK")
	next := w.failOver()
	if cseq, _ := next.last("ACK", alice).Value(sipmsg.CSeq); next.media.peer != "alice" || cseq != "1 ACK" {
		t.Errorf("the standby has the media of %q, and sends %q", next.media.peer, cseq)
	}
}

func TestACallWhoseAgentIsGoneExpiresAtTheStandby(t *testing.T) {
	w := ringing(t)
	w.respond("INVITE", alice, 200, "alice", "Session-Expires: 90;refresher=uac", "Allow: UPDATE")
	w = w.failOver()
	w.respond("INVITE", alice, 200, "alice")
	w.call.Resume(resume)
	w.want("ACK alice", "INVITE alice", "ACK alice", "ACK alice", "page OK")
	w.wait(time.Minute)
	w.want("UPDATE alice", "page EndCall 408", "BYE alice")
}
