//go:build interop

package webcall

import (
	"testing"

	"bellwether/appliance/test/e2e/asterisk"
)

func TestAsteriskExtension(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{phones: []string{"auplay_srate 48000", "auplay_channels 2"}}).serve(t, "--agent", "1001")
	visitor := o.call(t, o.alice)
	visitor.shows(t, "Alice")
	visitor.chatsWith(t, o.alice)
	visitor.press(t, "keypad")
	visitor.click(t, `[data-digit="7"]`)
	o.alice.Expect(t, `"type":"CALL_DTMF_START".*"param":"7"`)
	talk(t, visitor, o.alice)
	holdAndResume(t, visitor, o.alice)
	o.alice.hangsUpOn(t, visitor)
	o.ended(t)
}

func holdAndResume(t *testing.T, visitor *tab, agent *phone) {
	t.Helper()
	agent.Send(t, "hold", "")
	visitor.hears(t, asterisk.MusicHz)
	agent.Send(t, "resume", "")
	visitor.hears(t, agent.hz)
	// After a hold baresip records no more, so it sends back what its speaker plays.
	agent.Send(t, "ausrc", "aubridge,speaker")
	visitor.hears(t, visitorHz)
}
