//go:build interop

package webcall

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/asterisk"
	"bellwether/controller/api"
	"bellwether/media/codec/tone"
)

func TestAsteriskBlindTransfer(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{}).serve(t, "--agent", "1001", "--agent", "1002", "--strategy", "linear")
	visitor := o.call(t, o.alice, "data-name=Zoë")
	o.alice.Send(t, "transfer", o.bob.uri)
	visitor.shows(t, "Bob") // Asterisk names him while he rings, and says nothing when he answers
	visitor.writes(t, "Hello, Bob?")
	o.pbx.Await(t, 0, "Hello, Bob?") // which it accepts, and drops
	o.bob.answer(t)
	o.bob.Await(t, 0, "Hello, Bob?")
	o.isWithBob(t, visitor)
}

// TestAsteriskAttendedTransfer uses Asterisk's feature code, since baresip 1.0 has no key for it.
func TestAsteriskAttendedTransfer(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{}).serve(t, "--agent", "1001", "--agent", "1002", "--strategy", "linear")
	visitor := o.call(t, o.alice, "data-name=Zoë")
	keys := func(digits string) {
		for _, digit := range digits {
			o.alice.Send(t, "sndcode", string(digit))
			o.pbx.Expect(t, fmt.Sprintf(`DTMF end '[%c]' received`, digit))
		}
	}
	keys("*2")
	visitor.hears(t, asterisk.MusicHz)
	keys("1002")
	o.bob.answer(t)
	o.pbx.Expect(t, `Channel PJSIP/1002\S+ joined`)
	visitor.hears(t, asterisk.MusicHz)
	visitor.shows(t, "Alice")
	o.alice.Send(t, "hangup", "")
	o.isWithBob(t, visitor)
}

// isWithBob checks that sound, name, chat and occupancy have followed a transfer from Alice.
func (o *asteriskOffice) isWithBob(t *testing.T, visitor *tab) {
	t.Helper()
	o.alice.event(t, "CALL_CLOSED")
	talk(t, visitor, o.bob)
	visitor.shows(t, "Bob")
	o.alice.Send(t, "message", "too late")
	o.pbx.Expect(t, `SIP/2.0 480 `)
	visitor.chatsWith(t, o.bob)
	o.status(t, "Bob is occupied, and Alice is not", func(s api.WebCallStatus) bool {
		return len(s.Agents) == 2 && !slices.ContainsFunc(s.Agents, func(a api.Agent) bool { return (a.Calls > 0) != (a.URI == o.bob.uri) })
	})
	next := o.call(t, o.alice)
	next.chatsWith(t, o.alice)
	talk(t, visitor, o.bob)
	if strings.Contains(evaluate[string](t, visitor, "widget().shadowRoot.textContent"), "too late") {
		t.Error("a line of Alice has reached the visitor after the transfer")
	}
	if o.bob.Count("[Web call] Zoë") == 0 {
		t.Error("Bob was not told who the visitor is")
	}
	next.hangsUpOn(t, o.alice)
	o.bob.hangsUpOn(t, visitor)
	o.ended(t)
}

// TestAsteriskWithoutPAI has an Asterisk that names nobody, as by default.
func TestAsteriskWithoutPAI(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{noPAI: true, phones: speakerAsSource}).serve(t, "--agent", "1001")
	visitor := o.call(t, o.alice)
	visitor.chatsWith(t, o.alice)
	o.alice.Send(t, "transfer", o.bob.uri)
	o.bob.answer(t)
	talk(t, visitor, o.bob)
	visitor.writes(t, "who is this?")
	o.bob.Await(t, 0, "who is this?")
	o.bob.Send(t, "message", "Bob") // of whom the proxy knows nothing
	o.bob.Await(t, 0, "Not delivered")
	holdAndResume(t, visitor, o.bob)
	o.bob.hangsUpOn(t, visitor)
	o.ended(t)
	if o.pbx.Count("P-Asserted-Identity: \"Bob\"") > 0 {
		t.Error("Asterisk has named Bob, so this was no test of its defaults")
	}
}

// TestAsteriskDirectMedia has the phones send RTP straight to the proxy, through a hold and an
// attended transfer by REFER. They are linphonec: baresip 1.0 goes deaf in some calls with
// direct media, also in those with another baresip.
func TestAsteriskDirectMedia(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{direct: true})
	agent := func(n int, hz float64) (p *linphoneAgent) {
		user, lan := fmt.Sprint(1000+n), o.net.company
		lan.NewHost(t, asteriskHost+n).Do(t, func() { p = startLinphone(t, user, lan.Private.Addr(asteriskHost+n), hz) })
		p.Send(t, "register", "sip:"+user+"@"+o.server, "sip:"+o.server, e2e.Password)
		o.pbx.Expect(t, "Added contact .* to AOR '"+user)
		return p
	}
	carol, dave := agent(3, 1200), agent(4, 1700)
	visitor := o.serve(t, "--agent", "1003").dial(t)
	talksDirectly := func(p *linphoneAgent) {
		t.Helper()
		_, host, _ := strings.Cut(p.uri, "@")
		o.pbx.Expect(t, `\nINVITE sip:web@(.*\n){1,30}?c=IN IP4 `+host)
		visitor.hears(t, p.hz)
		records(t, p.Name+" hears the visitor", func() []int16 {
			b, _ := os.ReadFile(p.recording)
			return samples(b, 2*tone.Rate)
		}, isVisitor(p.hz))
	}
	call := carol.answer(t)
	talksDirectly(carol)
	carol.Send(t, "pause")
	visitor.hears(t, asterisk.MusicHz)
	carol.Send(t, "resume", call)
	carol.established(t)
	talksDirectly(carol)

	carol.Send(t, "pause")
	visitor.hears(t, asterisk.MusicHz)
	carol.Send(t, "call", "1004")
	dave.answer(t)
	consultation := carol.Expect(t, `Call (\d+) with .*sip:1004@.* connected`)[1]
	visitor.hears(t, asterisk.MusicHz)
	carol.Send(t, "transfer", call, "--to-call", consultation)
	talksDirectly(dave)
	visitor.shows(t, "Dave")
	dave.Send(t, "terminate")
	visitor.state(t, "ended")
	o.ended(t)
}
