package config

import (
	"net/netip"
	"strings"
	"testing"
)

const beforeMove = `# the first floor
node: {name: n1}
cluster:
  address: 10.0.0.1:7400
  controllers: [{name: n1, address: 10.0.0.1:7400}, {name: n2, address: 10.0.0.2:7400}, {name: n3, address: 10.0.0.3:7400}]
sip: {domain: ims.test, address: 10.0.0.1}
console: {listen: 10.0.0.1:2222}
`

var afterMove = Addresses{
	Cluster: map[string]netip.AddrPort{"n1": netip.MustParseAddrPort("[2001:db8::1]:7400"), "n3": netip.MustParseAddrPort("10.1.0.3:7400")},
	Service: netip.MustParseAddr("10.1.0.11"),
}

func TestRenumberedChangesOnlyAddresses(t *testing.T) {
	c, err := ParseKeeping("f", []byte(beforeMove))
	if err == nil {
		c, err = c.Renumbered(afterMove)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"# the first floor", "[2001:db8::1]:2222", "10.0.0.2:7400", "10.1.0.3:7400", "10.1.0.11"} {
		if !strings.Contains(c.Text, want) || strings.Contains(c.Text, "10.0.0.1") {
			t.Errorf("want %s and no old address in:\n%s", want, c.Text)
		}
	}
}

func FuzzRenumbered(f *testing.F) {
	f.Add(beforeMove)
	f.Add("node: {name: n1}\ncluster: {address: 10.0.0.1:7400}\nsip: {domain: ims.test}\nworkers: []\n")
	f.Fuzz(func(t *testing.T, text string) {
		if c, err := ParseKeeping("f", []byte(text)); err == nil {
			if moved, err := c.Renumbered(afterMove); err == nil && moved.SIP.Address != afterMove.Service {
				t.Errorf("sip.address is %s", moved.SIP.Address)
			}
		}
	})
}
