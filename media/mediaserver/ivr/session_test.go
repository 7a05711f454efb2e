package ivr

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
)

func TestTheAnswerTakesTheFirstG711AndRejectsTheRest(t *testing.T) {
	withPhone(t, func(p *phone) {
		ok := p.invite(func(Call) {}, description("9 8 0 96", "m=video 4002 RTP/AVP 31"),
			"Record-Route: <sip:192.0.2.8;lr;transport=tcp>, <sip:192.0.2.9;lr>")
		p.has(ok, "200 OK", "c=IN IP4 192.0.2.1", "m=audio 20000 RTP/AVP 8 96\r\n", "m=video 0 ", "Contact: <sip:media@")
		p.ack("")
		p.has((<-p.requests).Message, "BYE sip:7@10.0.0.7 ", "Via: SIP/2.0/UDP", "To: <sip:7@example.org>;tag=7",
			"Route: <sip:192.0.2.8;lr;transport=tcp>\r\nRoute: <sip:192.0.2.9;lr>")
	})
}

func TestAnINVITEIsRefused(t *testing.T) {
	for _, tt := range []struct{ body, header, want string }{
		{description("18"), "Subject: G.729 only", " 488 "},
		{strings.Replace(description("0"), "AVP", "SAVP", 1), "Subject: SRTP without a key", " 488 "},
		{"v=0\r\nm=audio", "Subject: broken", " 488 "},
		{description("0"), "Require: timer, 100rel, foo", "Unsupported: foo"},
		{description("0"), "Supported: timer\r\nSession-Expires: 30", "Min-SE: 90"},
	} {
		withPhone(t, func(p *phone) {
			p.has(p.invite(func(Call) { t.Error("the dialogue ran") }, tt.body, tt.header), tt.want)
			if <-p.cause; len(p.requests) > 0 {
				t.Error("a refused call got a BYE")
			}
		})
	}
}

func TestThe200IsRetransmittedUntilItsACK(t *testing.T) {
	withPhone(t, func(p *phone) {
		p.invite(wait, description("0"))
		time.Sleep(2 * time.Second)
		p.ack("")
		if time.Sleep(40 * time.Second); len(p.responses) != 2 || len(p.requests) != 0 {
			t.Errorf("%d retransmissions and %d requests, want 2 and none", len(p.responses), len(p.requests))
		}
	})
	withPhone(t, func(p *phone) {
		p.invite(func(Call) { t.Error("the dialogue ran") }, description("0"))
		p.has((<-p.requests).Message, "BYE ")
		if cause := <-p.cause; cause != "no ACK" || len(p.responses) != 10 {
			t.Errorf("%s, after %d retransmissions", cause, len(p.responses))
		}
	})
}

func TestAnINVITEWithoutSDPGetsAnOffer(t *testing.T) {
	withPhone(t, func(p *phone) {
		p.has(p.invite(wait, ""), "m=audio 20000 RTP/AVP 0 8 9 111 101 102\r\n")
		p.ack(description("8"))
		if packets, to := p.listen(time.Second); len(packets) != 50 || packets[0].PayloadType != 8 || to != phoneAddr {
			t.Errorf("%d packets to %s", len(packets), to)
		}
	})
	withPhone(t, func(p *phone) {
		p.invite(wait, "")
		p.has(p.send("UPDATE", description("0")), " 491 ")
		p.cseq--
		p.ack("")
		p.has((<-p.requests).Message, "BYE ")
	})
}

func TestHoldPausesAClip(t *testing.T) {
	withPhone(t, func(p *phone) {
		first := p.connect(func(c Call) { c.Say(Audio(toneIn(0, 2*time.Second))) })
		same := p.send("INVITE", description("0 96"))
		if p.ack(""); string(same.Body()) != string(first.Body()) {
			t.Errorf("an unchanged offer changed the answer to\n%s", same.Body())
		}
		p.has(p.send("UPDATE", description("18")), " 488 ")
		p.has(p.send("INVITE", description("0 96", "a=sendonly")), "a=recvonly", " 2 IN IP4")
		p.ack("")
		if packets, _ := p.listen(5 * time.Minute); len(packets) != 0 || len(p.requests) != 0 {
			t.Errorf("%d packets and %d requests during hold", len(packets), len(p.requests))
		}
		p.has(p.send("UPDATE", description("8 96")), "a=sendrecv", "RTP/AVP 8 96")
		if packets, _ := p.listen(time.Minute); len(packets) != leadIn+100 {
			t.Errorf("%d packets after hold, want the whole clip", len(packets))
		}
	})
}

func TestACallWithoutRTPEnds(t *testing.T) {
	for direction, want := range map[string]time.Duration{"a=sendrecv": rtpTimeout, "a=inactive": holdTimeout} {
		withPhone(t, func(p *phone) {
			began := time.Now()
			p.invite(wait, description("0", direction))
			p.ack("")
			if bye := <-p.requests; bye.Method() != "BYE" || time.Since(began) != want {
				t.Errorf("%s: %s after %v", direction, bye.Method(), time.Since(began))
			}
		})
	}
}

// RFC 4028 (§10): a session that the caller does not refresh is ended.
func TestTheCallerRefreshes(t *testing.T) {
	withPhone(t, func(p *phone) {
		timer := []string{"Supported: timer", "Session-Expires: 120"}
		p.has(p.connect(wait, timer...), "Session-Expires: 120;refresher=uac", "Require: timer")
		p.keepTalking()
		time.Sleep(time.Minute)
		p.has(p.send("UPDATE", "", timer...), "200 OK", "Session-Expires: 120;refresher=uac")
		refreshed := time.Now()
		if bye := <-p.requests; bye.Method() != "BYE" || time.Since(refreshed) != 88*time.Second {
			t.Errorf("%s %v after the refresh", bye.Method(), time.Since(refreshed))
		}
	})
}

func TestTheServerRefreshesForACallerThatCannot(t *testing.T) {
	withPhone(t, func(p *phone) {
		ok := p.connect(wait, "Session-Expires: 120", "Allow: INVITE, UPDATE")
		if _, required := ok.Value(sipmsg.Require); required {
			t.Error("the 200 requires what the caller does not support")
		}
		p.has(ok, "120;refresher=uas")
		p.keepTalking()
		for _, step := range []struct {
			method string
			status int
		}{{"UPDATE", 200}, {"UPDATE", 405}, {"INVITE", 491}, {"INVITE", 200}, {"ACK", 0}, {"INVITE", 481}, {"BYE", 200}} {
			r := <-p.requests
			if r.Method() != step.method {
				t.Fatalf("got %s, want %v", r.Method(), step)
			}
			if step.status != 0 {
				r.reply(step.status, description("0"))
			}
		}
	})
}

func TestTransfer(t *testing.T) {
	notify := func(state string, statuses ...int) func(*phone, sent) {
		return func(p *phone, refer sent) {
			for _, status := range statuses { // before the 202, as may happen
				p.has(p.send("NOTIFY", fmt.Sprint("SIP/2.0 ", status, " X\r\n"), "Event: refer;id=1", "Subscription-State: "+state,
					"Content-Type: message/sipfrag"), "200 OK")
			}
			refer.reply(202, "")
		}
	}
	for name, tt := range map[string]struct {
		phone func(*phone, sent)
		want  string
	}{
		"the target answers":          {notify("active", 100, 180, 200), "<nil>"},
		"the target is busy":          {notify("active", 100, 486), "the target answered 486"},
		"the phone goes on by itself": {notify("terminated;reason=noresource", 100), "<nil>"},
		"the phone reports no result": {notify("active", 100), "no NOTIFY with a final status"},
		"the phone refuses":           {func(_ *phone, refer sent) { refer.reply(603, "") }, "the REFER got 603"},
		"the phone hangs up to go on": {func(p *phone, _ sent) { p.send("BYE", "") }, "<nil>"},
	} {
		withPhone(t, func(p *phone) {
			result := make(chan error, 1)
			p.connect(func(c Call) { result <- c.Transfer(Referral{Target: "sip:1001@example.org"}); wait(c) })
			refer := <-p.requests
			p.has(refer.Message, "REFER sip:7@10.0.0.7 ", "Refer-To: <sip:1001@example.org>", "Contact: ")
			tt.phone(p, refer)
			if got := fmt.Sprint(<-result); got != tt.want {
				t.Errorf("%s: got %s, want %s", name, got, tt.want)
			}
		})
	}
}
