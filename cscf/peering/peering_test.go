package peering_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/peering"
	"bellwether/cscf/sipmsg"
)

type zone map[string]string

func (zone) LookupSRV(_ context.Context, _, proto, name string) (string, []*net.SRV, error) {
	if proto != "tcp" || name != "as.test" {
		return "", nil, errors.New("no such host")
	}
	return "", []*net.SRV{{Target: "as.test", Port: 2, Priority: 2}, {Target: "as.test", Port: 7000, Priority: 1}, {Target: "other.test", Port: 1}}, nil
}

func (z zone) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	if z[host] == "" {
		return nil, errors.New("no such host")
	}
	return []netip.Addr{netip.MustParseAddr(z[host])}, nil
}

func TestNextHop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := cscftest.New(t)
		group := c.AddGroup(state.SCSCF, "a")
		c.Apply(state.Command{Set: &state.Set{Name: state.TrustedPeersSetting, Value: "192.0.2.0/28, 2001:db8::7"}})
		dns := zone{"as.test": "::ffff:192.0.2.1", "other.test": "192.0.2.99"}
		r := peering.Resolver{DNS: dns}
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

		for _, record := range []string{"192.0.2.2", ""} { // a change is followed, an outage is not
			dns["as.test"] = record
			time.Sleep(31 * time.Second)
			check("sip:as.test", "192.0.2.2:5060")
		}
		for i := range 2000 {
			check(fmt.Sprintf("sip:n%d.test", i), "invalid AddrPort")
		}
		check("sip:one-more.test", "too many names")
		check("sip:as.test", "192.0.2.2:5060")
	})
}
