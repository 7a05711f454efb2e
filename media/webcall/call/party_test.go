package call

import (
	"net/netip"
	"slices"
	"testing"

	"bellwether/cscf/report/cdr"
	"bellwether/media/webcall/protocol"
)

const (
	assertsBob      = `P-Asserted-Identity: "Bob" <sip:bob@192.0.2.5>`
	assertsCallerID = `P-Asserted-Identity: "Alice" <sip:+4930100@192.0.2.5>`
)

var (
	pbx     = netip.MustParseAddr("192.0.2.5")
	confirm = protocol.Message{Type: protocol.ACK}
)

// wantParty checks the name on the page, who is occupied, and which of alice and bob may write.
func (w *world) wantParty(name, peer string, writers ...string) {
	w.Helper()
	var shown string
	for _, m := range w.page {
		if m.Type == protocol.OK {
			shown = m.Agent
		}
	}
	s := w.call.Snapshot()
	got := slices.DeleteFunc([]string{alice, bob}, func(uri string) bool { return s.Match(uri, pbx) == NoMatch })
	if w.wantHolds(peer); shown != name || s.Peer != peer || !slices.Equal(got, writers) || s.Match(peer, pbx.Next()) != NoMatch {
		w.Fatalf("the page shows %q, the party is %s, and %q may write", shown, s.Peer, got)
	}
}

func TestTheCallFollowsATransferByThePBX(t *testing.T) {
	for _, tt := range []struct {
		name    string
		headers []string
	}{
		{"Bob", []string{assertsBob}},
		{"Bob", []string{`P-Asserted-Identity: "Bob" <tel:+4930>, <sip:bob@pbx.test>`}},
		{"Bob", []string{`Remote-Party-ID: "Bob" <sip:bob@pbx.test>;privacy=off`}},
		{"bob", []string{"From: <sip:bob@pbx.test>;tag=alice-tag"}},
		{"", []string{assertsBob, "Privacy: id"}},
		{"", []string{`Remote-Party-ID: "Bob" <sip:bob@pbx.test>;privacy=full`}},
	} {
		for _, method := range []string{"UPDATE", "INVITE"} {
			w := established(t)
			w.wantParty("alice", alice, alice)
			for range 2 {
				w.request(method, "alice", tt.headers...)
				w.request("ACK", "")
			}
			w.want("200", "page OK", "200")
			w.wantParty(tt.name, bob, bob)

			w = w.failOver()
			w.respond("INVITE", alice, 200, "alice")
			w.call.Resume(resume)
			w.wantParty(tt.name, bob, bob)
			if w.send(hangUp); w.ended[0].Callee != bob || w.ended[0].To != alice {
				t.Errorf("the record is %+v", w.ended[0])
			}
		}
	}
}

func TestARequestAfterAChangeOfFromHasTheNewURI(t *testing.T) {
	w := established(t)
	w.request("UPDATE", "", "From: <sip:bob@pbx.test>;tag=alice-tag")
	w.send(hangUp)
	if to, _ := w.last("BYE", alice).To(); to.URI != bob {
		t.Errorf("the BYE is to %s", to.URI)
	}
}

func TestAnExtensionWithAnotherCallerIDStaysOccupied(t *testing.T) {
	w := start(t)
	w.assign(alice)
	w.respond("INVITE", alice, 180, "", assertsCallerID)
	w.respond("INVITE", alice, 200, "alice")
	w.send(confirm)
	w.wantParty("Alice", alice, alice)
	w.request("UPDATE", "", `P-Asserted-Identity: "Carol" <sip:+4930100@192.0.2.5>`)
	w.wantParty("Carol", "sip:+4930100@192.0.2.5")
	w.request("UPDATE", "", assertsCallerID)
	w.wantParty("Alice", alice, alice)
}

func TestAQueueIsFreeOnceItsMemberHasAnswered(t *testing.T) {
	const queue, carol = "sip:600@pbx.test", "sip:carol@192.0.2.5"
	w := start(t)
	w.assign(queue)
	w.respond("INVITE", queue, 183, "music")
	w.respond("INVITE", queue, 180, "", assertsBob)
	w.wantHolds(queue, bob)
	w.respond("INVITE", queue, 200, "", "P-Asserted-Identity: <"+carol+">")
	w.wantParty("carol", carol)
}

func TestAHashIsEscapedInSIPOnly(t *testing.T) {
	w := start(t)
	w.assign("sip:*8#@pbx.test")
	w.want("INVITE *8%23")
	if to, _ := w.requests[0].To(); to.URI != "sip:*8%23@pbx.test" {
		t.Errorf("the INVITE is to %s", to.URI)
	}
	w.respondAs("x", w.requests[0], 200, "x", "P-Asserted-Identity: <sip:*8%23@pbx.test>")
	w.wantParty("*8#", "sip:*8#@pbx.test")
}

func TestAnInviteWithReplaces(t *testing.T) {
	asBob := []string{"Call-ID: of-bob", `From: "Bob" <` + bob + ">;tag=bob-tag", "Contact: <sip:bob@192.0.2.9>"}
	replace := func(w *world, source netip.Addr, sdp, suffix string) {
		w.source = source
		w.request("INVITE", sdp, append(asBob, "To: <sip:web@pbx.test>",
			"Replaces: c0ffee;to-tag="+w.last("INVITE", alice).FromTag()+";from-tag=alice-tag"+suffix)...)
	}
	t.Run("one that is refused leaves the call alone", func(t *testing.T) {
		w := established(t)
		replace(w, pbx.Next(), "bob", "")
		replace(w, pbx, "bob", "x")
		replace(w, pbx, "bob", ";early-only")
		replace(w, pbx, "bad", "")
		w.want("403", "481", "486", "488")
		w.wantParty("alice", alice, alice)
	})
	t.Run("it takes over the call, which survives a failover", func(t *testing.T) {
		w := established(t)
		replace(w, pbx, "bob", "")
		w.want("200", "BYE alice", "page OK")
		w.respond("BYE", alice, 200, "")
		w.wantParty("Bob", bob, bob)
		w = w.failOver()
		w.want("INVITE bob")
		if m := w.last("INVITE", bob); w.route != "of-bob" || m.CallID() != w.route || m.ToTag() != "bob-tag" {
			t.Errorf("the standby takes the requests of %q, and sends\n%s", w.route, m.Bytes())
		}
	})
	t.Run("it picks up a ringing call", func(t *testing.T) {
		w := ringing(t)
		replace(w, pbx, "bob", ";early-only")
		w.want("200", "CANCEL alice", "page OK")
		w.respond("INVITE", alice, 487, "")
		w.send(confirm)
		w.wantParty("Bob", bob, bob)
		w.request("BYE", "", append(asBob, "To: <sip:web@pbx.test>;tag="+w.answers[0].ToTag())...)
		w.wantEnd(cdr.Answered, cdr.Callee, 200)
	})
}
