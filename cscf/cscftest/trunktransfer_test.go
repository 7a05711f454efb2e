package cscftest_test

import (
	"fmt"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/soak"
)

const (
	abroad     = "sip:00442079460000@ims.test"
	cellNumber = "+491711234567"
	cellPhone  = "sip:01711234567@ims.test"
)

// border is an office whose main number rings alice. Calls come in from provider, and those to
// mobiles leave by carrier.
type border struct {
	*ims
	t                             *testing.T
	alice, bob, provider, carrier *cscftest.Phone
}

func runBorder(t *testing.T, name string, trunk state.Trunk, test func(t *testing.T, b *border)) {
	t.Helper()
	runTrunks(t, name, func(t *testing.T, c *ims) {
		c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
		b := &border{c, t, c.alice(), c.bob(), c.trunk(1, trunk), c.trunk(2, state.Trunk{Format: state.FormatNational, Relay: trunk.Relay})}
		c.Apply(state.PutRoutes(state.Route{Match: "+4917", Trunk: "t2"}))
		registered(b.alice, b.bob)
		c.incoming(state.Route{Users: []string{b.alice.AOR}})
		test(t, b)
	})
}

func (b *border) customerCalls(headers ...string) trunkCall {
	return answers(b.provider, b.alice, offers(b.provider, "tel:"+mainNumber, headers...))
}

// refers has the callee of k begin a transfer.
func refers(p *cscftest.Phone, k trunkCall, uri string, headers ...string) {
	p.Send(p.InDialog("REFER", k.got, k.answer, append(headers, "Refer-To: <"+uri+">")...))
	p.ResponsesFirst()
	p.Expect(202, "REFER")
	p.Answer(p.Expect(0, "NOTIFY"), 200)
}

func (k trunkCall) calleeLeaves(p *cscftest.Phone) {
	p.Send(p.InDialog("BYE", k.got, k.answer))
	p.ResponsesFirst()
	p.Expect(200, "BYE")
}

// replaces names the caller's dialog to its other end.
func (k trunkCall) replaces() string {
	return k.ok.CallID() + ";to-tag=" + k.ok.ToTag() + ";from-tag=" + k.ok.FromTag()
}

// handsOver has alice refer bob to her call k.
func (b *border) handsOver(k trunkCall) {
	s := &transfer{ims: b.ims, t: b.t, alice: b.alice, bob: b.bob, invite: b.alice.Request("INVITE", b.bob.AOR)}
	s.ok = connect(s.alice, s.bob, s.invite)
	s.refer(cellPhone + "?Replaces=" + url.QueryEscape(k.replaces()))
	sendBye(s.alice, s.bob, s.invite, s.ok)
	b.Sleep(time.Second)
	b.takeRecords()
}

// picksUp answers the next INVITE, whose ACK comes at once.
func picksUp(p *cscftest.Phone) *sipmsg.Message {
	invite := p.Expect(0, "INVITE")
	p.Send(withAudio(p.Response(invite, 200), p, ""))
	p.Expect(0, "ACK")
	return invite
}

// pastNotifies answers NOTIFYs, and returns the request that follows them.
func pastNotifies(p *cscftest.Phone, method string) *sipmsg.Message {
	m := p.Next()
	for ; m.Method() == "NOTIFY"; m = p.Next() {
		p.Answer(m, 200)
	}
	if m.Method() != method {
		return p.Expect(-1, method) // fails
	}
	return m
}

func TestBorderReplacesALeg(t *testing.T) {
	for _, id := range []string{"a", "b"} { // one for each shard
		runBorder(t, "a colleague takes over an outside party, with Call-ID "+id, state.Trunk{}, func(t *testing.T, b *border) {
			k := answers(b.alice, b.carrier, offers(b.alice, cellPhone))
			b.handsOver(k)
			j := answers(b.bob, b.carrier, offers(b.bob, cellPhone, "Call-ID: "+id, "Replaces: "+k.replaces(), "Require: replaces"))
			wantText(t, j.got, "Call-ID: "+k.got.CallID(), "tag="+k.answer.ToTag(), "o=- 1 2 IN IP4 192.0.2.1\r", "c=IN IP4 192.0.2.2", "!eplaces")
			b.alice.Answer(b.alice.Expect(0, "BYE"), 200)
			b.at(1).Die()
			b.lives(successor, true, 1)
			b.Sleep(time.Second)
			b.bob.Send(b.bob.InDialog("INFO", j.sent, j.ok))
			b.carrier.Answer(b.carrier.Expect(0, "INFO"), 200)
			b.bob.Expect(200, "INFO")
			b.carrier.Send(b.carrier.InDialog("BYE", k.got, k.answer))
			b.bob.Answer(b.bob.Expect(0, "BYE"), 200)
			b.carrier.Expect(200, "BYE")
			b.wantTrunks(t, "200 >t2", "200 >t2")
		})
	}
	runBorder(t, "the call stays if the tags are wrong or the trunk refuses", state.Trunk{}, func(_ *testing.T, b *border) {
		k := answers(b.alice, b.carrier, offers(b.alice, cellPhone))
		isRefused(b.bob, offers(b.bob, cellPhone, "Replaces: "+k.replaces()), 403)
		b.handsOver(k)
		trunkLeg := k.got.CallID() + ";to-tag=" + k.got.FromTag() + ";from-tag=" + k.answer.ToTag()
		for value, status := range map[string]int{"x" + k.replaces(): 481, k.replaces() + "x": 481, trunkLeg: 481, k.replaces() + ";early-only": 486} {
			isRefused(b.bob, offers(b.bob, cellPhone, "Replaces: "+value), status)
		}
		invite := offers(b.bob, cellPhone, "Replaces: "+k.replaces())
		rejects(b.carrier, 488)
		isRefused(b.bob, invite, 488)
		k.end(b.alice, b.carrier)
		isRefused(b.bob, offers(b.bob, cellPhone, "Replaces: "+k.replaces()), 481)
	})
	runBorder(t, "the INVITE overtakes the ACK of a hold", state.Trunk{}, func(t *testing.T, b *border) {
		k := answers(b.alice, b.carrier, offers(b.alice, cellPhone))
		b.handsOver(k)
		b.alice.Send(withAudio(b.alice.InDialog("INVITE", k.sent, k.ok), b.alice, "a=sendonly\r\n"))
		hold := b.carrier.Expect(0, "INVITE")
		b.carrier.Send(withAudio(b.carrier.Response(hold, 200), b.carrier, "a=recvonly\r\n"))
		b.alice.Expect(200, "INVITE")
		invite := offers(b.bob, cellPhone, "Replaces: "+k.replaces())
		want(t, b.carrier.Expect(0, "ACK"), sipmsg.CSeq, fmt.Sprint(cseqOf(hold), " ACK"))
		answers(b.bob, b.carrier, invite)
	})
	runBorder(t, "the trunk answers 491", state.Trunk{}, func(_ *testing.T, b *border) {
		k := answers(b.alice, b.carrier, offers(b.alice, cellPhone))
		b.handsOver(k)
		invite := offers(b.bob, cellPhone, "Replaces: "+k.replaces())
		rejects(b.carrier, 491)
		b.Sleep(500 * time.Millisecond)
		rejects(b.carrier, 491)
		b.Sleep(500 * time.Millisecond)
		answers(b.bob, b.carrier, invite)
		b.alice.Expect(0, "BYE")
	})
	runBorder(t, "the call stays if the INVITE is cancelled after a 491", state.Trunk{}, func(_ *testing.T, b *border) {
		k := answers(b.alice, b.carrier, offers(b.alice, cellPhone))
		b.handsOver(k)
		invite := offers(b.bob, cellPhone, "Replaces: "+k.replaces())
		rejects(b.carrier, 491)
		b.bob.Cancel(invite)
		b.bob.Expect(200, "CANCEL")
		isRefused(b.bob, invite, 487)
		b.Sleep(time.Second)
		k.end(b.alice, b.carrier)
	})
	runBorder(t, "the outside party hangs up meanwhile", state.Trunk{}, func(_ *testing.T, b *border) {
		k := answers(b.alice, b.carrier, offers(b.alice, cellPhone))
		b.handsOver(k)
		invite := offers(b.bob, cellPhone, "Replaces: "+k.replaces())
		b.carrier.Send(b.carrier.InDialog("BYE", k.got, k.answer))
		isRefused(b.bob, invite, 603)
		b.alice.Expect(0, "BYE")
	})
	runBorder(t, "two outside parties are joined, until the user's minutes are over", state.Trunk{}, func(t *testing.T, b *border) {
		b.Apply(state.Command{Set: &state.Set{Name: state.MaxMinutesSetting, Value: "1"}})
		k, consult := b.customerCalls(), answers(b.alice, b.carrier, offers(b.alice, cellPhone))
		refers(b.alice, k, "sip:"+cellNumber+"@ims.test?Replaces="+url.QueryEscape(consult.replaces()))
		wantText(t, picksUp(b.carrier), "tag="+consult.answer.ToTag(), "c=IN IP4 198.51.100.1")
		b.alice.Answer(b.alice.Expect(0, "BYE"), 200)
		wantText(t, picksUp(b.provider), "c=IN IP4 198.51.100.2")
		b.alice.Answer(wantText(t, b.alice.Expect(0, "NOTIFY"), "SIP/2.0 200"), 200)
		k.calleeLeaves(b.alice)
		b.Sleep(59 * time.Second)
		b.provider.Silent()
		b.Sleep(2 * time.Second)
		b.carrier.Expect(0, "BYE")
		b.provider.Expect(0, "BYE")
	})
}

func TestBorderSavesAFailedTransfer(t *testing.T) {
	runBorder(t, "a target that still rings is called without Replaces", state.Trunk{}, func(t *testing.T, b *border) {
		k := b.customerCalls()
		consult := trunkCall{sent: offers(b.alice, b.bob.AOR)}
		ringing := b.bob.Expect(0, "INVITE")
		b.bob.Answer(ringing, 180)
		consult.ok = b.alice.Expect(180, "INVITE")
		b.alice.Send(b.alice.InDialog("REFER", k.got, k.answer, "Refer-To: <"+b.bob.AOR+"?Replaces="+url.QueryEscape(consult.replaces())+">"))
		b.bob.Answer(wantText(t, b.bob.Expect(0, "CANCEL"), "cause=200"), 200)
		b.bob.Answer(ringing, 487)
		b.bob.Expect(0, "ACK")
		isRefused(b.alice, consult.sent, 487)
		b.Sleep(20 * time.Millisecond)
		b.alice.ResponsesFirst()
		b.alice.Expect(202, "REFER")
		b.alice.Answer(b.alice.Expect(0, "NOTIFY"), 200)
		wantText(t, picksUp(b.bob), "!Replaces", "From: <sip:+49401234567@")
		picksUp(b.provider)
		wantText(t, b.alice.Expect(0, "NOTIFY"), "SIP/2.0 200")
	})
	for wait, recalled := range map[time.Duration]bool{0: true, 3 * time.Second: false} {
		runBorder(t, fmt.Sprint("the transferor hangs up ", wait, " after the refusal"), state.Trunk{}, func(_ *testing.T, b *border) {
			k := b.customerCalls()
			refers(b.alice, k, b.bob.AOR)
			rejects(b.bob, 486)
			b.alice.Answer(b.alice.Expect(0, "NOTIFY"), 200)
			if b.Sleep(wait); !recalled {
				b.alice.Send(b.alice.InDialog("BYE", k.got, k.answer))
				b.provider.Expect(0, "BYE")
				return
			}
			k.calleeLeaves(b.alice)
			picksUp(b.alice)
			picksUp(b.provider)
			k.end(b.provider, b.alice)
		})
	}
	runBorder(t, "the target gets all codecs of a multipart offer, and then G.711", state.Trunk{}, func(t *testing.T, b *border) {
		audio := func(formats string) string {
			return strings.Replace(string(withAudio(b.provider.Request("INVITE", outside), b.provider, "").Body()), "AVP 0", "AVP "+formats, 1)
		}
		invite := b.provider.Request("INVITE", "tel:"+mainNumber)
		invite.SetBody("multipart/mixed;boundary=x", []byte("--x\r\nContent-Type: application/sdp\r\n\r\n"+audio("9 96\r\na=rtpmap:96 opus/48000/2")+"\r\n--x--\r\n"))
		b.provider.Send(invite)
		k := answers(b.provider, b.alice, invite)
		b.alice.Send(withAudio(b.alice.InDialog("UPDATE", k.got, k.answer), b.alice, ""))
		narrow := b.provider.Response(b.provider.Expect(0, "UPDATE"), 200)
		narrow.SetBody("application/sdp", []byte(audio("9")))
		b.provider.Send(narrow)
		b.alice.Expect(200, "UPDATE")
		refers(b.alice, k, b.bob.AOR)
		wantText(t, rejects(b.bob, 488), "AVP 9 96\r", "a=rtpmap:96 opus")
		for _, offer := range []string{"/AVP 9 96 8 0\r", "SAVP 9 96 8 0\r", "/AVP 9 96 8 0\r", "SAVP 9 96 8 0\r"} { // with the relay's G.711, then the trunk's
			wantText(t, rejects(b.bob, 488), offer)
		}
		wantText(t, b.alice.Expect(0, "NOTIFY"), "SIP/2.0 488")
	})
}

// sweepTransfer has alice transfer a customer to the URI that prepare returns, and hang up, while
// the IBCF dies at each message in turn. bob is busy. Later the customer hangs up. want are the
// requests that the provider and the carrier get.
func sweepTransfer(t *testing.T, name, want string, prepare func(*border) string) {
	stride := 3
	if soak.Enabled {
		stride = 1
	}
	for at, total := 0, 0; at <= total; at += stride {
		runBorder(t, fmt.Sprint(name, ", message ", at), state.Trunk{}, func(t *testing.T, b *border) {
			b.lives("a", true, 1, 2, 3)
			call := b.customerCalls()
			target := prepare(b)
			var mu sync.Mutex
			alice, bob, provider, carrier := newAgent(t, b.alice, &mu), newAgent(t, b.bob, &mu), newAgent(t, b.provider, &mu), newAgent(t, b.carrier, &mu)
			k := &killer{c: b.ims, victim: victims[0], at: at, began: time.Now()}
			b.Watch(k.watch)
			mu.Lock()
			party(alice, nil, 200, false)
			party(bob, []int{180}, 486, false)
			var methods [2][]string
			for i, a := range []*agent{provider, carrier} {
				a.request = func(m *sipmsg.Message) {
					methods[i] = append(methods[i], m.Method())
					a.answer(m, 200)
				}
			}
			alice.audio, provider.audio, carrier.audio = true, true, true
			alice.ask(alice.InDialog("REFER", call.got, call.answer, "Refer-To: <"+target+">"), func(*sipmsg.Message) {
				hangUp(alice, call.got, call.answer, 200*time.Millisecond)
			})
			hangUp(provider, call.sent, call.ok, 20*time.Second)
			mu.Unlock()
			b.Sleep(2 * time.Minute)
			for _, a := range []*agent{bob, provider, carrier} {
				a.check(t, "transfer")
			}
			if got := fmt.Sprint(methods); got != want {
				t.Errorf("the trunks received %s, want %s\n%s", got, want, strings.Join(k.log, "\n"))
			}
			b.takeRecords()
			b.wantNoTrunkCalls(t)
			if b.Watch(nil); at == 0 {
				total = k.n
			}
		})
	}
}

//test:long -run ^a_recall,_message_0$
func TestBorderTransfersSurviveAFailover(t *testing.T) {
	sweepTransfer(t, "a recall", "[[INVITE] []]", func(b *border) string { return b.bob.AOR })
	for _, id := range []string{"a", "b"} {
		sweepTransfer(t, "joined with Call-ID "+id, "[[INVITE] [INVITE BYE]]", func(b *border) string {
			consult := answers(b.alice, b.carrier, offers(b.alice, cellPhone, "Call-ID: "+id))
			return cellPhone + "?Replaces=" + url.QueryEscape(consult.replaces())
		})
	}
}

func TestBorderEndsACallOfTwoOutsideParties(t *testing.T) {
	for _, by := range []string{"user", "Call-ID"} {
		for _, kind := range []string{"blind", "attended"} {
			runBorder(t, "by "+by+", after a transfer that was "+kind, state.Trunk{}, func(t *testing.T, b *border) {
				k, target := b.customerCalls(), cellPhone
				if kind == "attended" {
					target += "?Replaces=" + url.QueryEscape(answers(b.alice, b.carrier, offers(b.alice, cellPhone)).replaces())
				}
				refers(b.alice, k, target)
				picksUp(b.carrier)
				picksUp(b.provider)
				k.calleeLeaves(b.alice)
				order := release.Order{IMPI: "alice"}
				if by == "Call-ID" {
					order = release.Order{CallID: k.sent.CallID()}
				}
				b.order(t, order, 1, 0)
				getsBye(t, b.provider, release.Operator)
				getsBye(t, b.carrier, release.Operator)
			})
		}
	}
}

// RFC 3261 §8.1.1.4: each call of a transfer has a Call-ID of its own.
func TestBorderGivesATransferItsOwnCallID(t *testing.T) {
	runBorder(t, "the first call, the transfer and the recall differ", state.Trunk{}, func(t *testing.T, b *border) {
		k := b.customerCalls()
		refers(b.alice, k, b.bob.AOR)
		refused := rejects(b.bob, 486)
		b.alice.Answer(b.alice.Expect(0, "NOTIFY"), 200)
		k.calleeLeaves(b.alice)
		ids := map[string]bool{k.got.CallID(): true, refused.CallID(): true, picksUp(b.alice).CallID(): true}
		if len(ids) != 3 {
			t.Errorf("three calls have the Call-IDs %v", ids)
		}
	})
	runBorder(t, "an operator ends the call by that of a target that rings, and nobody is recalled", state.Trunk{}, func(t *testing.T, b *border) {
		k := b.customerCalls()
		refers(b.alice, k, b.bob.AOR)
		invite := b.bob.Expect(0, "INVITE")
		b.bob.Answer(invite, 180)
		k.calleeLeaves(b.alice)
		b.failOverAll()
		b.order(t, release.Order{CallID: invite.CallID()}, 1, 0)
		getsBye(t, b.provider, release.Operator)
		b.alice.Silent()
	})
}

func TestBorderRepeatsATransferAfterGlare(t *testing.T) {
	glare := func(b *border) {
		k, consult := b.customerCalls(), answers(b.alice, b.bob, offers(b.alice, b.bob.AOR))
		refers(b.alice, k, b.bob.AOR+"?Replaces="+url.QueryEscape(consult.replaces()))
		rejects(b.bob, 491)
	}
	runBorder(t, "the target takes the second INVITE, which a successor sends", state.Trunk{}, func(t *testing.T, b *border) {
		glare(b)
		b.Settle()
		b.at(1).Die()
		b.lives(successor, true, 1)
		b.Sleep(600 * time.Millisecond)
		wantText(t, picksUp(b.bob), "Replaces: ")
		picksUp(b.provider)
		wantText(t, b.alice.Expect(0, "NOTIFY"), "SIP/2.0 200")
	})
	runBorder(t, "the call stays if the target never does", state.Trunk{}, func(t *testing.T, b *border) {
		glare(b)
		for range 10 {
			b.Sleep(600 * time.Millisecond)
			rejects(b.bob, 491)
		}
		wantText(t, b.alice.Expect(0, "NOTIFY"), "SIP/2.0 491")
		b.provider.Silent()
	})
}

func TestBorderEndsOnlyWhatATransferLeavesBehind(t *testing.T) {
	runBorder(t, "the trunk repeats the 200 to a hold whose transferor has left", state.Trunk{}, func(_ *testing.T, b *border) {
		k := b.customerCalls()
		b.alice.Send(withAudio(b.alice.InDialog("INVITE", k.got, k.answer), b.alice, ""))
		ok := withAudio(b.provider.Response(b.provider.Expect(0, "INVITE"), 200), b.provider, "")
		b.provider.Send(ok)
		b.alice.Expect(200, "INVITE")
		refers(b.alice, k, b.bob.AOR)
		k.calleeLeaves(b.alice)
		b.provider.Send(ok)
		b.provider.Expect(0, "ACK")
		picksUp(b.bob)
		picksUp(b.provider)
	})
	runBorder(t, "a transferor that stays gets a BYE", state.Trunk{}, func(_ *testing.T, b *border) {
		refers(b.alice, b.customerCalls(), b.bob.AOR)
		picksUp(b.bob)
		picksUp(b.provider)
		b.alice.Answer(b.alice.Expect(0, "NOTIFY"), 200)
		b.Sleep(4 * time.Second)
		b.alice.Expect(0, "BYE")
	})
}
