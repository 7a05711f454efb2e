package cscftest_test

import (
	"bytes"
	"net/url"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
)

// transfer is alice in a call with bob, whom she hands over to one of carol's phones.
type transfer struct {
	*ims
	t                        *testing.T
	alice, bob, carol, spare *Phone
	invite, ok               *sipmsg.Message // of alice and bob
}

const carolContact = "sip:carol-0x55d0@192.168.1.20:5062;transport=udp"

func runTransfer(t *testing.T, name string, story func(t *testing.T, s *transfer)) {
	t.Helper()
	run(t, name, func(t *testing.T, c *ims) {
		s := &transfer{ims: c, t: t, alice: c.alice(), bob: c.bob(), carol: c.carol()}
		s.spare = c.NewPhone("b", "192.0.2.33:5060", "carol", s.carol.AOR)
		s.carol.Contact = "<" + carolContact + ">"
		registered(s.alice, s.bob, s.carol)
		s.invite = s.alice.Request("INVITE", s.bob.AOR)
		s.ok = connect(s.alice, s.bob, s.invite)
		story(t, s)
		s.carol.Silent()
		s.spare.Silent()
	})
}

// consult has alice call carol, and returns the URI headers that replace that call.
func (s *transfer) consult(answerHeaders ...string) string {
	ok := connect(s.alice, s.carol, s.alice.Request("INVITE", s.carol.AOR), answerHeaders...)
	registered(s.spare)
	return replaces(ok.CallID(), ok.FromTag(), ok.ToTag())
}

// answerCarol is consult with carol as the caller.
func (s *transfer) answerCarol(headers ...string) string {
	ok := connect(s.carol, s.alice, s.carol.Request("INVITE", s.alice.AOR, headers...))
	registered(s.spare)
	return replaces(ok.CallID(), ok.ToTag(), ok.FromTag())
}

func replaces(callID, fromTag, toTag string) string {
	return "?Replaces=" + url.QueryEscape(callID+";to-tag="+toTag+";from-tag="+fromTag)
}

// refer sends alice's REFER, and returns the URI in the Refer-To that bob receives.
func (s *transfer) refer(uri string, headers ...string) string {
	s.t.Helper()
	s.alice.Send(s.alice.InDialog("REFER", s.invite, s.ok, append(headers, "Refer-To: <"+uri+">")...))
	got := s.bob.Expect(0, "REFER")
	s.bob.Answer(got, 202)
	s.alice.Expect(202, "REFER")
	v, _ := got.Value(sipmsg.ReferTo)
	a, err := sipmsg.ParseNameAddr(v)
	if err != nil {
		s.t.Fatalf("Refer-To %s: %v", v, err)
	}
	return a.URI
}

// follow makes bob's INVITE for a Refer-To (RFC 3261 §19.1.5).
func (s *transfer) follow(referTo string) *sipmsg.Message {
	uri, escaped, has := strings.Cut(referTo, "?Replaces=")
	invite := s.bob.Request("INVITE", uri)
	if value, err := url.QueryUnescape(escaped); has && err == nil {
		invite.AddNamed("Replaces", value)
	}
	return invite
}

// RFC 5589 (§7.3): a Refer-To that names the Contact of the transfer target leads
// to that phone, and to no other phone of its user.
func TestTransferToAContact(t *testing.T) {
	const answered = "<sip:carol@ims.test>"
	runTransfer(t, "the transferor called the target", func(t *testing.T, s *transfer) {
		headers := s.consult()
		referTo := s.refer(carolContact + headers)
		if !strings.HasPrefix(referTo, "sip:carol@ims.test;") || !strings.HasSuffix(referTo, headers) {
			t.Errorf("Refer-To %s, want carol's identity and %s", referTo, headers)
		}
		invite := s.follow(referTo)
		s.bob.Send(invite)
		rings := s.carol.Expect(0, "INVITE")
		want(t, rings, sipmsg.PCalledPartyID, answered)
		if !bytes.Contains(rings.Bytes(), []byte("\r\nReplaces: ")) {
			t.Errorf("no Replaces in\n%s", rings.Bytes())
		}
		s.carol.Answer(rings, 200)
		ok := s.bob.Expect(200, "INVITE")
		want(t, ok, sipmsg.PAssertedIdentity, answered)
		sendBye(s.bob, s.carol, invite, ok)
		s.wantRecords(t, "200 sip:carol@ims.test sip:carol@ims.test 0")
	})
	runTransfer(t, "the target called the transferor", func(t *testing.T, s *transfer) {
		connect(s.bob, s.carol, s.follow(s.refer(carolContact+s.answerCarol())))
	})
	runTransfer(t, "without Replaces", func(t *testing.T, s *transfer) {
		s.consult()
		connect(s.bob, s.carol, s.follow(s.refer(carolContact)))
	})
	runTransfer(t, "a Contact that an UPDATE has changed", func(t *testing.T, s *transfer) {
		invite := s.carol.Request("INVITE", s.alice.AOR)
		ok := connect(s.carol, s.alice, invite)
		registered(s.spare)
		s.carol.Send(s.carol.InDialog("UPDATE", invite, ok, "Contact: <sip:carol@10.0.0.7>"))
		s.alice.Answer(s.alice.Expect(0, "UPDATE"), 200)
		s.carol.Expect(200, "UPDATE")
		connect(s.bob, s.carol, s.follow(s.refer("sip:carol@10.0.0.7")))
	})
	runTransfer(t, "a takeover before the REFER and another one after it", func(t *testing.T, s *transfer) {
		headers := s.consult()
		for _, uri := range []string{carolContact + headers, carolContact} {
			s.lives(successor, true, 1, 3, 4, 6)
			referTo := s.refer(uri)
			s.lives(successor, true, 1, 3, 4, 6)
			connect(s.bob, s.carol, s.follow(referTo))
		}
	})
	runTransfer(t, "the transferee cancels", func(t *testing.T, s *transfer) {
		invite := s.follow(s.refer(carolContact + s.consult()))
		s.bob.Send(invite)
		rings := s.carol.Expect(0, "INVITE")
		s.carol.Answer(rings, 180)
		s.bob.Expect(180, "INVITE")
		s.bob.Cancel(invite)
		s.bob.Expect(200, "CANCEL")
		s.carol.Answer(s.carol.Expect(0, "CANCEL"), 200)
		decline(s.bob, s.carol, invite, rings, 487)
	})
	runTransfer(t, "the transferor calls the Contact itself", func(t *testing.T, s *transfer) {
		s.consult()
		connect(s.alice, s.carol, s.alice.Request("INVITE", carolContact))
	})
	runTransfer(t, "Replaces alone finds the phone", func(t *testing.T, s *transfer) {
		headers := s.consult()
		s.refer("sip:nobody@203.0.113.9" + headers)
		connect(s.bob, s.carol, s.follow("sip:nobody@203.0.113.9"+headers))
	})
}

// RFC 3325 (§7): a transfer does not show an identity that its owner withholds.
func TestTransferToAWithheldIdentity(t *testing.T) {
	for name, begin := range map[string]func(s *transfer) string{
		"an anonymous caller": func(s *transfer) string {
			return s.answerCarol("Privacy: id", `From: "Anonymous" <sip:anonymous@anonymous.invalid>;tag=hidden`)
		},
		"a callee that answers with privacy": func(s *transfer) string { return s.consult("Privacy: id") },
	} {
		runTransfer(t, name, func(t *testing.T, s *transfer) {
			referTo := s.refer(carolContact + begin(s))
			if !strings.HasPrefix(referTo, "sip:anonymous@ims.test;") {
				t.Errorf("Refer-To %s, want an anonymous one", referTo)
			}
			invite := s.follow(referTo)
			s.bob.Send(invite)
			rings := s.carol.Expect(0, "INVITE")
			s.carol.Answer(rings, 180)
			want(t, s.bob.Expect(180, "INVITE"), sipmsg.PAssertedIdentity)
			s.carol.Answer(rings, 200)
			want(t, s.bob.Expect(200, "INVITE"), sipmsg.PAssertedIdentity)
			s.lives(successor, true, 3, 6)
			s.carol.Answer(rings, 200) // a retransmission, which meets no transaction
			want(t, s.bob.Expect(200, "INVITE"), sipmsg.PAssertedIdentity)

			s.bob.Call("MESSAGE", invite.RequestURI())
			s.bob.Expect(604, "MESSAGE")
			s.Sleep(11 * time.Minute)
			s.carol.Drain() // NAT keep-alives
			wantRejected(s.bob, s.follow(referTo), 403)
			wantRejected(s.bob, s.bob.Request("INVITE", invite.RequestURI()), 604)
		})
	}
}

func TestTransferOpensNoOtherWay(t *testing.T) {
	runTransfer(t, "a Refer-To that is no Contact of the sender's calls is left alone", func(t *testing.T, s *transfer) {
		connect(s.bob, s.carol, s.bob.Request("INVITE", s.carol.AOR))
		for _, uri := range []string{s.carol.AOR, "sip:dave@203.0.113.9", carolContact} {
			if got := s.refer(uri); got != uri {
				t.Errorf("Refer-To %s, want %s", got, uri)
			}
		}
	})
	runTransfer(t, "an INVITE to an address is not relayed", func(t *testing.T, s *transfer) {
		headers, unknown := s.consult(), replaces("c", "f", "t")
		for uri, status := range map[string]int{
			carolContact: 404, "sip:dave@203.0.113.9" + headers: 403, "sip:carol@other.test" + headers: 403, carolContact + unknown: 481,
		} {
			wantRejected(s.bob, s.follow(uri), status)
		}
	})
	runTransfer(t, "a damaged target names nobody", func(t *testing.T, s *transfer) {
		referTo, _, _ := strings.Cut(s.refer(carolContact+s.consult("Privacy: id")), "?")
		wantRejected(s.bob, s.follow(strings.Replace(referTo, ";gr=", ";gr=aaaaaaaa", 1)), 604)
	})
}

// RFC 3891 (§8): only its parties and somebody whom they referred replace a dialog.
func TestWhoMayReplaceADialog(t *testing.T) {
	runTransfer(t, "not a colleague who knows its tags", func(_ *testing.T, s *transfer) {
		wantRejected(s.bob, s.follow(s.carol.AOR+s.consult()), 403)
	})
	runTransfer(t, "not another one than the transferee", func(_ *testing.T, s *transfer) {
		s.Subscriber("dave", "sip:dave@ims.test")
		dave := s.NewPhone("b", "192.0.2.4:5060", "dave", "sip:dave@ims.test")
		registered(dave)
		referTo := s.refer(carolContact + s.consult())
		wantRejected(dave, (&transfer{bob: dave}).follow(referTo), 403)
		connect(s.bob, s.carol, s.follow(referTo))
	})
	runTransfer(t, "nobody is referred to the call of others", func(_ *testing.T, s *transfer) {
		ok := connect(s.bob, s.carol, s.bob.Request("INVITE", s.carol.AOR))
		s.alice.Send(s.alice.InDialog("REFER", s.invite, s.ok, "Refer-To: <"+carolContact+replaces(ok.CallID(), ok.FromTag(), ok.ToTag())+">"))
		s.alice.Expect(403, "REFER")
		s.bob.Silent()
	})
	runTransfer(t, "a Replaces that is incomplete, huge or doubled admits nobody", func(t *testing.T, s *transfer) {
		others, _ := ua.ReplacesOf(s.follow(s.carol.AOR + s.consult()))
		own := ua.Replaces{CallID: s.ok.CallID(), FromTag: s.ok.ToTag(), ToTag: s.ok.FromTag()}.String()
		for _, value := range []string{";", others.CallID, others.CallID + ";to-tag=;from-tag=", strings.Repeat("x", 8000) + own, own + ", " + others.String()} {
			wantRejected(s.bob, s.bob.Request("INVITE", s.carol.AOR, "Replaces: "+value), 481)
		}
		invite := s.bob.Request("INVITE", s.carol.AOR, "Replaces: "+own)
		invite.AddNamed("Replaces", others.String())
		s.bob.Send(invite)
		wantText(t, s.alice.Expect(0, "INVITE"), own, "!"+others.CallID)
	})
	runTransfer(t, "a party moves its own call", func(_ *testing.T, s *transfer) {
		connect(s.alice, s.carol, (&transfer{bob: s.alice}).follow(s.carol.AOR+s.consult()))
	})
}

// RFC 5589 (§7.6): the target of a transfer that is completed while it rings has one call.
func TestTransferWhileTheTargetRings(t *testing.T) {
	for name, status := range map[string]int{"the ringing call is cancelled": 487, "an answer that crosses the CANCEL is hung up": 200} {
		runTransfer(t, name, func(t *testing.T, s *transfer) {
			consultation := s.alice.Call("INVITE", s.carol.AOR)
			ringing := s.carol.Expect(0, "INVITE")
			s.carol.Answer(ringing, 180)
			early := s.alice.Expect(180, "INVITE")
			s.alice.Send(s.alice.InDialog("REFER", s.invite, s.ok, "Refer-To: <"+carolContact+replaces(early.CallID(), early.FromTag(), early.ToTag())+">"))
			s.carol.Answer(s.carol.Expect(0, "CANCEL"), 200)
			s.bob.Silent()
			s.carol.Answer(ringing, status)
			if status == 200 {
				s.alice.Send(s.alice.InDialog("ACK", consultation, s.alice.Expect(200, "INVITE")))
				s.carol.Answer(s.carol.Expect(0, "BYE"), 200) // which the ACK has caused, one hop earlier
			}
			s.carol.Expect(0, "ACK")
			s.Sleep(20 * time.Millisecond)
			want(t, s.bob.Expect(0, "REFER"), sipmsg.ReferTo, "<"+s.carol.AOR+">")
		})
	}
}

func TestOnlyATransferByItsTargetGetsPastAForwarding(t *testing.T) {
	claims := func(user string) []string {
		return []string{"Referred-By: <sip:" + user + "@ims.test>", "P-Charging-Vector: icid-value=1;bw-reason=transfer;bw-transferor=" + user}
	}
	runTransfer(t, "also without Referred-By, and after a takeover", func(_ *testing.T, s *transfer) {
		s.Apply(state.MMTel{IMPI: "carol", ForwardAlways: "alice"}.Put())
		referTo := s.refer(s.carol.AOR)
		s.lives(successor, true, 1, 3, 4, 6)
		connect(s.bob, s.carol, s.follow(referTo))
	})
	runTransfer(t, "not a caller who claims one", func(_ *testing.T, s *transfer) {
		s.Apply(state.MMTel{IMPI: "carol", ForwardAlways: "alice"}.Put())
		connect(s.bob, s.alice, s.bob.Request("INVITE", s.carol.AOR, claims("alice")...))
	})
	runTransfer(t, "not a transferor who claims to be that target", func(_ *testing.T, s *transfer) {
		s.Subscriber("dave", "sip:dave@ims.test")
		dave := s.NewPhone("b", "192.0.2.4:5060", "dave", "sip:dave@ims.test")
		registered(dave)
		s.Apply(state.MMTel{IMPI: "carol", ForwardAlways: "dave"}.Put())
		connect(s.bob, dave, s.bob.Request("INVITE", s.refer(s.carol.AOR, claims("dave")...), claims("dave")...))
	})
}

// baresip on TCP follows a REFER over UDP, with the number that was dialled to it as From.
func TestATransfereeCallsFromAnotherFlowWithAnotherFrom(t *testing.T) {
	for _, from := range []string{"sip:60@ims.test", "sip:alice@ims.test"} {
		call := func(s *transfer, target string) *sipmsg.Message {
			s.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
			s.bob.Rebind("192.0.2.2:6000")
			invite := s.follow(target)
			invite.Set(sipmsg.From, "<"+from+">;tag=moved")
			return s.bob.SendChallenged(invite)
		}
		runTransfer(t, from+" after a REFER", func(t *testing.T, s *transfer) {
			call(s, s.refer(s.carol.AOR))
			want(t, s.carol.Expect(0, "INVITE"), sipmsg.From, "<"+s.bob.AOR+">;tag=moved")
		})
		runTransfer(t, from+" to another number", func(_ *testing.T, s *transfer) {
			s.refer("sip:dave@ims.test")
			call(s, s.carol.AOR)
			s.bob.Expect(403, "INVITE")
		})
	}
}
