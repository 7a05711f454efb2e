package front

import (
	"context"
	"strings"
	"testing"

	"bellwether/controller/state"
)

func TestFirstRegisterOverTCPOutlivesTheWorkerProcess(t *testing.T) {
	cl := newCluster(t)
	cl.reserve = func(context.Context, state.Kind, string) (state.GroupID, error) { return p1, nil }
	f := newFront(t, cl)
	w := connect(t, f, p1)
	dialFront(t, f.Addr('p')).write(message("REGISTER sip:ims.test SIP/2.0", "To: <sip:dora@ims.test>"))
	first := w.next(t)
	f.Detach(w.near)
	if again := connect(t, f, p1).next(t); again.Flow != first.Flow || !strings.Contains(string(again.Raw), "sip:dora@") {
		t.Errorf("the next process gets over %v:\n%s", again.Flow, again.Raw)
	}
	if n := cl.requests.Load(); n != 1 {
		t.Errorf("%d reservations, want 1", n)
	}
}
