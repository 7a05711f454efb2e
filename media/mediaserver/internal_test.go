package mediaserver

import (
	"context"
	"log/slog"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/media/mediaserver/kv/kvtest"
	"bellwether/media/mediaserver/options"
	"bellwether/packaging/virtualtime"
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
		virtualtime.Test(t, func(t *testing.T) {
			dialogue, _ := s.route(ivr.Service{URI: menuURI + target})
			c := ivrtest.Dial(t, dialogue)
			c.Press(key)
			c.Expect(want)
		})
	}
	if got := s.mailboxOptions().Operator; got != "" {
		t.Errorf("the key 0 of a mailbox calls %s, want nobody", got)
	}
}
