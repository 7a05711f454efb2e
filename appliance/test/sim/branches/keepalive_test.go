//go:build !race || soak

package branches

import (
	"bytes"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/machine"
)

// The PN does not know how old the mapping of the phone's NAT is.
func TestARestartedPNSendsItsKeepAlivesAtOnce(t *testing.T) {
	simulate(t, 0, 0, 0, func(f *firm) {
		var keepAlives atomic.Int32
		public := netip.MustParseAddr("192.0.2.1")
		f.net.Tap = func(_, to netip.AddrPort, data []byte) {
			if to.Addr() == public && bytes.HasPrefix(data, []byte("OPTIONS ")) {
				keepAlives.Add(1)
			}
		}
		b := f.addBranch(false)
		b.setPassword("remote", password)
		p, err := phone.New(phone.Config{
			Machine: machine.Machine{Virtual: f.net.AddHost(public).Start("phone")}, LocalIP: public,
			AOR: "sip:remote@" + domain, Password: password, Domain: domain, Proxy: netip.AddrPortFrom(b.address(), 5060),
		})
		f.must(err)
		defer p.Close()
		f.must(p.Register(f.Context()))
		time.Sleep(20 * time.Second)
		b.restart()
		time.Sleep(3 * time.Second)
		if n := keepAlives.Load(); n != 1 {
			t.Errorf("the phone got %d keep-alives, want 1", n)
		}
	})
}
