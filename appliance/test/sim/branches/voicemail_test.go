//go:build !race || soak

package branches

import (
	"fmt"
	"math"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/ivrtest"
)

// hears calls a number for a time, and wants a tone to dominate.
func (f *firm) hears(d *desk, to string, hz float64, talk time.Duration) {
	f.Helper()
	r, err := d.Call(f.Context(), to, phone.CallOptions{Hold: talk})
	if err != nil || r.Status != 200 || math.Abs(r.ToneHz-hz) > 10 {
		f.Fatalf("%s calls %s: %d %s, hears %.0f Hz, %v; want %.0f Hz", d.user, to, r.Status, r.Reason, r.ToneHz, err, hz)
	}
}

// messages plays those of a mailbox at a PN.
func (b *branch) messages(user string, want int) error {
	box, err := b.voicemail().Mailbox(b.Context(), user)
	if err != nil || len(box.Messages) != want {
		return fmt.Errorf("%v has the messages %+v, %v; want %d", b, box.Messages, err, want)
	}
	for _, m := range box.Messages {
		if _, err := b.voicemail().VoiceMessage(b.Context(), user, m.ID); err != nil {
			return fmt.Errorf("%v: %w", b, err)
		}
	}
	return nil
}

//test:long
func TestMailboxesAndAttendantsWorkInABranchThatIsCutOff(t *testing.T) {
	tiers(t, 2, func(f *firm, hq, b *branch) {
		const attendant, greeting = "sip:500@" + domain, 2 * time.Second
		caller, away := b.desks[0], b.desks[1]
		f.must(away.Unregister(f.Context()))
		time.Sleep(12 * time.Second) // until every PN writes audio files
		_, err := hq.voicemail().SetMailbox(f.Context(), away.user, api.MailboxChange{Greeting: wav.Encode(ivrtest.Tone(600, greeting))})
		f.must(err)
		_, err = hq.voicemail().SetAttendant(f.Context(), "500", api.AttendantChange{
			Menu: []byte("menus:\n  main:\n    prompt: menu.wav\n    keys:\n      1: transfer " + caller.user), Files: map[string][]byte{"menu.wav": wav.Encode(ivrtest.Tone(900, greeting))},
		})
		f.must(err)
		leaveMessage := func(from *desk) {
			f.Helper()
			r, err := from.Call(f.Context(), away.uri(), phone.CallOptions{Hold: greeting + 3*time.Second})
			if err != nil || r.Status != 200 {
				f.Fatalf("leave a message: %d %s, %v", r.Status, r.Reason, err)
			}
		}
		leaveMessage(hq.desks[0])
		time.Sleep(3 * time.Second)
		if page, err := b.Calls.Page(f.Context(), api.CallRecordQuery{Missed: true, ByCall: true}); len(page.Calls) != 1 || page.Calls[0].Result() != "missed, mailbox" {
			f.Errorf("the missed calls are %+v, %v", page.Calls, err)
		}

		f.cutOff(b)
		f.hears(caller, attendant, 900, greeting) // before the PN knows of the cut
		f.must(b.messages(away.user, 1))
		f.hears(caller, away.uri(), 600, greeting)
		leaveMessage(caller)
		f.within(time.Second, func() error { return b.messages(away.user, 2) })

		b.restart()
		f.hears(caller, attendant, 900, greeting)
		leaveMessage(caller)
		f.within(time.Second, func() error { return b.messages(away.user, 3) })

		f.net.Restore()
		f.within(30*time.Second, func() error { return hq.messages(away.user, 3) })
		time.Sleep(10 * time.Second)
		b.kill() // the ring has the audio, too
		f.within(10*time.Second, func() error { return hq.messages(away.user, 3) })
	})
}
