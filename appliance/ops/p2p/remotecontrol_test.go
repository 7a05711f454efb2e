package p2p

import (
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

func TestNoPhoneOfARingOperatesAnother(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 2, "21", "22", "23")
		desk, colleague := newPhone(t, "21", ring[0], false), newPhone(t, "22", ring[1], false)
		desk.register(200)
		colleague.register(200)
		wantOrdinary := func(m *sipmsg.Message) {
			t.Helper()
			if text := string(m.Bytes()); strings.Contains(text, "Answer") || strings.Contains(text, "-Info") || strings.Contains(text, "intercom") {
				t.Errorf("the colleague gets\n%s", text)
			}
		}
		uri := "sip:22@" + domain
		desk.send(desk.request("NOTIFY", uri, "Event: check-sync;reboot=true"))
		desk.expect(403)
		desk.send(desk.request("REFER", uri, "Refer-To: <sip:21@"+domain+">"))
		desk.expect(403)

		desk.dial(uri+";intercom=true", "Call-Info: <sip:x>;answer-after=0", "Alert-Info: Ring Answer", "Priv-Answer-Mode: Auto")
		invite := colleague.expect("INVITE")
		wantOrdinary(invite)
		colleague.answer(invite, offer)
		ok := desk.expect(200)
		target := desk.acknowledge(ok)
		colleague.expect("ACK")

		notify := inDialog(desk, "NOTIFY", target, ok, true)
		notify.Add(sipmsg.Event, "talk")
		desk.send(notify)
		desk.expect(403)
		desk.refer(ok, "sip:23@"+domain+";intercom=true?Call-Info=x")
		wantOrdinary(colleague.expect("REFER"))
	})
}
