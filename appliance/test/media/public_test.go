//go:build integration || soak

package media

import (
	"fmt"
	"regexp"
	"testing"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
)

//test:soak
func TestANodeBehindAOneToOneNAT(t *testing.T) {
	internet := netns.NewLAN(t, [3]byte{203, 0, 113})
	cloud, home := netns.NewNAT(t, internet, 201, [3]byte{10, 88, 0}, ""), netns.NewNAT(t, internet, 202, [3]byte{192, 168, 1}, "fully-random")
	local, public := cloud.Private.Addr(11), internet.Addr(11)
	cloud.Map(t, 11, public)
	s := &site{nodes: e2e.Start(t, localcluster.Spec{
		Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090,
		Nodes: []localcluster.NodeSpec{{
			Name: "n1", Address: cloud.Private.Addr(2), Service: local, Workers: []string{"p1", "i1", "s1"}, Within: cloud.NewHost(t, 2).Prefix(),
		}},
	}).Nodes}
	s.set(t, "media.public_addresses", fmt.Sprint(local, "=", public))

	plain := s.newPhone(t, home.NewHost(t, 20), public.String(), "")
	proxied := s.newPhone(t, home.NewHost(t, 21), domain, fmt.Sprintf(`;outbound="sip:%v;transport=tcp"`, public))
	inside := s.newPhone(t, cloud.NewHost(t, 22), local.String(), "")
	callBothWays(t, plain, proxied)
	callBothWays(t, proxied, inside)
	callBothWays(t, inside, plain)
	if !regexp.MustCompile(`Service-Route: <[^@]+@` + public.String()).MatchString(plain.Output()) {
		t.Error("no Service-Route has the public address")
	}
}
