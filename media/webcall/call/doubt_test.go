package call

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/protocol"
)

func (w *world) writeOutside(callID, contentType string, d Doubt) {
	m := sipmsg.NewRequest("MESSAGE", "sip:web@192.0.2.1")
	addHeaders(m, "hello", []string{"From: <" + alice + ">;tag=a", "To: <sip:web@pbx.test>", "Call-ID: " + callID, "CSeq: 1 MESSAGE", "Content-Type: " + contentType})
	w.call.MessageOutside(dialog.Request{Message: m, Respond: func(r *sipmsg.Message) { w.seen = append(w.seen, fmt.Sprint(r.Status())) }}, d)
	w.flush()
}

func TestALineInDoubtIsBouncedOnce(t *testing.T) {
	w := established(t)
	w.call.From = "Zoë"
	d := Doubt{w.now, "why"}
	w.writeOutside("typing", "application/im-iscomposing+xml", d)
	w.writeOutside("first", "text/plain", d)
	w.want("200", "MESSAGE alice", "485")
	if m := w.last("MESSAGE", alice); m.ToTag() != "" || !strings.Contains(string(m.Body()), `why. Your messages go to "Zoë"`) {
		t.Errorf("the bounce is\n%s", m.Bytes())
	}
	w = w.failOver()
	w.call.Resume(resume)
	w.seen = nil
	w.writeOutside("first", "text/plain", d)
	w.writeOutside("again", "text/plain", d)
	w.want("485", "page Text", "200")
}

func TestAFarewellAwaitsNoReply(t *testing.T) {
	for text, want := range map[string]bool{"thanks, bye": false, "and my balance?": true} {
		w := established(t)
		w.writeOutside("greeting", "text/plain", Doubt{})
		w.send(protocol.Message{Type: protocol.Text, Text: text})
		if w.send(hangUp); w.call.Snapshot().Asked != want {
			t.Errorf("after %q, Asked is not %v", text, want)
		}
	}
}

func TestTheFirstSourceOfAnUnnamedPartyIsKept(t *testing.T) {
	w := established(t)
	for ssrc := range uint32(3) {
		w.media.ssrc = ssrc
		w.wait(settleTime)
	}
	if s := w.failOver().call.Snapshot(); s.SSRC != 1 || !s.PeerUnknown {
		t.Errorf("got %+v", s)
	}
}

func TestHowASenderMatches(t *testing.T) {
	const assertsAlice = "P-Asserted-Identity: <sip:alice@192.0.2.5>"
	for _, tt := range []struct {
		answer, from string
		want         Match
	}{
		{assertsBob, alice, NoMatch},
		{assertsCallerID, alice, Dialled},
		{assertsAlice, "sip:alice@[2001:db8::1]", SameUser},
		{"P-Asserted-Identity: <sip:carol@192.0.2.5>", "sip:carol@pbx.test", SameUser},
	} {
		w := ringing(t)
		w.respond("INVITE", alice, 200, "alice", tt.answer)
		if got := w.call.Snapshot().Match(tt.from, pbx); got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
