//go:build interop

package webcall

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"bellwether/appliance/test/e2e/asterisk"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func (p *phone) declines(t *testing.T) {
	t.Helper()
	p.event(t, "CALL_INCOMING")
	p.Send(t, "hangup", "")
	p.event(t, "CALL_CLOSED")
}

func TestAsteriskMailboxIsKeptFromVisitors(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{}).serve(t, "--agent", "1201,1202", "--strategy", "linear")
	visitor := o.dial(t)
	o.alice.declines(t)
	o.bob.answer(t)
	talk(t, visitor, o.bob)
	visitor.hangsUpOn(t, o.bob)
	o.ended(t)
	if o.pbx.Count("VoiceMail(") > 0 {
		t.Error("the mailbox has answered")
	}

	o.run(t, "webcall group set default --agent 1101")
	checks(t, "--config "+o.Config, 0, "warning agent 1101.* after 8 s.*mailbox", " give the group --ring 6s.*--confirm")
}

func TestAsteriskMailboxPressesNoKey(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{}).serve(t, "--agent", "1101,1102", "--strategy", "linear", "--confirm")
	visitor := o.dial(t)
	o.alice.declines(t)
	o.pbx.Expect(t, `VoiceMail\(`)
	o.bob.answer(t)
	visitor.has(t, "[widget().dataset.state, heard.first]", "ringing,0")
	o.bob.Send(t, "sndcode", "1")
	talk(t, visitor, o.bob)
	visitor.shows(t, "Bob")
	visitor.hangsUpOn(t, o.bob)
	o.ended(t)
	o.listed(t)

	o.run(t, "webcall group set default --agent 1201 --voicemail mailbox")
	visitor = o.dial(t)
	o.alice.declines(t)
	visitor.state(t, "connected")
	visitor.shows(t, "Voicemail")
	visitor.skip(t, 20_000)
	visitor.screenshot(t, "mailbox")
	visitor.has(t, `[part("[data-role=notice]").textContent, !!part("[data-action=give-up]")?.checkVisibility()]`, ",false")
	visitor.press(t, "hangup")
	o.listed(t, "voicemail")
}

func TestAsteriskQueueIsNoPerson(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{}).serve(t, "--agent", namedQueue, "--calls-per-agent", "10")
	o.pbx.Console(t, "queue pause member PJSIP/1002")
	first := o.dial(t)
	first.hears(t, asterisk.MusicHz)
	first.shows(t, "Sales")
	first.skip(t, 10_000)
	first.press(t, "give-up")
	o.alice.event(t, "CALL_CLOSED")
	o.listed(t, "abandoned")
	first.close()

	second := o.call(t, o.alice)
	second.shows(t, "Alice")
	second.skip(t, 10_000)
	talk(t, second, o.alice)
	second.has(t, `!!part("[data-action=give-up]")?.checkVisibility()`, "false")
	second.hangsUpOn(t, o.alice)
	o.ended(t)
	o.listed(t, "abandoned")
}

// listed waits until the missed calls have these causes.
func (p proxy) listed(t *testing.T, causes ...string) {
	t.Helper()
	eventually.Holds(t, soak.HangTimeout, fmt.Sprint("the missed calls are ", causes), func() error {
		var page api.MissedCallPage
		must(t, json.Unmarshal([]byte(p.run(t, "webcall missed list --json")), &page))
		if !slices.EqualFunc(page.Calls, causes, func(m api.MissedCall, cause string) bool { return m.Cause == cause }) {
			return fmt.Errorf("they are %+v", page.Calls)
		}
		return nil
	})
}
