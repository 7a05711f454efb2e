package frontproc

import (
	"context"
	"fmt"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/report/failure"
	"bellwether/cscf/transaction"
)

func TestFailuresAreListedBesideANodeOfAnOlderRelease(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		w, _ := n.serving()
		old := n.over(n.remote("n2", 2))
		old.hello("n2")
		if r := old.propose(state.Command{PutNode: &state.Node{Name: "n2", ClusterAddr: "127.0.0.9:7400", Service: n.host(2), P: 5060, I: 4060, S: 6060}}); r.Err != nil {
			t.Fatal(r.Err)
		}
		old.answers(func(_ context.Context, method string, _ []byte) ([]byte, error) {
			return nil, fmt.Errorf("unknown method %q", method)
		})
		var log failure.Log
		log.Add(failure.Record{
			Cursor: failure.Cursor{At: 1}, CallID: "c", Status: 504, Received: 504, Origin: transaction.Relayed,
			Worker: failure.Party{Group: 1, Kind: state.PCSCF, Name: "p1"}, Next: failure.Party{Group: 2, Kind: state.SCSCF, Name: "s2"},
		})
		w.answers(func(_ context.Context, method string, payload []byte) ([]byte, error) {
			var q failure.Query
			if method != rpc.Failures {
				return nil, nil
			}
			err := rpc.Decode(payload, &q)
			return rpc.Encode(log.Find(q)), err
		})
		page, err := n.admin.Failures(t.Context(), api.FailureQuery{})
		if err != nil || page.Silent != 1 || len(page.Failures) != 1 || page.Failures[0].Cause != "rejected at or beyond S-CSCF s2" {
			t.Errorf("got %+v, %v; want one failure and one silent node", page, err)
		}
		_, err = n.admin.Failures(t.Context(), api.FailureQuery{After: "yesterday"})
		refusedWith(t, err, api.Invalid, "after is")
	})
}
