//go:build soak

package release

import (
	"fmt"
	"net/netip"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/lab/localring"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/media/mediaserver"
)

// TestTheUpgradeOfARingKeepsMessagesAndLamps has a user for each pair of owner and phone's PN.
func TestTheUpgradeOfARingKeepsMessagesAndLamps(t *testing.T) {
	today := build(t, workingTree)
	released := build(t, previousRelease)
	proxies := []netip.AddrPort{netip.MustParseAddrPort("127.0.0.11:5060"), netip.MustParseAddrPort("127.0.0.12:5060")}
	var pns []*localring.PN
	for _, at := range proxies {
		pn := &localring.PN{Binary: released, Flags: []string{"--address", at.Addr().String()}}
		pn.Dir, pns = filepath.Join(e2e.Dir(t), "pn"), append(pns, pn)
		t.Cleanup(func() { localring.Kill(pn) })
	}
	check(t, pns[0].Found(clusterDomain))
	check(t, pns[1].Join(hangContext(t), pns[0]))
	ownerOf := func(user string) netip.AddrPort {
		u, err := pns[0].SetPassword(hangContext(t), user, e2e.Password)
		check(t, err)
		return u.SIP
	}
	ownerOf("caller")
	m := newMailboxes(t, mediaserver.Admin{Store: pns[0].Client, Domain: clusterDomain}, proxies[0])
	for number := 1000; len(m.all) < 4; number++ {
		if ownerOf(fmt.Sprint(number)) == proxies[len(m.all)/2] {
			m.add(fmt.Sprint(number), proxies[len(m.all)%2])
		}
	}
	m.leaveMessages("the start")

	for i, pn := range pns {
		check(t, pn.Stop())
		pn.Binary = today
		check(t, pn.Run())
		m.leaveMessages(fmt.Sprint("the upgrade of PN ", i+1))
	}
	for i := range pns {
		awaitFiles(t, func() (*api.VoicemailStorage, error) {
			ring, err := pns[0].Ring(t.Context())
			if len(ring.PNs) != len(pns) {
				return nil, err
			}
			return ring.PNs[i].Storage, err
		})
	}
	oldToken, err := pns[0].Token(hangContext(t))
	check(t, err)
	replaced, err := pns[0].ChangeTrust(hangContext(t), api.RingTrustChange{Op: api.ReplaceCAOp})
	check(t, err)
	_, err = pns[1].ChangeTrust(hangContext(t), api.RingTrustChange{Op: api.InstallCAOp, Token: replaced.Token})
	check(t, err)
	_, err = pns[0].ChangeTrust(hangContext(t), api.RingTrustChange{Op: api.FinishCAOp})
	check(t, err)
	out, err := exec.CommandContext(hangContext(t), released, "pn", "join", oldToken, "--address", "127.0.0.13", "--dir", e2e.Dir(t)).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "does not belong to this ring") {
		t.Errorf("with the new CA, the release joins by its token with %v:\n%s", err, out)
	}
	m.leaveMessages("the new CA")
	for i, pn := range pns {
		localring.Kill(pn)
		check(t, pn.Run())
		m.leaveMessages(fmt.Sprint("the kill of PN ", i+1))
	}
}
