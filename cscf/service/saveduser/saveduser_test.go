package saveduser

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

func add(user string) state.Command {
	impi := user + "@example.org"
	return state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{IMPI: impi, Identities: []state.Identity{{URI: "sip:" + impi}}}}}}
}

func remove(user string) state.Command {
	return state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: user + "@example.org"}}
}

func forward(user string, to state.Target) state.Command {
	return state.MMTel{IMPI: user + "@example.org", ForwardAlways: to}.Put()
}

func apply(t *testing.T, st *state.State, cmds ...state.Command) *state.State {
	t.Helper()
	st, results := st.Apply(st.Index()+1, cmds)
	for _, r := range results {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	return st
}

func TestAPlanNamesWhoAndWhatReturns(t *testing.T) {
	saved := apply(t, state.New(), add("21"), add("22"), add("23"), add("24"), forward("23", "+4930123"), forward("24", "21"))
	now := apply(t, saved, remove("21"), remove("22"), add("22"), forward("23", ""), add("25"))
	const want = "{[21@example.org 22@example.org] [{23@example.org +4930123}] [] [22@example.org 25@example.org] [] []}"
	if got := fmt.Sprint(Compare(saved, now)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestARestoredUserForwardsToNoLaterHolder(t *testing.T) {
	caller := state.Caller{IMPI: "21@example.org", MaxCalls: 2}
	saved := apply(t, state.New(), state.Command{Set: &state.Set{Name: state.DomainSetting, Value: "example.org"}},
		add("21"), add("22"), forward("21", "22"), state.Command{DialPlan: &state.DialPlanChange{PutCaller: &caller}})
	now := apply(t, saved, remove("21"), remove("22"), add("22"))
	u, err := Find(saved, "21")
	if err != nil {
		t.Fatal(err)
	}
	group := state.Extension{Number: "21", Group: &state.RingGroup{Members: []state.Target{"22"}, Strategy: state.RingAll, RingSeconds: 20}}
	if _, _, err := u.Restore(apply(t, now, group.Put())); err == nil {
		t.Error("the user takes the number of a group")
	}
	cmds, _, err := u.Restore(now)
	now = apply(t, now, cmds...)
	services, _ := now.MMTel(caller.IMPI)
	if now.HolderOf("sip:"+caller.IMPI) != u.Subscriber.Holder() || now.Caller(caller.IMPI) != caller || !services.Internal.Lapsed("22", now.HolderOf("sip:22@example.org")) {
		t.Errorf("the user has %+v and %+v, %v", now.Caller(caller.IMPI), services, err)
	}
}

func TestARestoreRemembersThePasswordsThatWereReplacedSince(t *testing.T) {
	hash := func(digit string) string { return strings.Repeat(digit, 32) }
	password := func(digit string) state.Command {
		cmd := add("21")
		cmd.PutSubscribers.Subscribers[0].HA1 = state.HA1{"MD5": hash(digit)}
		return cmd
	}
	saved := apply(t, state.New(), state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}}, password("1"))
	later := apply(t, saved, password("2"), password("3"))
	restored := apply(t, saved, KeepRevoked(saved, later, new(api.RestoredUsers))...)
	if !restored.FormerValues("21@example.org").Has(state.Fingerprint(hash("2"))) {
		t.Error("an import could bring the second password back")
	}
}
