//go:build integration || soak

package webcall

import (
	"fmt"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// TestAWebCallCrossesNATs has the visitor and the nodes behind NATs of their own.
func TestAWebCallCrossesNATs(t *testing.T) {
	t.Parallel()
	w := startDirect(t)
	step(t, "media goes by ICE-TCP where UDP is blocked", func(t *testing.T) {
		w.home.Block(t, "meta l4proto udp")
		visitor := w.call(t)
		w.talksOver(t, visitor, "tcp", w.home.Public)
		w.hangUp(t, visitor, w.alice)
	})

	visitor := w.call(t)
	closed := w.alice.Count("CALL_CLOSED")
	step(t, "media goes by UDP to the public address", func(t *testing.T) {
		w.talksOver(t, visitor, "udp", w.home.Public)
	})
	step(t, "the call goes on when its node is unplugged, and others call at that node's address", func(t *testing.T) {
		_, host := w.serving(t)
		earlier := w.browser.open(t, w.serviceURL(host), "data-group=sales")
		visitor.gap(t)
		plug := w.unplugNode(t)
		talk(t, visitor, w.alice)
		e2e.Progress("unplugged node: the sound had a gap of %v", visitor.gap(t))
		for _, other := range []*tab{earlier, w.browser.open(t, w.serviceURL(host), "data-group=sales")} {
			other.press(t, "call")
			other.state(t, "queued")
			other.press(t, "hangup")
			w.status(t, "the queue is empty", func(s api.WebCallStatus) bool { return s.Silent == 0 && len(s.Calls) == 1 })
			other.close()
		}
		plug()
		w.server(t)
		w.talksOver(t, visitor, "udp", w.home.Public)
	})
	mobile := netns.NewNAT(t, w.public, 102, [3]byte{172, 16, 0}, "fully-random")
	step(t, "the call goes on when the visitor changes to another network", func(t *testing.T) {
		visitor.gap(t)
		w.laptop.Run(t, "ip link set eth0 down")
		mobile.Connect(t, w.laptop, "eth1", 2)
		w.talksOver(t, visitor, "udp", mobile.Public)
		e2e.Progress("another network: the sound had a gap of %v", visitor.gap(t))
	})
	step(t, "a line of chat is marked that is lost because the NAT has forgotten the WebSocket", func(t *testing.T) {
		visitor.press(t, "chat")
		lift := mobile.Block(t, "meta l4proto tcp")
		visitor.say(t, "lost")
		mobile.ForgetMappings(t)
		lift()
		visitor.shows(t, "Not delivered")
		w.talksOver(t, visitor, "udp", mobile.Public)
	})
	if prompts := evaluate[int](t, visitor, "prompts"); prompts != 1 {
		t.Errorf("the page asked for the microphone %d times, want once", prompts)
	}
	if w.alice.Count("CALL_CLOSED") != closed {
		t.Fatal("alice's call has ended")
	}
	step(t, "a hang-up arrives though the NAT has forgotten the WebSocket", func(t *testing.T) {
		id := w.status(t, "the call is listed", func(s api.WebCallStatus) bool { return len(s.Calls) == 1 }).Calls[0].CallID
		mobile.ForgetMappings(t)
		w.hangUp(t, visitor, w.alice)
		eventually.Holds(t, soak.HangTimeout, "the record says that the visitor has hung up", func() error {
			page, err := w.admin.CallRecords(t.Context(), api.CallRecordQuery{CallID: id})
			if r := page.Records; err == nil && (len(r) != 1 || r[0].EndedBy != "caller") {
				err = fmt.Errorf("the records are %+v", r)
			}
			return err
		})
	})
}

// step runs a subtest whose failure ends the test.
func step(t *testing.T, name string, f func(*testing.T)) {
	t.Helper()
	if !t.Run(name, f) {
		t.FailNow()
	}
}
