package backup

import (
	"reflect"
	"slices"
	"testing"
	"testing/synctest"

	"bellwether/controller/state"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/options"
	"bellwether/media/mediaserver/voicemail"
)

func TestARestoreBringsBackAnOfficesServices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const team = "sip:60@x"
		o, restored := emptyOffice(t), emptyOffice(t)
		services := state.MMTel{IMPI: "alice@x", ForwardBusy: "60", Blocked: []string{"+49900*"}}
		extensions := []state.Extension{
			{Number: "60", Name: "Sales", Group: &state.RingGroup{Members: []state.Target{"alice"}, Strategy: state.Linear, RingSeconds: 9}},
			{Number: "70", Room: &state.Room{PIN: "4711"}},
			{Number: "alice", Hours: &state.OpeningHours{Week: "mon 09:00-17:00", Closed: "mailbox:60", Night: true}},
		}
		o.st = apply(o.st, services.Put())
		for _, e := range extensions {
			o.st = apply(o.st, e.Put())
		}
		smtp := email.Server{Address: "mail.example.org:587", TLS: email.StartTLS, From: "pbx@example.org", User: "pbx", Password: "secret"}
		must(t, options.Options{SMTP: smtp}.Save(t.Context(), o.store), o.mailbox(team).Apply(t.Context(), voicemail.Change{Members: []string{alice}}))
		o.leave(team, 100)

		must(t, restored.restore(o.backUp()))
		restored.start()
		if got, _ := restored.State().MMTel(services.IMPI); !reflect.DeepEqual(got, services) {
			t.Errorf("the services are %+v", got)
		}
		if got := slices.Collect(restored.State().Extensions()); !reflect.DeepEqual(got, extensions) {
			t.Errorf("the extensions are %+v", got)
		}
		if got, err := options.Load(t.Context(), restored.store); got.SMTP != smtp {
			t.Errorf("the settings are %+v, %v", got.View(), err)
		}
		if got := restored.mailbox(team).Members; !slices.Equal(got, []string{alice}) {
			t.Errorf("the mailbox has the members %q", got)
		}
		restored.wantMessages(team, 1)
	})
}
