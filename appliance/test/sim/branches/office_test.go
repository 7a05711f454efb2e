//go:build !race || soak

package branches

import (
	"fmt"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// reaches has a phone of a branch dial a number, and wants the call's record to name who answers.
func (b *branch) reaches(from *desk, number, callee string) {
	b.Helper()
	_, err := from.call("sip:" + number + "@" + domain)
	b.must(err)
	b.lastCallee(number, callee)
}

func (b *branch) lastCallee(number, callee string) {
	b.Helper()
	time.Sleep(time.Second)
	page, err := b.CallRecords(b.Context(), api.CallRecordQuery{Limit: 5})
	b.must(err)
	for _, r := range page.Records {
		if r.Status == 200 {
			if got, want := fmt.Sprint(userOf(r.To), ">", userOf(r.Callee)), number+">"+callee; got != want {
				b.Errorf("the call went %s, want %s", got, want)
			}
			return
		}
	}
	b.Errorf("the call to %s has no record", number)
}

func TestAnOfficesServicesInARing(t *testing.T) {
	simulate(t, 2, 1, 0, func(f *firm) {
		hq, north, ship := f.branches[0], f.branches[1], f.branches[2]
		var answers phone.Mode
		caller, away, deputy := hq.newPhone("21", answers, nil), north.newPhone("22", phone.NoAnswer, nil), ship.newPhone("23", answers, nil)
		mate := ship.newPhone("24", phone.NoAnswer, nil)
		set := func(cmds ...state.Command) {
			f.must(hq.ChangeDialPlan(f.Context(), cmds, dialplan.Sites{}))
			time.Sleep(time.Second)
		}

		north.reaches(away, "*7223", "media") // before the ring has any dial plan
		hq.reaches(caller, "22", "23")
		set(state.MMTel{IMPI: "22@" + domain, ForwardNoAnswer: "23", RingSeconds: 2}.Put())
		hq.reaches(caller, "22", "23")
		set(state.MMTel{IMPI: "22@" + domain}.Put(), state.Extension{Number: "70", Room: &state.Room{}}.Put(),
			state.Extension{Number: "60", Group: &state.RingGroup{Members: []state.Target{"22", "24", "23"}, Strategy: state.Linear, RingSeconds: 2}}.Put())
		hq.reaches(caller, "60", "23")
		ship.reaches(deputy, "70", "media")

		for _, ringing := range []*desk{away, mate} { // at another PN than the picker's, and at that one
			c := f.dial(caller, ringing.uri())
			time.Sleep(time.Second)
			f.dial(deputy, "sip:*8@"+domain)
			select {
			case c.Talk = <-c.talk:
			case r := <-c.ended:
				f.Fatalf("the call to %s is not picked up: %+v", ringing.user, r)
			}
			c.hangUp()
			hq.lastCallee(ringing.user, "23")
		}
		f.listsCalls(hq, time.Second)

		f.cutOff(ship)
		time.Sleep(20 * time.Second)
		ship.reaches(mate, "60", "23")
	})
}
