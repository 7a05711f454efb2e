package webcall

import (
	"testing"
	"testing/synctest"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/call"
)

func TestAnUnknownDialogIsNotDeniedWhileCallsMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n node
		want := func(method string, status int) {
			t.Helper()
			d := dialog.Dialog{CallID: "c0ffee", From: "<sip:alice@pbx.test>;tag=a", To: "sip:web@pbx.test", RemoteTag: "w", Target: "sip:web@192.0.2.1"}
			got := 0
			n.request(dialog.Request{Message: dialog.Account{}.Request(&d, method), Respond: func(m *sipmsg.Message) { got = m.Status() }})
			if got != status {
				t.Errorf("%s: got %d, want %d", method, got, status)
			}
		}
		n.moved()
		want("INVITE", 491)
		want("INFO", 500)
		want("BYE", 481)
		time.Sleep(call.ResumeTimeout)
		want("INVITE", 481)
	})
}

func TestASenderGetsOneBounceAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n node
		first, second, other := n.mayBounce("a"), n.mayBounce("a"), n.mayBounce("b")
		if time.Sleep(bounceInterval + 1); !first || second || !other || !n.mayBounce("a") {
			t.Errorf("got %v, %v and %v", first, second, other)
		}
	})
}
