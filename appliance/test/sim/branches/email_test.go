//go:build !race || soak

package branches

import (
	"slices"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/email/emailtest"
	"bellwether/media/mediaserver/ivr/ivrtest"
)

func TestTheNextOwnerMailsAMessageOnce(t *testing.T) {
	simulate(t, 3, 0, 2, func(f *firm) {
		hq := f.branches[0]
		caller, away := hq.desks[0], hq.desks[1]
		f.must(away.Unregister(f.Context()))
		u, err := hq.LookupUser(f.Context(), away.user)
		f.must(err)
		owner := f.branches[slices.IndexFunc(f.branches, func(b *branch) bool { return b.peer() == u.Owner })]
		other := f.without(owner)[0]
		server := emailtest.New(f.T, other.address().String()+":465", email.ImplicitTLS)
		_, err = other.voicemail().SetVoicemailSettings(f.Context(), server.Settings())
		f.must(err)
		_, err = other.voicemail().SetMailbox(f.Context(), away.user, api.MailboxChange{Email: []string{"a@example.org"}, Greeting: wav.Encode(ivrtest.Tone(600, time.Second))})
		f.must(err)
		_, err = caller.Call(f.Context(), away.uri(), phone.CallOptions{Hold: 4 * time.Second})
		f.must(err)
		time.Sleep(3 * time.Second)
		if usage := owner.AudioUsage(); usage.Unmailed != 1 {
			f.Fatalf("while the mail server is down the owner reports %+v", usage)
		}

		owner.kill()
		l, err := other.host.Start("smtp").Listen("tcp", server.Address)
		f.must(err)
		server.Serve(l)
		if m := server.Next(); len(m.WAV) < 32000 {
			f.Errorf("the attachment has %d bytes", len(m.WAV))
		}
		time.Sleep(time.Second)
		owner.start()
		if time.Sleep(time.Minute); len(server.Mails) > 0 {
			f.Error("the mail is sent again")
		}
	})
}
