package smoke

import (
	"net/netip"
	"testing"

	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/localring"
	"bellwether/appliance/test/e2e"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestPhonesAtTwoPNsOfARingCallEachOther(t *testing.T) {
	host := loopback.Network()
	var ring [3]localring.PN
	for i := range ring {
		p := &ring[i]
		p.Binary, p.Dir, p.Flags = e2e.Binary(t), e2e.Dir(t), []string{"--address", host(i + 1).String(), "--sip-port", "25060", "--ring-port", "27500"}
		t.Cleanup(func() {
			if err := p.Stop(); err != nil || t.Failed() {
				t.Errorf("PN %d has stopped with %v:\n%s", i+1, err, p.LogTail())
			}
		})
		if i == 0 {
			must(t, p.Found(domain))
		} else {
			must(t, p.Join(hangContext(t), &ring[0]))
		}
	}
	for _, user := range []string{"alice", "bob"} {
		eventually.NoError(t, soak.HangTimeout, func() error {
			_, err := ring[0].SetPassword(t.Context(), user, e2e.Password)
			return err
		})
	}
	alice := register(t, "alice", host(101), netip.AddrPortFrom(host(2), 25060))
	bob := register(t, "bob", host(102), netip.AddrPortFrom(host(3), 25060))
	call(t, alice, "bob")()
	call(t, bob, "alice")()
}
