package frontproc

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

func TestUserHasTheLastRefusalUntilALaterRegistration(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		first, _ := n.serving()
		n.add(subscriber("alice"))
		second := n.over(n.remote("n2", 2))
		second.hello("n2")
		n2 := state.Node{Name: "n2", ClusterAddr: "127.0.0.9:7400", Service: n.host(2), P: 5060, I: 4060, S: 6060}
		if r := second.propose(state.Command{PutNode: &n2}); r.Err != nil {
			t.Fatal(r.Err)
		}
		refusal := rpc.Refusal{At: time.Unix(100, 0), Why: "the REGISTER has no Path"}
		first.answers(reply(rpc.UserReply{Refused: refusal}, rpc.CallsReply{}))
		registeredAt := func(second int64, bindings ...rpc.Binding) rpc.UserReply {
			return rpc.UserReply{Refused: rpc.Refusal{At: time.Unix(second, 0)}, Bindings: bindings}
		}

		second.answers(reply(registeredAt(101), rpc.CallsReply{}))
		if _, err := n.admin.User(t.Context(), "alice"); err == nil || !strings.Contains(err.Error(), "not registered") || strings.Contains(err.Error(), refusal.Why) {
			t.Errorf("after a later registration has ended: %v, want no cause", err)
		}

		if r := first.propose(state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: "alice@ims.test"}}); r.Err != nil {
			t.Fatal(r.Err)
		}
		binding := rpc.Binding{Worker: "s1", Kind: "s-cscf", Contact: "sip:alice@192.0.2.1", Expires: time.Now().Add(time.Hour)}
		second.answers(reply(registeredAt(99, binding), rpc.CallsReply{}))
		if u, err := n.admin.User(t.Context(), "alice"); err != nil || u.LastRefusal == nil || u.LastRefusal.Cause != refusal.Why || !u.LastRefusal.At.Equal(refusal.At) {
			t.Errorf("registered before the refusal: %+v, %v, want %+v", u.LastRefusal, err, refusal)
		}
		second.answers(reply(registeredAt(101, binding), rpc.CallsReply{}))
		if u, err := n.admin.User(t.Context(), "alice"); err != nil || u.LastRefusal != nil {
			t.Errorf("registered after the refusal: %+v, %v, want none", u.LastRefusal, err)
		}
	})
}
