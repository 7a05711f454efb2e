package admintest

import (
	"context"
	"net/netip"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend/profiles"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
)

// DialPlan is the real implementation, on the state of FilterCriteria. The cluster is in
// Germany, at 192.0.2.1. Its trunk acme is up and has the route for +49; any other trunk is down.
// Its main number has a callback.
func (s *Source) DialPlan() api.DialPlanSource {
	base := s.FilterCriteria().(*profiles.Admin)
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.profiles.TrunkGroup(); !ok {
		s.profiles, _ = s.profiles.Apply(s.profiles.Index()+1, []state.Command{
			{PutNode: &state.Node{Name: "n1", Service: netip.MustParseAddr("192.0.2.1"), P: 5060, Domain: "example.org"}},
			{PutWorker: &state.Worker{ID: "p1", Kind: state.PCSCF, Node: "n1"}},
			{Set: &state.Set{Name: state.CountrySetting, Value: "DE"}},
			state.PutTrunk(state.Trunk{Name: "acme", Server: "sip:sip.example.net", Number: "+4930555010", ProbeSeconds: 30}),
			state.PutRoutes(state.Route{Match: "+49", Trunk: "acme", Priority: 10}),
		})
	}
	st := s.profiles
	return &trunking.Admin{
		State: st, Home: base.Home, Propose: s.propose, Record: base.Record, Identity: base.Identity, EmergencyNumbers: []string{"112", "911"},
		Refusal: func(err error) error { return api.Errorf(api.Invalid, "%v", err) },
		Status: func(context.Context, trunkstatus.Query) (r trunkstatus.Report, _ error) {
			for _, t := range st.Trunks() {
				status := trunkstatus.Trunk{Name: t.Name, State: trunkstatus.Down, Cause: "no response to OPTIONS"}
				check := trunkstatus.Check{Kind: trunkstatus.Options, Detail: "no response", Took: 4 * time.Second}
				if t.Name == "acme" {
					status.State, status.Cause, status.Calls, status.Outgoing = trunkstatus.Up, "", 2, 41
					check.OK, check.Detail, check.Took = true, "200 OK", 12*time.Millisecond
				}
				status.Checks = []trunkstatus.Check{check}
				r.Trunks = append(r.Trunks, status)
			}
			r.Callbacks = []trunkstatus.Callback{{Number: "+4930555010", Trunk: "acme", User: "sip:alice@example.org", Until: time.Now().Add(time.Minute)}}
			return r, nil
		},
	}
}
