package peering_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/routing/locate/locatetest"
	"bellwether/cscf/routing/peering"
	"bellwether/cscf/sipmsg"
)

const zone = `
_sip._tcp.as.test. SRV 2 0 2 as.test.
_sip._tcp.as.test. SRV 1 0 7000 as.test.
_sip._tcp.as.test. SRV 0 0 1 other.test.
other.test. A 192.0.2.99
as.test. A `

func TestNextHop(t *testing.T) {
	dns := locatetest.Start(t)
	synctest.Test(t, func(t *testing.T) {
		c := cscftest.New(t)
		group := c.AddGroup(state.SCSCF, "a")
		c.Apply(state.Command{Set: &state.Set{Name: state.TrustedPeersSetting, Value: "192.0.2.0/28, 2001:db8::7"}})
		dns.Zone(zone + "192.0.2.1")
		var r peering.Resolver
		r.DNS = dns.Resolver
		check := func(uri, want string) {
			t.Helper()
			m := sipmsg.NewRequest("BYE", uri)
			_, _ = r.NextHop(c.State(), group, m)
			synctest.Wait()
			to, err := r.NextHop(c.State(), group, m)
			if got := fmt.Sprint(to.Flow.Transport, to.Flow.Remote, err); !strings.Contains(got, want) {
				t.Errorf("%s: got %q, want %q", uri, got, want)
			}
		}
		check("sip:192.0.2.3", "UDP 192.0.2.3:5060")
		check("sip:[2001:db8::7]:5070;transport=TCP", "TCP [2001:db8::7]:5070")
		check("sip:as.test", "UDP 192.0.2.1:5060")
		check("sip:as.test;transport=tcp", "TCP 192.0.2.1:7000")
		check("sip:192.0.2.16", "not in the setting")
		check("sip:other.test", "not in the setting")
		check("sips:192.0.2.3", "UDP or TCP only")
		check("sip:192.0.2.3;transport=tls", "UDP or TCP only")
		check("sip:typo.test", "no such host")

		dns.Zone(zone + "192.0.2.2")
		for _, fault := range []locatetest.Fault{locatetest.None, locatetest.ServFail} { // a change is followed, an outage is not
			dns.Fail("", fault)
			time.Sleep(31 * time.Second)
			check("sip:as.test", "192.0.2.2:5060")
		}
		dns.Fail("", locatetest.None)
		for i := range 2000 {
			check(fmt.Sprintf("sip:n%d.test.:5060", i), "invalid AddrPort")
		}
		check("sip:one-more.test", "too many names")
		check("sip:as.test", "192.0.2.2:5060")
	})
}
