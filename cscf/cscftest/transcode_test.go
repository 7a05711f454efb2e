package cscftest_test

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/media/relay/control"
)

func withG722(m *sipmsg.Message, p *cscftest.Phone) *sipmsg.Message {
	m.SetBody("application/sdp", bytes.Replace(withAudio(m, p, "").Body(), []byte("AVP 0"), []byte("AVP 9"), 1))
	return m
}

func TestARefusedOfferIsRepeatedWithMoreCodecs(t *testing.T) {
	for name, parties := range map[string]func(*border) (caller, callee *cscftest.Phone, uri string){
		"outgoing": func(b *border) (_, _ *cscftest.Phone, _ string) { return b.alice, b.carrier, cellPhone },
		"incoming": func(b *border) (_, _ *cscftest.Phone, _ string) { return b.provider, b.alice, "tel:" + mainNumber },
	} {
		for outcome, status := range map[string]int{"answered": 200, "refused again": 488} {
			runBorder(t, name+", "+outcome+" after a failover", state.Trunk{Relay: state.RelayAlways}, func(t *testing.T, b *border) {
				caller, callee, uri := parties(b)
				invite := offers(caller, uri)
				wantText(t, rejects(callee, 488), "AVP 0\r")
				again := wantText(t, callee.Expect(0, "INVITE"), "AVP 0 8 9 111\r")
				callee.Answer(again, 180)
				caller.Expect(180, "INVITE")
				b.at(1).Die()
				b.lives(successor, true, 1)
				b.Settle()
				caller.Drain() // the successor repeats the 180 and the INVITE
				callee.Drain()
				if callee.Send(withG722(callee.Response(again, status), callee)); status != 200 {
					callee.Expect(0, "ACK")
					if callee == b.alice {
						wantText(t, rejects(callee, 488), "RTP/SAVP 0 8 9 111\r", "a=crypto:1 ", "CSeq: 2 ")
					}
					isRefused(caller, invite, status)
					return
				}
				ok := wantText(t, caller.Expect(200, "INVITE"), "AVP 0\r")
				caller.Send(caller.InDialog("ACK", invite, ok))
				callee.Expect(0, "ACK")
				caller.Send(caller.InDialog("BYE", invite, ok))
				callee.Answer(callee.Expect(0, "BYE"), 200)
				caller.Expect(200, "BYE")
			})
		}
	}
}

func TestAPhoneThatRefusesARelayedCallGetsMoreCodecs(t *testing.T) {
	try := func(name string, test func(t *testing.T, c *ims, alice, bob *cscftest.Phone)) {
		runTrunks(t, name, func(t *testing.T, c *ims) {
			c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
			alice, bob := c.behindNAT(), c.bob()
			registered(alice, bob)
			test(t, c, alice, bob)
		})
	}
	call := func(p *cscftest.Phone, cseq, sdp string) *sipmsg.Message {
		invite := withAudio(p.Request("INVITE", bobAOR), p, sdp)
		invite.Set(sipmsg.CSeq, cseq+" INVITE")
		p.Send(invite)
		return invite
	}
	try("once, with a lower CSeq", func(t *testing.T, _ *ims, alice, bob *cscftest.Phone) {
		call(alice, "7", "")
		wantText(t, rejects(bob, 606), "AVP 0\r", "CSeq: 7 ")
		wantText(t, rejects(bob, 488), "AVP 0 8 9 111\r", "CSeq: 6 ", "!Bellwether-")
		wantText(t, alice.Expect(488, "INVITE"), "CSeq: 7 ")
		bob.Silent()
	})
	// A caller may have another offer for a 488, as one without encryption or video.
	for second, want := range map[int]int{400: 488, 481: 488, 482: 488, 491: 488, 500: 488, 503: 488, 486: 486, 603: 603} {
		try(fmt.Sprint("and answers that with ", second), func(t *testing.T, c *ims, alice, bob *cscftest.Phone) {
			call(alice, "7", "")
			rejects(bob, 488)
			rejects(bob, second)
			if wantText(t, alice.Expect(want, "INVITE"), "CSeq: 7 "); c.mediaSessions() != 0 {
				t.Error("a session is left")
			}
		})
	}
	try("and ignores that", func(t *testing.T, c *ims, alice, bob *cscftest.Phone) {
		call(alice, "7", "")
		rejects(bob, 488)
		c.Sleep(31 * time.Second)
		alice.Drain() // keep-alives
		c.Sleep(time.Second)
		alice.ResponsesFirst()
		if wantText(t, alice.Expect(408, "INVITE"), "CSeq: 7 "); c.mediaSessions() != 0 {
			t.Error("a session is left")
		}
	})
	for winner, name := range []string{"in a group, and answers with Opus", "in a group, where another answers"} {
		try(name, func(t *testing.T, c *ims, alice, bob *cscftest.Phone) {
			members := []*cscftest.Phone{bob, c.carol()}
			registered(members[1])
			c.Apply(ringGroup("60", state.RingAll, "", "bob", "carol"))
			k := trunkCall{sent: offers(alice, "sip:60@ims.test")}
			rejects(bob, 606)
			var got [2]*sipmsg.Message
			for i, p := range members {
				got[i] = p.Expect(0, "INVITE")
				p.Answer(got[i], 180)
			}
			alice.Expect(180, "INVITE")
			won, lost := members[winner], members[1-winner]
			answer := withAudio(won.Response(got[winner], 200), won, "")
			if won == bob {
				answer.SetBody("application/sdp", bytes.Replace(answer.Body(), []byte("AVP 0"), []byte("AVP 111\r\na=rtpmap:111 opus/48000/2"), 1))
			}
			won.Send(answer)
			k.ok = wantText(t, alice.Expect(200, "INVITE"), "AVP 0\r", fmt.Sprint("CSeq: ", cseqOf(k.sent), " "))
			lost.Answer(wantText(t, lost.Expect(0, "CANCEL"), fmt.Sprint("CSeq: ", cseqOf(got[1-winner]), " ")), 200)
			lost.Answer(got[1-winner], 487)
			alice.Send(alice.InDialog("ACK", k.sent, k.ok))
			wantText(t, won.Expect(0, "ACK"), fmt.Sprint("CSeq: ", cseqOf(got[winner]), " "))
			if k.end(alice, won); c.mediaSessions() != 0 {
				t.Error("a session is left")
			}
		})
	}
	for _, cseq := range []uint32{1, 1<<31 - 1} {
		try(fmt.Sprint("at CSeq ", cseq, ", and holds with the same number"), func(t *testing.T, c *ims, alice, bob *cscftest.Phone) {
			own, lower := fmt.Sprint("CSeq: ", cseq, " "), fmt.Sprint("CSeq: ", cseq-1, " ")
			k := trunkCall{sent: call(alice, fmt.Sprint(cseq), "")}
			rejects(bob, 488)
			k.got = wantText(t, bob.Expect(0, "INVITE"), lower)
			k.answer = withG722(bob.Response(k.got, 200), bob)
			bob.Send(k.answer)
			k.ok = wantText(t, alice.Expect(200, "INVITE"), own, "AVP 0\r")
			alice.Send(alice.InDialog("ACK", k.sent, k.ok))
			wantText(t, bob.Expect(0, "ACK"), lower)

			hold := withG722(bob.InDialog("INVITE", k.got, k.answer), bob)
			hold.SetBody("application/sdp", []byte(string(hold.Body())+inactive))
			hold.Set(sipmsg.CSeq, fmt.Sprint(cseq, " INVITE"))
			bob.Send(hold)
			alice.Send(withAudio(alice.Response(wantText(t, alice.Expect(0, "INVITE"), own, "AVP 9 0 ", sendOnly), 200), alice, recvOnly))
			wantText(t, bob.Expect(200, "INVITE"), own, "AVP 9\r", inactive)

			c.order(t, release.Order{CallID: k.sent.CallID()}, 1, 0)
			if k.released(t, alice, bob, release.Operator); c.mediaSessions() != 0 {
				t.Error("a session is left")
			}
		})
	}
	for name, offer := range map[string][2]string{"not below CSeq 0": {"0", ""}, "not if it is encrypted from end to end": {"7", "a=zrtp-hash:1.10 ab\r\n"}} {
		try(name, func(_ *testing.T, _ *ims, alice, bob *cscftest.Phone) {
			invite := call(alice, offer[0], offer[1])
			rejects(bob, 488)
			isRefused(alice, invite, 488)
		})
	}
	try("not if media.relay is never", func(_ *testing.T, c *ims, _, bob *cscftest.Phone) {
		c.Apply(state.Command{Set: &state.Set{Name: state.MediaRelaySetting, Value: state.RelayNever}})
		carol := c.carol()
		registered(carol)
		invite := call(carol, "7", "")
		rejects(bob, 488)
		isRefused(carol, invite, 488)
	})
	try("not without the codec process, as the caller is told", func(t *testing.T, c *ims, alice, bob *cscftest.Phone) {
		poll, _ := cbor.Marshal(control.Poll{Node: "b", CodecsDown: true})
		if _, err := c.p[1].Queries().Respond(context.Background(), append([]byte("media "), poll...)); err != nil {
			t.Fatal(err)
		}
		call(alice, "7", "")
		rejects(bob, 488)
		wantText(t, alice.Expect(488, "INVITE"), "No common codec, and the codec process is down")
	})
}

var hasPCMU, hasG722 = regexp.MustCompile(`AVP( \d+)* 0\s`), regexp.MustCompile(`AVP( \d+)* 9\s`)

// needsCodec has an agent check the SDP and the CSeq in its dialog. The session ends with its BYE,
// so a response that is repeated after that passes unchanged.
func (a *agent) needsCodec(own *regexp.Regexp) {
	a.audio, a.g722 = true, own == hasG722
	a.Hear(func(m *sipmsg.Message) {
		defer a.hear(m)
		a.mu.Lock()
		defer a.mu.Unlock()
		for _, q := range a.asked {
			if q.m.Method() == "BYE" {
				return
			}
		}
		if m.ToTag() != "" && bytes.HasPrefix(m.Body(), []byte("v=0")) && !own.Match(m.Body()) {
			a.t.Errorf("%s lacks its codec in:\n%s", a.Addr, m.Bytes())
		}
		if q := a.asked[transactionOf(m)]; q != nil {
			sent, _ := q.m.CSeq()
			if got, _ := m.CSeq(); got != sent {
				a.t.Errorf("%s wants CSeq %d in:\n%s", a.Addr, sent, m.Bytes())
			}
		}
	})
}

// stageWithoutCommonCodec sets a flow from PCMU to phones with only G.722.
func (c *ims) stageWithoutCommonCodec(t *testing.T, f flow, transport sipmsg.Transport) *stage {
	c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
	c.Apply(state.Command{Set: &state.Set{Name: state.MediaRelaySetting, Value: state.RelayAlways}})
	s := c.stage(t, f, transport, "b", "b")
	s.alice.needsCodec(hasPCMU)
	for _, bob := range s.bobs {
		bob.needsCodec(hasG722)
	}
	s.flow.run = func(alice *agent, bobs []*agent) {
		f.run(alice, bobs)
		for _, bob := range bobs {
			accept := bob.request
			bob.request = func(m *sipmsg.Message) {
				if m.ToTag() == "" && !hasG722.Match(m.Body()) {
					bob.answer(m, 488)
				} else {
					accept(m)
				}
			}
		}
	}
	return s
}

// sweepWithoutCommonCodec plays that with a failover at each message.
func sweepWithoutCommonCodec(t *testing.T, f flow, v victim, transport sipmsg.Transport) {
	run(t, fmt.Sprint(f.name, ", ", v.name, ", ", transport), func(t *testing.T, c *ims) {
		s := c.stageWithoutCommonCodec(t, f, transport)
		for at, total, want := 0, 0, ""; at <= total; at++ {
			c.lives("victim", v.alone, v.groups...)
			k := &killer{c: c, victim: v, at: at, began: time.Now()}
			c.Watch(k.watch)
			got := s.play(t, fmt.Sprint("message ", at))
			if at == 0 {
				total, want = k.n, got
			}
			if got != want && !f.open || strings.Contains(outcome(s.all[:1]), "488") || t.Failed() {
				t.Fatalf("message %d of %d: it ended with%s, want%s\n%s", at, total, got, want, strings.Join(k.log, "\n"))
			}
		}
		c.Watch(nil)
	})
}

func TestATranscodedCallSurvivesAFailoverAtAnyMessage(t *testing.T) {
	sweepWithoutCommonCodec(t, flows()[0], victims[3], sipmsg.UDP)
}
