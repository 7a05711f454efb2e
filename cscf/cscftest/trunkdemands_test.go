package cscftest_test

import (
	"fmt"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

func TestBorderMeetsAProvidersDemands(t *testing.T) {
	const preferred = "P-Preferred-Identity"
	runBorder(t, "both numbers are in the headers that the trunk names", state.Trunk{CallerIDHeader: preferred, CalledHeader: preferred}, func(t *testing.T, b *border) {
		b.alice.Call("INVITE", outside, "Diversion: <sip:+4989999@x>", preferred+": <tel:+4930111>")
		wantText(t, rejects(b.provider, 486), preferred+": <sip:+4930111@", "!P-Asserted", "!Diversion")
		b.Apply(state.PutRoutes(state.Route{Incoming: true, Match: "+493055501022", Users: []string{b.bob.AOR}}))
		b.provider.Call("INVITE", "tel:"+mainNumber, preferred+": <sip:03055501022@provider.test>")
		b.bob.Expect(0, "INVITE")
	})
	runBorder(t, "each user calls by the own account", state.Trunk{Number: "+4930111"}, func(_ *testing.T, b *border) {
		b.Apply(state.PutRoutes(state.Route{Match: "+", Trunk: "t2", Priority: 1}, state.Route{Incoming: true, Match: "+4930222", From: "t2", Users: []string{b.bob.AOR}}))
		for range 8 {
			answers(b.alice, b.provider, offers(b.alice, outside)).end(b.alice, b.provider)
			answers(b.bob, b.carrier, offers(b.bob, outside)).end(b.bob, b.carrier)
		}
	})
	for name, next := range map[string]string{"abroad": "+442079460000", "back": "0401234567", "to the police": "110"} {
		runBorder(t, "a 302 is followed, but not "+name, state.Trunk{}, func(t *testing.T, b *border) {
			invite := offers(b.alice, outside)
			rejects(b.provider, 302, "Contact: <sip:0891234567@198.51.100.1>")
			wantText(t, rejects(b.provider, 302, "Contact: <sip:"+next+"@198.51.100.1>"), "INVITE sip:+49891234567@")
			b.provider.Silent()
			wantText(t, answers(b.alice, b.carrier, invite).got, "INVITE sip:0401234567@")
		})
	}
	runBorder(t, "100rel and timer outwards", state.Trunk{}, func(t *testing.T, b *border) {
		p, invite := b.provider, offers(b.alice, outside)
		rejects(p, 421, "Require: 100rel")
		rejects(p, 421, "Require: timer")
		rejects(p, 422, "Min-SE: 2000")
		got := wantText(t, p.Expect(0, "INVITE"), "Supported: 100rel, timer", "Session-Expires: 2000;refresher=uas")
		p.Send(withAudio(p.Response(got, 183, "Require: 100rel", "RSeq: 5"), p, ""))
		p.Answer(wantText(t, p.Expect(0, "PRACK"), "RAck: 5 4 INVITE"), 200)
		wantText(t, b.alice.Expect(183, "INVITE"), "!RSeq", "!Require")
		p.Answer(got, 200, "Require: timer", "Session-Expires: 90;refresher=uac", "Allow: INVITE, UPDATE")
		ok := wantText(t, b.alice.Expect(200, "INVITE"), "m=audio", "!Require", "!Session-Expires")
		b.alice.Send(b.alice.InDialog("ACK", invite, ok))
		p.Expect(0, "ACK")
		b.at(1).Die()
		b.lives(successor, true, 1)
		for range 2 {
			b.Sleep(45 * time.Second)
			p.Answer(wantText(t, p.Expect(0, "UPDATE"), "Supported: timer"), 200, "Session-Expires: 90;refresher=uac")
		}
		b.alice.Send(withAudio(b.alice.InDialog("INVITE", invite, ok), b.alice, ""))
		wantText(t, rejects(p, 421, "Require: timer"), "Supported: 100rel, timer")
		b.alice.Expect(421, "INVITE")
	})
	for name, allow := range map[string]string{"is not allowed": "Allow: INVITE, ACK, BYE", "is refused": "Allow: INVITE, UPDATE"} {
		runBorder(t, "a re-INVITE refreshes the session where UPDATE "+name, state.Trunk{}, func(t *testing.T, b *border) {
			const granted = "Session-Expires: 90;refresher=uac"
			p, invite := b.provider, offers(b.alice, outside)
			rejects(p, 421, "Require: timer")
			k := answers(b.alice, p, invite, granted, allow)
			hold := withAudio(b.alice.InDialog("INVITE", invite, k.ok), b.alice, "a=sendonly\r\n")
			b.alice.Send(hold)
			rejects(p, 488)
			isRefused(b.alice, hold, 488)
			b.at(1).Die()
			b.lives(successor, true, 1)
			if b.Sleep(45 * time.Second); name == "is refused" {
				p.Answer(p.Expect(0, "UPDATE"), 405)
				b.Sleep(3 * time.Second)
			}
			rejects(p, 500)
			b.Sleep(3 * time.Second)
			for range 3 {
				refresh := wantText(t, p.Expect(0, "INVITE"), string(k.got.Body()), "!sendonly", "Session-Expires: 90")
				glare := withAudio(b.alice.InDialog("INVITE", invite, k.ok), b.alice, "")
				b.alice.Send(glare)
				isRefused(b.alice, glare, 491)
				p.Send(withAudio(p.Response(refresh, 200, granted), p, ""))
				p.Expect(0, "ACK")
				b.alice.Silent()
				b.Sleep(45 * time.Second)
			}
			rejects(p, 481)
			p.Answer(p.Expect(0, "BYE"), 481)
			b.alice.Answer(wantText(t, b.alice.Expect(0, "BYE"), "session expired"), 200)
		})
	}
	runBorder(t, "100rel and timer inwards", state.Trunk{}, func(t *testing.T, b *border) {
		p := b.provider
		invite := offers(p, "tel:"+mainNumber, "Require: 100rel, timer", "Session-Expires: 600")
		cseq, _ := invite.CSeq()
		prack := func(m *sipmsg.Message, rseq int) {
			p.Send(p.InDialog("PRACK", invite, wantText(t, m, "Require: 100rel", fmt.Sprint("RSeq: ", rseq, "\r")), fmt.Sprint("RAck: ", rseq, " ", cseq, " INVITE")))
		}
		got := wantText(t, b.alice.Expect(0, "INVITE"), "!Require")
		b.alice.Answer(got, 180)
		b.alice.Answer(got, 181)
		p.Expect(180, "INVITE")
		b.Sleep(t1)
		prack(p.Expect(180, "INVITE"), 1)
		p.Expect(200, "PRACK")
		prack(p.Expect(181, "INVITE"), 2)
		p.Expect(200, "PRACK")
		b.alice.Answer(got, 183, "Require: 100rel", "RSeq: 70")
		prack(p.Expect(183, "INVITE"), 3)
		b.alice.Answer(wantText(t, b.alice.Expect(0, "PRACK"), "RAck: 70 4 INVITE"), 200)
		p.Expect(200, "PRACK")
		b.Sleep(5 * time.Second)
		b.alice.Answer(got, 200)
		wantText(t, p.Expect(200, "INVITE"), "Session-Expires: 600;refresher=uac", "Require: timer")
	})
	runBorder(t, "a trunk may not transfer by default", state.Trunk{}, func(_ *testing.T, b *border) {
		k := b.customerCalls()
		b.provider.Send(b.provider.InDialog("REFER", k.sent, k.ok, "Refer-To: <sip:bob@pbx>"))
		b.provider.Expect(405, "REFER")
	})
	runBorder(t, "a PBX transfers a phone within its class", state.Trunk{AllowRefer: true}, func(t *testing.T, b *border) {
		p, k := b.provider, b.customerCalls()
		for uri, status := range map[string]int{abroad: 403, "sip:112@pbx": 403, "sip:*97@pbx": 404, "sip:pbx": 404, "sip:bob@pbx?Replaces=a": 501} {
			p.Send(p.InDialog("REFER", k.sent, k.ok, "Refer-To: <"+uri+">"))
			p.Expect(status, "REFER")
		}
		p.Send(p.InDialog("REFER", k.sent, k.ok, "Refer-To: <sip:01711234567@pbx?Call-Info=x>"))
		b.alice.Answer(wantText(t, b.alice.Expect(0, "REFER"), "Refer-To: <sip:"+cellNumber+"@ims.test>"), 202)
		cseq, _ := p.Expect(202, "REFER").CSeq()
		report := b.alice.InDialog("NOTIFY", k.got, k.answer, "Event: refer", "Subscription-State: terminated")
		report.SetBody("message/sipfrag", []byte("SIP/2.0 200 OK\r\nContact: <sip:inner@x>\r\n"))
		b.alice.Send(report)
		wantText(t, p.Expect(0, "NOTIFY"), fmt.Sprint("refer;id=", cseq), "SIP/2.0 200", "!inner@")
	})
	runBorder(t, "a PBX transfers an outside party", state.Trunk{AllowRefer: true}, func(t *testing.T, b *border) {
		b.Apply(state.PutRoutes(state.Route{Incoming: true, Match: "*", From: "t2", Trunk: "t1"}))
		refers(b.provider, answers(b.carrier, b.provider, offers(b.carrier, "tel:+493055501099")), cellPhone)
		wantText(t, b.carrier.Expect(0, "INVITE"), "INVITE sip:01711234567@", "From: <sip:0401234567@")
	})
}

func TestBorderForwardsByARoute(t *testing.T) {
	const number = "+493055501099"
	forward := state.Route{Incoming: true, Match: number, From: "t1", Trunk: "t1", Strip: 12, Prepend: cellNumber}
	runBorder(t, "a number rings a mobile over the same trunk", state.Trunk{}, func(t *testing.T, b *border) {
		b.Apply(state.PutRoutes(forward))
		p := b.provider
		isRefused(p, offers(p, "tel:"+number, "Diversion: <sip:1@x>;counter=10"), 482)
		k := answers(p, p, offers(p, "tel:"+number, "Diversion: <sip:+4989123@pbx>;reason=no-answer"))
		wantText(t, k.got, "INVITE sip:"+cellNumber+"@", "From: <sip:+49401234567@",
			"Diversion: <sip:"+number+"@198.51.100.1>;reason=unconditional;counter=1\r\nDiversion: <sip:+4989123@pbx>;reason=no-answer\r")
		k.end(p, p)
		b.wantTrunks(t, "200 t1>t1", "482 t1>")
	})
	runBorder(t, "a loop ends though the provider begins a new call each time", state.Trunk{}, func(_ *testing.T, b *border) {
		b.Apply(state.PutRoutes(forward))
		for range 4 {
			offers(b.provider, "tel:"+number)
			b.provider.Expect(0, "INVITE")
		}
		isRefused(b.provider, offers(b.provider, "tel:"+number), 482)
	})
}
