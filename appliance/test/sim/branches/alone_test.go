//go:build !race || soak

package branches

import (
	"fmt"
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/ops/p2p/pnadmin"
	"bellwether/controller/api"
)

// addNumber has a public number ring a desk.
func (b *branch) addNumber(number string, d *desk) {
	b.Helper()
	source := pnadmin.New(b.PN, pnadmin.Config{Self: b.peer(), Domain: domain, Dir: b.TempDir(), Log: slog.New(slog.DiscardHandler)})
	_, err := source.DialPlan().PutRoutes(b.Context(), api.RouteChange{Routes: []api.Route{{Match: number, Users: []string{d.user}}}})
	b.must(err)
}

func TestAnonymousCallsAndCallsToANumberNeedNoOtherPN(t *testing.T) {
	simulate(t, 2, 1, 2, func(f *firm) {
		const number = "+49305550100"
		b := f.branches[2]
		hidden := &desk{user: "anonymous"}
		var err error
		hidden.Phone, err = phone.New(phone.Config{
			Machine: b.lan, AOR: "sip:anonymous@anonymous.invalid", IMPI: b.desks[0].user + "@" + domain, Password: password, Domain: domain,
			Proxy: netip.AddrPortFrom(b.address(), 5060), LocalIP: b.address(),
		})
		f.must(err)
		f.Cleanup(hidden.Close)
		f.branches[0].addNumber(number, b.desks[1])
		time.Sleep(3 * time.Second)

		f.cutOff(b) // which it takes a second to notice
		began := time.Now()
		_, err = b.desks[0].call("sip:" + number + "@" + domain)
		f.must(err)
		_, err = hidden.call(b.desks[1].uri())
		if f.must(err); time.Since(began) > 500*time.Millisecond {
			f.Errorf("two short calls are over after %v", time.Since(began))
		}
		for _, d := range []*desk{hidden, b.newDesk(f.branches[0].desks[0].user, password)} {
			if r, err := d.Call(f.Context(), "sip:112@"+domain, phone.CallOptions{}); r.Status != 380 {
				f.Errorf("the emergency call of %s gets %d, %v; want 380", d.user, r.Status, err)
			}
		}
	})
}

func TestAnOrdinaryNodeThatIsCutOffAddsARouteAndRemovesNoMailbox(t *testing.T) {
	simulate(t, 2, 1, 1, func(f *firm) {
		const number = "+49305550100"
		hq, b := f.branches[0], f.branches[2]
		d := b.desks[0]
		_, err := hq.voicemail().SetMailbox(f.Context(), d.user, api.MailboxChange{})
		f.must(err)
		hq.addNumber("+49305550199", hq.desks[0])
		time.Sleep(3 * time.Second)
		f.cutOff(b)
		time.Sleep(3 * time.Second)

		if b.Directory.RemoveSubscriber(f.Context(), d.uri()) == nil {
			f.Error("a subscriber is removed")
		}
		if box, err := b.voicemail().Mailbox(f.Context(), d.user); err != nil || !box.Enabled {
			f.Errorf("after a removal that was refused the mailbox is %+v, %v", box, err)
		}

		b.addNumber(number, d)
		f.net.Restore()
		f.within(30*time.Second, func() error {
			if st, _ := hq.Directory.DialPlan(); st.RouteCount() != 2 {
				return fmt.Errorf("%v has %d routes, want 2", hq, st.RouteCount())
			}
			return nil
		})
		_, err = hq.desks[0].call("sip:" + number + "@" + domain)
		f.must(err)
	})
}
