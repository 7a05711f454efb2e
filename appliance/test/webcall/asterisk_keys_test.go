//go:build interop

package webcall

import (
	"fmt"
	"testing"
)

// dials presses keys of the open keypad.
func (p *tab) dials(t *testing.T, keys string) {
	t.Helper()
	for _, key := range keys {
		p.click(t, fmt.Sprintf(`[data-digit="%c"]`, key))
	}
}

// transfersNothing has a visitor try *2 and #, each with a number abroad. The agent gets the last key.
func (o *asteriskOffice) transfersNothing(t *testing.T, visitor *tab, agent *phone) {
	t.Helper()
	visitor.dials(t, "*200331#")
	visitor.shows(t, "Only 0-9")
	visitor.dials(t, "00331#7")
	agent.Expect(t, `"type":"CALL_DTMF_START".*"param":"7"`)
	talk(t, visitor, agent)
	if n := o.pbx.Count("DTMF end '*'") + o.pbx.Count("DTMF end '#'") + o.pbx.Count("pbx-transfer") + o.pbx.Count("a call abroad"); n > 0 {
		t.Errorf("Asterisk has %d lines about a feature", n)
	}
	visitor.hangsUpOn(t, agent)
	o.ended(t)
}

func TestAsteriskGetsNoFeatureCodeFromAVisitor(t *testing.T) {
	t.Run("at an extension, unless the group allows it", func(t *testing.T) {
		o := startAsterisk(t, asteriskSetup{callerTransfers: true}).serve(t, "--agent", "1001")
		visitor := o.call(t, o.alice)
		visitor.press(t, "keypad")
		o.transfersNothing(t, visitor, o.alice)

		o.run(t, "webcall group set default --all-keys --agent "+hashMenu)
		visitor = o.dial(t)
		visitor.state(t, "connected")
		visitor.press(t, "keypad")
		visitor.dials(t, "1002#")
		o.bob.answer(t)
		talk(t, visitor, o.bob)
		visitor.dials(t, "#")
		o.pbx.Expect(t, "Playing 'pbx-transfer") // so this dial plan is one that needs the default
	})
	t.Run("behind a menu that has answered, by INFO", func(t *testing.T) {
		o := startAsterisk(t, asteriskSetup{callerTransfers: true, web: []string{"dtmf_mode=info"}}).serve(t, "--agent", answeringMenu)
		visitor := o.dial(t)
		visitor.state(t, "connected")
		visitor.press(t, "keypad")
		visitor.dials(t, "1002")
		o.bob.answer(t)
		talk(t, visitor, o.bob)
		o.transfersNothing(t, visitor, o.bob)
	})
}
