package cscftest_test

import (
	"testing"
	"time"

	"bellwether/controller/state"
)

func TestBorderDivertsACall(t *testing.T) {
	const customer, byAlice = "P-Asserted-Identity: <sip:0401234567@", "Diversion: <sip:030111@198.51.100.2>;reason="
	runBorder(t, "the mobile sees the caller, and the provider who forwards", state.Trunk{}, func(t *testing.T, b *border) {
		b.Apply(state.PutRoutes(state.Route{Incoming: true, Match: "+493055501022", Users: []string{b.bob.AOR}}))
		b.Apply(state.MMTel{IMPI: "bob", ForwardAlways: "alice"}.Put())
		b.Apply(state.MMTel{IMPI: "alice", ForwardAlways: cellNumber}.Put())
		k := answers(b.provider, b.carrier, offers(b.provider, "tel:+493055501022", "Diversion: <sip:+4989123@pbx>"))
		wantText(t, k.got, customer, byAlice+"unconditional;counter=2\r\nDiversion: <sip:+4989123@pbx>\r", "!ims.test", "!alice@", "!bob@")
		k.end(b.provider, b.carrier)
		offers(b.provider, "tel:"+mainNumber, "Privacy: id")
		wantText(t, rejects(b.carrier, 486), "Privacy: id", "!401234567", byAlice)
		offers(b.bob, b.alice.AOR, "Diversion: <sip:+4989123@pbx>")
		wantText(t, rejects(b.carrier, 486), "From: <sip:030222@", byAlice, "!89123@")
	})
	runBorder(t, "after a 403 the provider gets the number of who forwards, once", state.Trunk{}, func(t *testing.T, b *border) {
		b.Apply(state.MMTel{IMPI: "alice", ForwardAlways: cellNumber}.Put())
		invite := offers(b.provider, "tel:"+mainNumber, "History-Info: <sip:+4989123@pbx>;index=1")
		wantText(t, rejects(b.carrier, 403), customer, "History-Info: <sip:+4989123@pbx>;index=1\r", "<sip:030111@198.51.100.2>;index=1.1, <sip:", ";cause=302>;index=1.1.1;mp=1.1")
		wantText(t, rejects(b.carrier, 403), "P-Asserted-Identity: <sip:030111@", "!401234567", byAlice)
		wantText(t, rejects(b.provider, 403), "P-Asserted-Identity: <sip:+49401234567@") // the next route
		wantText(t, rejects(b.provider, 403), "P-Asserted-Identity: <sip:+4930111@")
		isRefused(b.provider, invite, 480)
	})
	runBorder(t, "no phone sees who has diverted a call and withholds that", state.Trunk{}, func(t *testing.T, b *border) {
		offers(b.provider, "tel:"+mainNumber, `Diversion: "Secret" <sip:+4989123@pbx>;privacy=full, <sip:+4989456@pbx>;privacy=off`,
			"History-Info: <sip:+4989123@pbx?Privacy=history>;index=1, <sip:+4989456@pbx>;index=1.1")
		wantText(t, rejects(b.alice, 486), "!+4989123", "!Secret", "<sip:+4989456@pbx>;privacy=off", "<sip:+4989456@pbx>;index=1.1")
	})
	runBorder(t, "a group rings two mobiles under its own number, within the default limits", state.Trunk{}, func(t *testing.T, b *border) {
		b.Apply(state.Command{Set: &state.Set{Name: state.MaxMinutesSetting, Value: "1"}})
		b.Apply(state.Extension{Number: "60", Group: &state.RingGroup{Members: []state.Target{cellNumber, "+491717654321"}, Strategy: state.RingAll, RingSeconds: 20}}.Put())
		b.Apply(state.PutRoutes(state.Route{Incoming: true, Match: "+493055501060", Users: []string{"sip:60@ims.test"}}))
		invite := offers(b.provider, "tel:+493055501060")
		first, second := b.carrier.Expect(0, "INVITE"), b.carrier.Expect(0, "INVITE")
		b.carrier.Answer(wantText(t, first, customer, "Diversion: <sip:03055501060@"), 486)
		b.carrier.Answer(second, 200)
		b.provider.Send(b.provider.InDialog("ACK", invite, b.provider.Expect(200, "INVITE")))
		b.Sleep(61 * time.Second)
		b.provider.Expect(0, "BYE")
	})
	runBorder(t, "a blind transfer has the class of the user who answered", state.Trunk{}, func(t *testing.T, b *border) {
		b.Apply(state.Command{DialPlan: &state.DialPlanChange{PutCaller: &state.Caller{IMPI: "bob", Class: state.ClassInternational}}})
		k := b.customerCalls()
		b.alice.Send(b.alice.InDialog("REFER", k.got, k.answer, "Refer-To: <"+abroad+">", "Referred-By: <sip:bob@ims.test>;configured"))
		b.alice.Expect(403, "REFER")
		refers(b.alice, k, cellPhone, "Referred-By: <sip:bob@ims.test>;configured")
		wantText(t, picksUp(b.carrier), customer, byAlice, "!Referred-By")
		wantText(t, picksUp(b.provider), "c=IN IP4 198.51.100.2")
		b.alice.Answer(wantText(t, b.alice.Expect(0, "NOTIFY"), "SIP/2.0 200"), 200)
		k.calleeLeaves(b.alice)
		k.end(b.provider, b.carrier)
	})
	runBorder(t, "the 302 of a transfer's target is followed", state.Trunk{}, func(t *testing.T, b *border) {
		refers(b.alice, b.customerCalls(), b.bob.AOR)
		rejects(b.bob, 302, "Contact: <"+cellPhone+">")
		wantText(t, picksUp(b.carrier), customer)
		picksUp(b.provider)
	})
	runBorder(t, "an attendant reaches only the outside numbers of its menu", state.Trunk{}, func(t *testing.T, b *border) {
		server := b.mediaServer(t)
		b.Apply(state.PutRoutes(state.Route{Incoming: true, Match: "+493055501100", Users: []string{"sip:100@ims.test"}}))
		k := answers(b.provider, server, offers(b.provider, "tel:+493055501100"))
		server.Send(server.InDialog("REFER", k.got, k.answer, "Refer-To: <"+cellPhone+">", "Referred-By: <sip:100@ims.test>"))
		server.Expect(403, "REFER")
		refers(server, k, cellPhone, "Referred-By: <sip:100@ims.test>;configured")
		wantText(t, picksUp(b.carrier), customer, "Diversion: <sip:03055501100@")
	})
	sweepTransfer(t, "a blind transfer to a mobile", "[[INVITE] [INVITE BYE]]", func(*border) string { return cellPhone })
}
