package call

import (
	"testing"

	"bellwether/cscf/report/cdr"
)

// An S-CSCF ends its part of the call first, and then the proxy is asked.
func TestAnOperatorHangsUp(t *testing.T) {
	t.Run("an established call ends once", func(t *testing.T) {
		w := established(t)
		w.request("BYE", "")
		w.call.Terminate()
		w.want("200", "page EndCall 200")
		w.wantEnd(cdr.Answered, cdr.Callee, 200)
	})
	t.Run("a call that rings the next agent is found by its first Call-ID", func(t *testing.T) {
		w := ringing(t)
		listed := w.call.Snapshot().CallID
		w.respond("INVITE", alice, 487, "")
		w.assign(bob)
		w.respond("INVITE", bob, 180, "")
		if v := w.call.Snapshot(); v.CallID == listed || IDOf(v.CallID) != IDOf(listed) {
			t.Errorf("%q was listed as %q", v.CallID, listed)
		}
		w.call.Terminate()
		w.flush()
		w.last("CANCEL", bob)
	})
}
