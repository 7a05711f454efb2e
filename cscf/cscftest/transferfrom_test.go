package cscftest_test

import (
	"net/url"
	"strings"
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

func TestATransferredPhoneCallsAsItself(t *testing.T) {
	const boss = "sip:boss@ims.test"
	runBorder(t, "another's From is replaced only on the way to the REFER's target", state.Trunk{}, func(t *testing.T, b *border) {
		asBoss := func(m *sipmsg.Message) *sipmsg.Message {
			m.Set(sipmsg.From, `"Boss" <`+boss+">;tag="+m.FromTag())
			return m
		}
		calls := func(uri string) *sipmsg.Message {
			invite := asBoss(withAudio(b.bob.Request("INVITE", uri), b.bob, ""))
			b.bob.Send(invite)
			return invite
		}
		k := answers(b.alice, b.bob, offers(b.alice, b.bob.AOR))
		isRefused(b.bob, calls(b.alice.AOR), 407)
		b.alice.Send(b.alice.InDialog("REFER", k.sent, k.ok, "Refer-To: <"+b.alice.AOR+">"))
		b.bob.Answer(b.bob.Expect(0, "REFER"), 202)
		b.alice.Expect(202, "REFER")
		isRefused(b.bob, calls(cellPhone), 407)

		j := answers(b.bob, b.alice, calls(b.alice.AOR))
		wantText(t, j.got, "From: <"+b.bob.AOR+">", "P-Asserted-Identity: <"+b.bob.AOR+">", "!boss", "!Boss")
		b.bob.Send(asBoss(b.bob.InDialog("INFO", j.sent, j.ok)))
		b.alice.Answer(wantText(t, b.alice.Expect(0, "INFO"), "!boss"), 200)
		b.bob.Expect(200, "INFO")

		forged := b.bob.InDialog("INFO", j.sent, j.ok)
		route, _ := forged.TopRoute()
		forged.ReplaceTop(sipmsg.Route, "<"+strings.Replace(route.URI, url.QueryEscape(b.bob.AOR), url.QueryEscape(boss), 1)+">")
		b.bob.Send(forged)
		b.bob.Expect(403, "INFO")
	})
}
