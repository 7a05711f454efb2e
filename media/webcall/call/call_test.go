package call

import (
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/bridge"
	"bellwether/media/webcall/protocol"
)

var (
	hangUp = protocol.Message{Type: protocol.EndCall}
	resume = protocol.Message{Type: protocol.WebCall, SDP: "page", Audio: true}
)

const challenge = `Proxy-Authenticate: Digest realm="pbx.test", nonce="n", qop="auth"`

func TestTheVisitorHangsUp(t *testing.T) {
	w := established(t)
	if !w.media.talking {
		t.Error("the page's media is not forwarded")
	}
	w.wait(time.Hour)
	w.send(hangUp)
	w.want("BYE alice")
	bye := w.last("BYE", alice)
	if routes := slices.Collect(bye.Elements(sipmsg.Route)); bye.RequestURI() != "sip:alice@192.0.2.9" || !slices.Equal(routes, []string{"<sip:near.test;lr>", "<sip:far.test;lr>"}) {
		t.Errorf("the BYE goes to %s by %q", bye.RequestURI(), routes)
	}
	w.wantHolds(alice)
	w.respond("BYE", alice, 407, "", challenge)
	w.respond("BYE", alice, 200, "")
	w.wantEnd(cdr.Answered, cdr.Caller, 200)
	if w.ended[0].Duration != 3600 {
		t.Errorf("the call lasted %v s, want 3600", w.ended[0].Duration)
	}
}

func TestTheRecordHasTheICIDOfItsInvite(t *testing.T) {
	w := startWith(t, Params{ID: cdr.NewID()})
	w.assign(alice)
	leg, _ := cdr.WebLeg(w.last("INVITE", alice).CallID())
	w.respond("INVITE", alice, 200, "alice")
	w.send(protocol.Message{Type: protocol.ACK})
	w.request("BYE", "")
	w.wantEnd(cdr.Answered, cdr.Callee, 200)
	if r := w.ended[0]; r.ICID == "" || r.ICID != leg.ICID || r.ID != leg.Parent {
		t.Errorf("the record %s has the ICID %q, and its INVITE gets %+v", r.ID, r.ICID, leg)
	}
}

func TestTheAgentHangsUp(t *testing.T) {
	w := established(t)
	w.request("BYE", "", "From: <sip:eve@pbx.test>;tag=eve")
	w.request("BYE", "")
	w.want("481", "200", "page EndCall 200")
	w.wantEnd(cdr.Answered, cdr.Callee, 200)
}

func TestWhatTheVisitorTypesAddsNoHeader(t *testing.T) {
	w := startWith(t, Params{From: "Zoë \"Z\"\r\nX-Evil: 1", Subject: "a\r\nX-Evil: 2"})
	w.assign(alice)
	invite := w.last("INVITE", alice)
	from, _ := invite.From()
	subject, _ := invite.Value(sipmsg.Subject)
	if from.Display != `Zoë "Z" X-Evil: 1` || from.URI != "sip:web@pbx.test" || subject != "a X-Evil: 2" || len(slices.Collect(invite.Named("X-Evil"))) > 0 {
		t.Errorf("the INVITE is\n%s", invite.Bytes())
	}
}

func TestNothingIsSaidBeforeItIsSaved(t *testing.T) {
	w := start(t)
	for _, step := range []struct {
		do   func()
		then string
	}{
		{func() { w.assign(alice) }, "INVITE alice"},
		{func() { w.respond("INVITE", alice, 200, "alice") }, "page OK"},
	} {
		w.slow = true
		step.do()
		w.want()
		w.slow = false
		w.flush()
		w.want(step.then)
	}
}

func TestAPageThatDoesNotConfirmGetsItsCallEnded(t *testing.T) {
	w := ringing(t)
	w.respond("INVITE", alice, 200, "alice")
	w.respond("INVITE", alice, 200, "alice") // a retransmission
	w.wait(10*time.Second - 1)
	w.want("page OK")
	if w.media.talking {
		t.Error("the page's media is forwarded before its ACK")
	}
	w.wait(1)
	w.want("page EndCall 408", "ACK alice", "BYE alice")
	w.respond("INVITE", alice, 200, "alice")
	w.want("ACK alice")
}

func TestASilentPageGetsItsCallEnded(t *testing.T) {
	w := established(t)
	w.call.Silent()
	w.want("page EndCall 408", "BYE alice")
}

func TestCancel(t *testing.T) {
	t.Run("it waits for a provisional response", func(t *testing.T) {
		w := start(t)
		w.assign(alice)
		w.send(hangUp)
		w.want("INVITE alice")
		w.respond("INVITE", alice, 100, "")
		w.want("CANCEL alice")
		w.wantHolds(alice)
		w.respond("INVITE", alice, 487, "")
		w.wantEnd(cdr.Cancelled, "", 487)
	})
	t.Run("an answer after it is acknowledged and ended", func(t *testing.T) {
		w := ringing(t)
		w.send(hangUp)
		w.respond("INVITE", alice, 200, "alice")
		w.want("CANCEL alice", "ACK alice", "BYE alice")
		w.respond("BYE", alice, 200, "")
		w.wantEnd(cdr.Cancelled, "", 487)
	})
	t.Run("an INVITE that has not left is not sent", func(t *testing.T) {
		w := start(t)
		w.slow = true
		w.assign(alice)
		w.slow = false
		w.send(hangUp)
		w.want()
		w.wantEnd(cdr.Cancelled, "", 487)
	})
}

func TestWhatThePageHearsWhenNoAgentIsLeft(t *testing.T) {
	for _, tt := range []struct {
		name       string
		alice, bob int
		want       string
	}{
		{"both are busy", 486, 486, "page Busy 486"},
		{"one is busy and one declines", 603, 486, "page Reject 603"},
		{"one declines and one is busy", 486, 603, "page Reject 603"},
		{"neither is registered", 404, 404, "page Reject 480"},
		{"the PBX refuses the proxy's account", 403, 403, "page Reject 502"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := start(t)
			w.assign(alice)
			w.respond("INVITE", alice, tt.alice, "")
			w.assign(bob)
			w.respond("INVITE", bob, tt.bob, "")
			if got := w.call.Snapshot().Caller.Tried; !slices.Equal(slices.Sorted(slices.Values(got)), []string{alice, bob}) {
				t.Errorf("tried: %q", got)
			}
			w.call.Assign(agents.Assignment{Refusal: 480})
			w.want("INVITE alice", "INVITE bob", tt.want)
			if a, b := w.last("INVITE", alice).CallID(), w.last("INVITE", bob).CallID(); a == b || IDOf(a) != IDOf(b) {
				t.Errorf("the Call-IDs are %s and %s", a, b)
			}
		})
	}
}

func TestAnAgentWhoNeverAnswersIsPassedOver(t *testing.T) {
	w := ringing(t)
	w.wait(20*time.Second - 1)
	w.want()
	w.wait(1)
	w.assign(bob)
	w.want("CANCEL alice", "INVITE bob")
	w.wantHolds(alice, bob)
}

func TestAServerThatNeverRespondsIsNoAbsentAgent(t *testing.T) {
	w := start(t)
	w.assign(alice)
	w.wait(20 * time.Second)
	w.call.Assign(agents.Assignment{Refusal: 480})
	w.want("INVITE alice", "page Reject 503")
}

func TestOfAgentsWhoAllRingTheFirstGetsTheCall(t *testing.T) {
	w := start(t)
	w.assign(alice, bob)
	w.respond("INVITE", alice, 183, "early")
	w.respond("INVITE", bob, 200, "bob")
	w.respond("INVITE", alice, 200, "alice")
	w.respondAs("fork", w.last("INVITE", bob), 200, "fork")
	w.want("INVITE alice", "INVITE bob", "page Wait 180", "CANCEL alice", "page OK", "ACK alice", "BYE alice", "ACK fork", "BYE fork")
	if ok := w.page[len(w.page)-1]; ok.Agent != "bob" || w.media.peer != "bob" {
		t.Errorf("the page talks to %s with the media of %s", ok.Agent, w.media.peer)
	}
}

func TestASecondFailureOfAnAgentLeavesTheCallAlone(t *testing.T) {
	w := start(t)
	w.assign(bob)
	w.respond("INVITE", bob, 503, "")
	w.assign(alice)
	w.respond("INVITE", alice, 200, "alice")
	w.respond("INVITE", bob, 503, "")
	if s := w.call.Snapshot(); s.State != Answered || w.media.peer != "alice" {
		t.Errorf("the call is %s with %q", s.State, w.media.peer)
	}
}

func TestEarlyMedia(t *testing.T) {
	w := ringing(t)
	w.respond("INVITE", alice, 183, "ringback")
	w.respond("INVITE", alice, 180, "")
	w.respond("INVITE", alice, 200, "")
	w.want("page Media", "page Wait 183", "page OK")
}

func TestARedirectionEndsEarlyMedia(t *testing.T) {
	w := ringing(t)
	w.respond("INVITE", alice, 183, "announcement")
	w.respond("INVITE", alice, 302, "", "Contact: <"+bob+">")
	w.want("page Media", "page Wait 183", "page Wait 180", "INVITE bob")
	if w.media.peer != "" {
		t.Errorf("the page still hears %s", w.media.peer)
	}
}

func TestAnAnswerWithoutUsableMediaIsEnded(t *testing.T) {
	w := ringing(t)
	w.respond("INVITE", alice, 200, "bad")
	w.call.Assign(agents.Assignment{Refusal: 480})
	w.want("ACK alice", "BYE alice", "page Reject 488")
}

func TestAChallengeIsAnsweredOnce(t *testing.T) {
	w := start(t)
	w.assign(alice)
	w.respond("INVITE", alice, 407, "", challenge)
	if credentials, _ := w.last("INVITE", alice).Value(sipmsg.ProxyAuthorization); !strings.Contains(credentials, `username="web"`) {
		t.Errorf("the credentials are %q", credentials)
	}
	w.respond("INVITE", alice, 407, "", challenge)
	w.want("INVITE alice", "INVITE alice")
	w.wantHolds()
}

func TestRedirectionsAreFollowedButNotForEver(t *testing.T) {
	w := start(t)
	w.assign(alice)
	w.respond("INVITE", alice, 302, "", "Contact: <"+bob+">")
	for range 3 {
		w.respond("INVITE", bob, 302, "", "Contact: <"+bob+">")
	}
	w.want("INVITE alice", "INVITE bob", "INVITE bob", "INVITE bob")
	w.wantHolds()
}

func TestRefusalsOfTheProxy(t *testing.T) {
	w := newWorld(t)
	w.call = Start(w, w.media, accountAt("192.0.2.1:7060"), Params{ID: "1"}, protocol.Message{SDP: "bad"})
	w.want("page Reject 488")
	w.wantEnd(cdr.Refused, "", 488)

	w = start(t)
	w.media.noPorts = true
	w.assign(alice)
	w.want("page Reject 503")
	w.wantEnd(cdr.Refused, "", 503)
}

func TestAQueuedCallerIsToldItsPlaceAndGivenUpInTheEnd(t *testing.T) {
	w := start(t)
	for _, position := range []int{2, 2, 1} {
		w.call.Assign(agents.Assignment{Position: position, ETA: time.Minute})
		w.flush()
	}
	w.want("page Wait 182", "page Queue", "page Queue")
	w.send(protocol.Message{Type: protocol.ACK})
	w.send(protocol.Message{Type: protocol.Text})
	w.send(protocol.Message{Type: protocol.OK})
	w.wait(10 * time.Minute)
	w.want("page Error 400", "page Error 400", "page Error 400", "page Reject 480")
	w.wantEnd(cdr.Refused, "", 480)
}

func TestAPageGetsItsTokenOnceTheStandbyHasTheCall(t *testing.T) {
	w := start(t)
	w.call.Assign(agents.Assignment{Position: 1})
	w.call.Assign(agents.Assignment{Position: 1})
	w.want()
	if !w.call.Snapshot().Caller.Queued {
		t.Error("a full queue may refuse the caller who has a place in it")
	}
	w.flush()
	w.want("page Wait 182", "page Queue")
}

func TestALostPage(t *testing.T) {
	t.Run("without a token it ends the call", func(t *testing.T) {
		w := start(t)
		w.call.Lost()
		w.wantEnd(cdr.Cancelled, "", 487)
	})
	t.Run("it has 30 s to resume", func(t *testing.T) {
		w := established(t)
		w.call.Lost()
		w.wait(30*time.Second - 1)
		w.request("MESSAGE", "hello?", "Content-Type: text/plain")
		w.call.Resume(resume)
		w.wait(time.Hour)
		w.want("200", "page OK", "page Text")
		w.call.Lost()
		w.wait(30 * time.Second)
		w.reads(alice, 200, "[Web call] The visitor is offline. The call waits for 30 seconds.")
		w.want("MESSAGE alice", "BYE alice")
	})
	t.Run("it resumes with frames, and the agent is re-INVITEd", func(t *testing.T) {
		w := established(t)
		w.call.Resume(protocol.Message{Audio: true})
		w.want("INVITE alice", "page OK")
	})
}

func TestFailover(t *testing.T) {
	t.Run("the standby re-INVITEs the agent", func(t *testing.T) {
		before := established(t)
		before.send(protocol.Message{Type: protocol.Text, Text: "hi"})
		before.respond("MESSAGE", alice, 200, "")
		w := before.failOver()
		w.want("ACK alice", "INVITE alice")
		if cseq, _ := w.last("ACK", alice).CSeq(); cseq != 1 {
			t.Errorf("the ACK has the CSeq %d, want that of the INVITE", cseq)
		}
		invite, message := w.last("INVITE", alice), before.last("MESSAGE", alice)
		cseq, _ := invite.CSeq()
		last, _ := message.CSeq()
		if contact, _ := invite.Value(sipmsg.Contact); cseq <= last || invite.CallID() != message.CallID() ||
			invite.FromTag() != message.FromTag() || invite.ToTag() != "alice-tag" || !strings.Contains(contact, "192.0.2.2") {
			t.Errorf("the re-INVITE is\n%s", invite.Bytes())
		}
		w.wantHolds(alice)
		w.respond("INVITE", alice, 200, "alice")
		w.call.Resume(resume)
		w.wait(time.Hour)
		w.want("ACK alice", "ACK alice", "page OK")
	})
	t.Run("an answer that was not acknowledged is", func(t *testing.T) {
		before := ringing(t)
		before.respond("INVITE", alice, 200, "alice")
		before.failOver().want("ACK alice", "INVITE alice")
	})
	t.Run("a ringing phone is cancelled, and the hunt begins again", func(t *testing.T) {
		before := ringing(t)
		w := before.failOver()
		w.want("CANCEL alice")
		got, _ := w.last("CANCEL", alice).Value(sipmsg.ViaHeader)
		if want, _ := before.last("INVITE", alice).Value(sipmsg.ViaHeader); got != want {
			t.Errorf("the CANCEL has the Via %s, want %s", got, want)
		}
		if w.call.Snapshot().Caller != nil {
			t.Error("a call without its page asks for an agent")
		}
		w.call.Resume(resume)
		if caller := w.call.Snapshot().Caller; caller == nil || !caller.Since.Equal(before.call.Since) {
			t.Errorf("the caller is %+v, want its old place", caller)
		}
	})
	t.Run("the standby has no ports, and tells the agent", func(t *testing.T) {
		w := newWorld(t)
		noPorts := func([]byte) (Media, error) { return nil, bridge.ErrNoPorts }
		w.call, _ = Restore(w, noPorts, accountAt("192.0.2.2:7060"), established(t).record)
		w.want("ACK alice", "BYE alice")
		w.respond("BYE", alice, 200, "")
		w.wantEnd(cdr.Answered, cdr.Network, 200)
	})
	t.Run("the agent has hung up meanwhile", func(t *testing.T) {
		w := established(t).failOver()
		w.respond("INVITE", alice, 481, "")
		w.wantEnd(cdr.Answered, cdr.Callee, 200)
	})
	t.Run("a re-INVITE that keeps failing ends the call", func(t *testing.T) {
		w := established(t).failOver()
		w.call.Resume(resume)
		w.want("ACK alice", "INVITE alice", "page OK")
		for range 5 {
			w.respond("INVITE", alice, 503, "")
			w.wait(4 * time.Second)
			w.want("ACK alice", "INVITE alice")
		}
		w.respond("INVITE", alice, 503, "")
		w.want("ACK alice", "page EndCall 502", "BYE alice")
	})
	t.Run("the successor fails during its re-INVITE", func(t *testing.T) {
		established(t).failOver().failOver().want("ACK alice", "ACK alice", "INVITE alice")
	})
	t.Run("both sides re-INVITE at the same moment", func(t *testing.T) {
		w := established(t).failOver()
		w.request("INVITE", "hold")
		w.respond("INVITE", alice, 491, "")
		w.wait(500 * time.Millisecond)
		w.want("ACK alice", "INVITE alice", "491", "ACK alice", "INVITE alice")
		w.respond("INVITE", alice, 200, "alice")
		w.request("INVITE", "hold")
		w.want("ACK alice", "ACK alice", "200")
	})
}

func TestTheAgentsReinvite(t *testing.T) {
	w := established(t)
	w.request("INVITE", "bad")
	w.request("INVITE", "hold")
	w.wait(1500 * time.Millisecond)
	w.request("ACK", "")
	w.wait(time.Minute)
	w.want("488", "200", "page Media", "200", "200")

	w.request("INVITE", "")
	w.request("ACK", "resumed")
	w.want("200", "page Media")
	if got := string(w.answers[len(w.answers)-1].Body()); got != "offer" {
		t.Errorf("a re-INVITE without SDP got %q", got)
	}

	w.request("INVITE", "resumed")
	w.wait(40 * time.Second)
	if got := w.seen[len(w.seen)-2:]; !slices.Equal(got, []string{"page EndCall 408", "BYE alice"}) {
		t.Errorf("without an ACK the call ends with %q", got)
	}
}

func TestChatAndDigitsKeepTheirOrder(t *testing.T) {
	w := established(t)
	w.send(protocol.Message{Type: protocol.Text, Seq: 7, Text: "one"})
	w.send(protocol.Message{Type: protocol.DTMF, Digit: '9'})
	w.want("MESSAGE alice")
	w.respond("MESSAGE", alice, 415, "")
	w.want("page Error 502", "INFO alice")
	if ref, body := w.page[len(w.page)-1].Ref, w.last("INFO", alice).Body(); ref != 7 || !strings.HasPrefix(string(body), "Signal=9\r\n") {
		t.Errorf("the Error is for %d, and the INFO has %q", ref, body)
	}
	for range maxOutbox {
		w.send(protocol.Message{Type: protocol.Text, Text: "more"})
	}
	w.want("page Error 429")

	w.request("MESSAGE", "<b>", "Content-Type: text/plain; charset=utf-8")
	w.request("MESSAGE", "<b>", "Content-Type: text/html")
	w.request("INFO", "Signal=5\r\nDuration=160\r\n", "Content-Type: "+dtmfType)
	w.want("page Text", "200", "415", "page DTMF", "200")
}

func TestTransfer(t *testing.T) {
	refer := func(t *testing.T) *world {
		w := established(t)
		w.request("REFER", "", "Refer-To: <"+bob+"?Replaces=abc%3Bto-tag%3D1%3Bfrom-tag%3D2&X-Evil=1>")
		w.want("202", "NOTIFY alice", "INVITE bob")
		return w
	}
	t.Run("only an INVITE can be asked for", func(t *testing.T) {
		w := established(t)
		w.request("REFER", "", "Refer-To: <"+bob+";method=BYE>")
		w.want("403")
	})
	t.Run("the target answers", func(t *testing.T) {
		w := refer(t)
		invite := w.last("INVITE", bob)
		if got := slices.Collect(invite.Named("Replaces")); invite.RequestURI() != bob || !slices.Equal(got, []string{"abc;to-tag=1;from-tag=2"}) {
			t.Errorf("the INVITE is\n%s", invite.Bytes())
		}
		w.respond("INVITE", bob, 200, "bob")
		w.respond("NOTIFY", alice, 200, "")
		w.respond("BYE", alice, 200, "")
		w.want("ACK bob", "NOTIFY alice", "page OK", "BYE alice")
		w.wantHolds(bob)
	})
	t.Run("the target is busy, and the call stays", func(t *testing.T) {
		w := refer(t)
		w.request("INVITE", "")
		w.respond("INVITE", bob, 486, "")
		w.want("491", "NOTIFY alice")
		if body := string(w.last("NOTIFY", alice).Body()); !strings.HasPrefix(body, "SIP/2.0 486") {
			t.Errorf("the NOTIFY has %q", body)
		}
		w.wantHolds(alice)
	})
	t.Run("the transferor holds while the target rings, and takes the call back", func(t *testing.T) {
		w := refer(t)
		w.respond("INVITE", bob, 180, "")
		const audio = "v=0\r\no=- 1 1 IN IP4 192.0.2.9\r\ns=-\r\nc=IN IP4 192.0.2.9\r\nt=0 0\r\nm=audio 4000 RTP/AVP 0\r\n"
		w.request("INVITE", audio+"a=sendonly\r\n")
		w.want("200", "page OK")
		w.request("INVITE", audio)
		w.want("CANCEL bob", "NOTIFY alice", "page OK", "200", "page Media")
	})
	t.Run("the transferor leaves first", func(t *testing.T) {
		w := refer(t)
		w.request("BYE", "")
		w.respond("INVITE", bob, 200, "bob")
		w.send(protocol.Message{Type: protocol.ACK})
		w.want("200", "page Wait 180", "NOTIFY alice", "page OK", "ACK bob")
	})
	t.Run("the transferor leaves and the target never answers", func(t *testing.T) {
		w := refer(t)
		w.respond("INVITE", bob, 180, "")
		w.request("BYE", "")
		w.wait(time.Minute)
		w.want("200", "page Wait 180", "CANCEL bob", "NOTIFY alice")
		w.wait(10 * time.Minute)
		w.want("page EndCall 480")
	})
}
