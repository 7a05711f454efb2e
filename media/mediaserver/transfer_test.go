package mediaserver

import (
	"testing"
	"testing/synctest"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/media/mediaserver/kv/kvtest"
)

var transfers = api.AttendantChange{Menu: []byte("menus: {main: {extensions: 'xx, xxx, 0xxxxxxxxx', keys: {'*': transfer +4930123456}}}")}

//test:long
func TestOnlyTheOperatorsTargetsAreMarkedAsConfigured(t *testing.T) {
	for keys, want := range map[string]string{"*": ";configured\r\n", "60#": "\r\n"} {
		t.Run(keys, func(t *testing.T) {
			p := startProxy(t, Config{})
			must(p.admin.SetAttendant(t.Context(), "1001", transfers))
			_, d := p.call(menuURI + target)
			for _, key := range keys {
				info := desk.Request(d, "INFO")
				info.SetBody("application/dtmf-relay", []byte("Signal="+string(key)+"\r\n"))
				p.deliver(info)
			}
			p.has(receive(t, p.requests), "Referred-By: <sip:1001@example.org>"+want)
		})
	}
}

func TestDialledDigitsReachNoOutsideNumber(t *testing.T) {
	trunk := state.Trunk{Name: "provider", Server: "sip:provider.test"}
	st, results := state.New().Apply(1, []state.Command{
		{RaiseSchema: &state.RaiseSchema{To: state.Version}},
		{Set: &state.Set{Name: state.CountrySetting, Value: "DE"}},
		{DialPlan: &state.DialPlanChange{PutTrunk: &trunk}},
		{DialPlan: &state.DialPlanChange{PutRoutes: []state.Route{{Match: "+", Trunk: trunk.Name}}}},
		state.Extension{Number: "60", Room: &state.Room{}}.Put(),
	})
	for _, r := range results {
		must(r, r.Check())
	}
	s := &Server{cfg: Config{Store: &kvtest.Store{}, State: func() *state.State { return st }}}
	s.voicemail.Domain = domain
	must(Admin{Store: s.cfg.Store, Domain: domain}.SetAttendant(t.Context(), "1001", transfers))
	for keys, want := range map[string]string{"60#": "[transfer sip:60@", "*": "[transfer sip:+4930123456@", "112": "not a valid", "0301234567": "not a valid"} {
		synctest.Test(t, func(t *testing.T) {
			dialogue, _ := s.route(&ivr.Service{URI: menuURI + target})
			c := ivrtest.Dial(t, dialogue)
			c.Press(keys)
			c.Expect(want)
		})
	}
}
