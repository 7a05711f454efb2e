package mediaserver

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/media/mediaserver/kv/kvtest"
	"bellwether/media/mediaserver/options"
)

func TestATransferToARemovedUserReachesNoOutsideNumber(t *testing.T) {
	st, results := state.New().Apply(1, []state.Command{
		{Set: &state.Set{Name: state.CountrySetting, Value: "DE"}},
		{Set: &state.Set{Name: state.AreaCodeSetting, Value: "30"}},
		state.PutTrunk(state.Trunk{Name: "provider", Server: "sip:provider.test"}),
		state.PutRoutes(state.Route{Match: "+", Trunk: "provider"}),
	})
	for _, r := range results {
		must(r, r.Check())
	}
	store := &kvtest.Store{}
	s := &Server{cfg: Config{
		Store: store, State: func() *state.State { return st }, Log: slog.New(slog.DiscardHandler),
		Options: func() options.Options { return must(options.Load(t.Context(), store)) },
	}}
	s.voicemail.Domain = domain
	for _, existing := range []string{"sip:40022@" + domain, ""} { // stored again after the removal
		admin := Admin{Store: store, Domain: domain, Exists: func(_ context.Context, aor string) bool { return aor == existing }}
		must(admin.SetAttendant(t.Context(), "1001", api.AttendantChange{Menu: []byte("menus: {main: {keys: {1: transfer 40022, 2: transfer 5550100}}}")}))
		must(admin.SetVoicemailSettings(t.Context(), api.VoicemailSettingsChange{Operator: new("40022")}))
	}
	for key, want := range map[string]string{"1": "could not be connected", "2": "[transfer sip:5550100@"} {
		synctest.Test(t, func(t *testing.T) {
			dialogue, _ := s.route(&ivr.Service{URI: menuURI + target})
			c := ivrtest.Dial(t, dialogue)
			c.Press(key)
			c.Expect(want)
		})
	}
	if got := s.mailboxOptions().Operator; got != "" {
		t.Errorf("the key 0 of a mailbox calls %s, want nobody", got)
	}
}

func TestTheNextHolderIsNoMemberNoTargetOfAMenuAndNoOperator(t *testing.T) {
	add := state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{
		{IMPI: "41@" + domain, Identities: []state.Identity{{URI: "sip:41@" + domain}}},
	}}}
	for _, released := range []bool{false, true} { // a release has stored no marks
		st, _ := state.New().Apply(1, []state.Command{add})
		store, log := &kvtest.Store{}, slog.New(slog.DiscardHandler)
		s := &Server{cfg: Config{
			Store: store, Domain: domain, State: func() *state.State { return st }, Log: log,
			Options: func() options.Options { return must(options.Load(t.Context(), store)) },
		}}
		s.voicemail.Store, s.voicemail.Domain, s.voicemail.Log, s.voicemail.Holder = store, domain, log, s.holder
		admin := Admin{Store: store, Domain: domain, Holder: func(_ context.Context, aor string) state.Holder { return st.HolderOf(aor) }}
		name := func(admin Admin) {
			must(admin.SetMailbox(t.Context(), "41", api.MailboxChange{}))
			must(admin.SetMailbox(t.Context(), "64", api.MailboxChange{Members: []string{"41"}}))
			must(admin.SetAttendant(t.Context(), "1001", api.AttendantChange{Menu: []byte("menus: {main: {keys: {1: transfer 41, 2: mailbox 41}}}")}))
			must(admin.SetVoicemailSettings(t.Context(), api.VoicemailSettingsChange{Operator: new("41")}))
		}
		expect := func(references int, operator, key1, key2, login string) {
			t.Helper()
			if got := must(admin.References(t.Context(), "41")); len(got) != references || s.mailboxOptions().Operator != operator {
				t.Errorf("41 is named by %v, and the operator is %q", got, s.mailboxOptions().Operator)
			}
			problem, menus := must(admin.VoicemailSettings(t.Context())).OperatorProblem, must(admin.Attendants(t.Context(), api.MediaListQuery{})).Attendants
			if lapsed := operator == ""; (problem == api.NewHolder) != lapsed || (len(menus[0].Warnings) == 1) != lapsed {
				t.Errorf("the lists say %q of the operator, and %q of the menu", problem, menus[0].Warnings)
			}
			for keys, want := range map[string]string{"1": key1, "2": key2, "64#": login} {
				synctest.Test(t, func(t *testing.T) {
					dialogue, _ := s.route(&ivr.Service{URI: menuURI + target})
					if keys == "64#" {
						dialogue = func(c ivr.Call) { s.voicemail.RetrieveAny(c, "sip:41@"+domain) }
					}
					c := ivrtest.Dial(t, dialogue)
					c.Press(keys)
					c.Expect(want)
				})
			}
		}
		if released {
			name(Admin{Store: store, Domain: domain})
			for _, key := range []string{"sip:64@" + domain, "sip:1001@" + domain, options.Key} {
				must(key, admin.AddMarks(t.Context(), key, must(store.Get(t.Context(), key))))
			}
		} else {
			name(admin)
		}
		expect(3, "41", "[transfer sip:41@", "after the tone", "You have no messages.")
		st, _ = st.Apply(2, []state.Command{{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "41@" + domain}}, add})
		expect(0, "", "could not be connected", "no such mailbox", "enter your pin")
		name(admin)
		expect(3, "41", "[transfer sip:41@", "after the tone", "You have no messages.")
	}
}
