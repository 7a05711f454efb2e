package admission

import (
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/sipmsg"
)

func TestEmergencyNumbersAndATrunksCallsAreShedLast(t *testing.T) {
	st, _ := state.New().Apply(1, []state.Command{
		{Set: &state.Set{Name: state.CountrySetting, Value: "GB"}},
		state.PutTrunk(state.Trunk{Name: "a", Server: "sip:a.test"}), state.PutRoutes(state.Route{Match: "+", Trunk: "a"}),
	})
	for _, tt := range []struct {
		method, uri string
		trunk       bool
		want        eventrouter.Class
	}{
		{"INVITE", "sip:999@192.0.2.1", false, eventrouter.Emergency},
		{"INVITE", "sip:9991@192.0.2.1", false, eventrouter.Invite},
		{"MESSAGE", "sip:999@192.0.2.1", false, eventrouter.Message},
		{"BYE", "sip:account@192.0.2.1", true, eventrouter.Dialog},
		{"BYE", "sip:account@192.0.2.1", false, eventrouter.Message},
	} {
		m := sipmsg.NewRequest(tt.method, tt.uri)
		if got := ClassOf(m, Proof{Trunk: tt.trunk, Emergency: DialsEmergency(st, m)}); got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
