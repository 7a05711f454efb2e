//go:build interop

package webcall

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/asterisk"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// speakerAsSource gives baresip's speaker the format of its microphone, for holdAndResume.
var speakerAsSource = []string{"auplay_srate 48000", "auplay_channels 2"}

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

func TestAsteriskExtension(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{phones: speakerAsSource}).serve(t, "--agent", "1001")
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

func TestAsteriskRingGroup(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{}).serve(t, "--agent", ringGroup)
	visitor := o.dial(t)
	o.alice.event(t, "CALL_INCOMING")
	o.bob.answer(t)
	o.alice.event(t, "CALL_CLOSED")
	talk(t, visitor, o.bob)
	visitor.shows(t, "Bob")
	visitor.chatsWith(t, o.bob)

	second := o.call(t, o.alice)
	second.shows(t, "Alice")
	second.hangsUpOn(t, o.alice)
	visitor.hangsUpOn(t, o.bob)
	o.ended(t)
}

// TestAsteriskQueue has two visitors wait for longer than --ring.
func TestAsteriskQueue(t *testing.T) {
	const ring = 5 * time.Second
	for _, c := range []struct {
		name, number string
		hears        func(*tab, *testing.T, float64)
	}{
		{"with music before the answer", earlyQueue, (*tab).hearsEarly},
		{"with music after the answer", answeringQueue, (*tab).hears},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := startAsterisk(t, asteriskSetup{}).serve(t, "--agent", c.number, "--calls-per-agent", "10", "--ring", ring.String())
			o.pbx.Console(t, "queue pause member PJSIP/1002")
			first := o.dial(t, "data-name=Zoë")
			c.hears(first, t, asterisk.MusicHz)
			second := o.dial(t, "data-name=Yann")
			second.until(t, "the music has outlasted the ring time", fmt.Sprintf("heard.first && Date.now() - heard.first > %d", (ring+time.Second).Milliseconds()))
			c.hears(first, t, asterisk.MusicHz)
			c.hears(second, t, asterisk.MusicHz)

			o.alice.answer(t)
			talk(t, first, o.alice)
			o.pbx.Console(t, "queue unpause member PJSIP/1002")
			o.bob.answer(t)
			talk(t, second, o.bob)
			first.shows(t, "Alice")
			second.shows(t, "Bob")
			o.alice.Await(t, 0, "[Web call] Zoë")
			o.bob.Await(t, 0, "[Web call] Yann")
			first.chatsWith(t, o.alice)
			second.chatsWith(t, o.bob)
			first.hangsUpOn(t, o.alice)
			o.bob.hangsUpOn(t, second)
			o.ended(t)
		})
	}
}

// TestAsteriskBusyAgent has the only agent in an ordinary call, at a phone without call waiting.
func TestAsteriskBusyAgent(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{phones: []string{"call_max_calls 1"}}).serve(t, "--agent", "1001")
	o.alice.Send(t, "dial", echoTest)
	o.alice.event(t, "CALL_ESTABLISHED")
	visitor := o.dial(t)
	o.pbx.Expect(t, `:7060 --->\s+SIP/2.0 486`)
	visitor.state(t, "queued")
	o.alice.Send(t, "hangup", "")
	o.alice.answer(t)
	talk(t, visitor, o.alice)
	visitor.hangsUpOn(t, o.alice)
	o.ended(t)
}

// TestAsteriskRequirements has an account that requires SRTP, PRACK and session timers.
func TestAsteriskRequirements(t *testing.T) {
	options := strings.Fields("media_encryption=sdes 100rel=required timers=required rtp_symmetric=yes rewrite_contact=yes")
	o := startAsterisk(t, asteriskSetup{web: options, phones: speakerAsSource})
	visitor := o.serve(t, "--agent", earlyQueue).dial(t)
	o.pbx.Expect(t, `(?s)Require: 100rel.*RTP/SAVP.*\nPRACK sip:`)
	visitor.hearsEarly(t, asterisk.MusicHz)
	o.alice.answer(t)
	talk(t, visitor, o.alice)
	holdAndResume(t, visitor, o.alice)
	visitor.hangsUpOn(t, o.alice)
	o.ended(t)
}

func TestAsteriskEarlyMenu(t *testing.T) {
	for _, mode := range []string{"rfc4733", "info"} {
		t.Run(mode, func(t *testing.T) {
			o := startAsterisk(t, asteriskSetup{web: []string{"dtmf_mode=" + mode}}).serve(t, "--agent", earlyMenu)
			visitor := o.dial(t)
			visitor.hearsEarly(t, asterisk.PromptHz)
			visitor.press(t, "keypad")
			for _, digit := range "1002" {
				visitor.click(t, fmt.Sprintf(`[data-digit="%c"]`, digit))
			}
			o.bob.answer(t)
			talk(t, visitor, o.bob)
			visitor.shows(t, "Bob")
			visitor.hangsUpOn(t, o.bob)
			o.ended(t)
		})
	}
}

func TestAsteriskRestart(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{}).serve(t, "--agent", "1001")
	visitor := o.call(t, o.alice)
	o.status(t, "the call has a MOS", func(s api.WebCallStatus) bool { return len(s.Calls) == 1 && s.Calls[0].MOS >= 1 })
	killed := time.Now()
	o.pbx.Restart(t)
	visitor.state(t, "error") // which waits for a minute
	e2e.Progress("the call ended %v after Asterisk was killed", time.Since(killed).Round(time.Second))
	o.idle(t)
	eventually.Holds(t, soak.HangTimeout, "the record names the fault, and has no MOS", func() error {
		if out := o.run(t, "cdr list --json"); !strings.Contains(out, "no audio from the agent") || strings.Contains(out, `"mos"`) {
			return fmt.Errorf("the records are %s", out)
		}
		return nil
	})
	o.alice.Send(t, "hangup", "") // nobody has told her phone
	o.alice.event(t, "CALL_CLOSED")
	next := o.call(t, o.alice)
	next.chatsWith(t, o.alice)
	next.hangsUpOn(t, o.alice)
	o.ended(t)
}
