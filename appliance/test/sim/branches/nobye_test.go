//go:build !race || soak

package branches

import (
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/ha/chord"
)

func TestACallOutlastsTheLeaveOfItsPNAndIsRecordedUntilThen(t *testing.T) {
	simulate(t, 2, 0, 0, func(f *firm) {
		a, b := f.branches[0], f.branches[1]
		caller, callee := b.newPhone("caller", phone.Answer, nil), a.newPhone("callee", phone.Answer, nil)
		c := f.connect(caller, callee)
		time.Sleep(20 * time.Second)
		left := make(chan error, 1)
		go func() { left <- b.LeaveRing(f.Context(), b.peer(), false) }()
		time.Sleep(time.Second)
		if r, _ := caller.Call(f.Context(), callee.uri(), phone.CallOptions{Hold: time.Millisecond}); r.Status != 503 {
			t.Errorf("a call that begins during the leave gets %d, want 503", r.Status)
		}
		f.must(<-left)
		b.kill()
		f.listsRecords(a, 0, "caller>callee expired network 20")
		select {
		case <-c.FarEnded():
			t.Error("the call was released, though its audio needs no PN")
		default:
		}
	})
}

func TestRestartsKeepWhatIsKnownOfVanishedPhones(t *testing.T) {
	for name, uptime := range map[string]time.Duration{"before a probe times out": 20 * time.Second, "between two probes": 50 * time.Second} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 2, 0, 0, func(f *firm) {
				a, b := f.branches[0], f.branches[1]
				f.connect(b.newPhone("caller", phone.Answer, nil), b.newPhone("callee", phone.Answer, nil))
				time.Sleep(10 * time.Second)
				b.restart() // and probes 2 s later
				time.Sleep(10 * time.Second)
				f.listsCalls(b, 0, "caller>callee confirmed 2>2")
				b.lan.Virtual.Exit(1)
				for range 2 {
					b.restart()
					time.Sleep(uptime)
				}
				b.restart()
				f.listsCalls(b, 0)
				time.Sleep(5 * time.Second)
				f.must(b.LeaveRing(f.Context(), b.peer(), false))
				b.kill()
				f.listsRecords(a, 0, "caller>callee expired network 12")
			})
		})
	}
}

// withoutPN is the trust of a ring from which a PN has been removed.
type withoutPN struct {
	flowtoken.Trust
	removed string
}

func (withoutPN) Sign([]byte) []byte                         { return nil }
func (w withoutPN) Signed(peer chord.Peer, _, _ []byte) bool { return string(peer) != w.removed }

func TestACallThatCannotBeProbedIsListedWhileItsPhoneIsRegistered(t *testing.T) {
	simulate(t, 2, 0, 0, func(f *firm) {
		a, b := f.branches[0], f.branches[1]
		caller := a.newPhone("caller", phone.Answer, nil)
		f.connect(caller, b.newPhone("callee", phone.Answer, nil))
		time.Sleep(time.Second)
		b.kill()
		a.trust = withoutPN{removed: b.peer()}
		a.restart()
		time.Sleep(70 * time.Second)
		f.listsCalls(a, 0, "caller>callee confirmed 1>")
		f.must(caller.Unregister(f.Context()))
		time.Sleep(2 * time.Minute)
		f.listsCalls(a, 0)
	})
}
