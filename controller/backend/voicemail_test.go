package backend

import (
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

func TestNobodyInheritsAMailboxDuringAnUpgrade(t *testing.T) {
	const number = "sip:1001@example.org"
	ann, st := state.Subscriber{IMPI: "ann", Identities: []state.Identity{{URI: number}}}, state.New()
	mailbox, err := st.PublishServices(map[string]state.UserServices{number: {RingSeconds: 20}})
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		name    string
		cmd     state.Command
		refused bool
	}{
		{"added", state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{ann}}}, false},
		{"with a mailbox", mailbox[0], false},
		{"removed", state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "ann"}}, true},
		{"upgraded", state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}}, false},
	} {
		st, _ = st.Apply(st.Index()+1, []state.Command{step.cmd})
		if err := inheritsMailbox(st, ann); (err != nil) != step.refused {
			t.Errorf("%s: %v", step.name, err)
		}
	}
}

func TestTheAuditLogOmitsTheMailPassword(t *testing.T) {
	q := api.MediaQuery{Op: api.SetVoicemailSettings, Settings: api.VoicemailSettingsChange{SMTPUser: new("pbx"), SMTPPassword: "secret"}}
	if got := mediaDetail(q); got != `user "pbx", new password` {
		t.Errorf("got %q", got)
	}
}
