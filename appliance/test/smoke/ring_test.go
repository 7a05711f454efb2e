package smoke

import (
	"net/netip"
	"os/exec"
	"strings"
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

	// The founder is stolen, and with it the CA's key.
	pn := func(at int, want string, args ...string) string {
		t.Helper()
		var errs strings.Builder
		cmd := exec.CommandContext(hangContext(t), e2e.Binary(t), append([]string{"pn", "--dir", ring[at].Dir}, args...)...)
		cmd.Stderr = &errs
		out, err := cmd.Output()
		if !strings.Contains(string(out)+errs.String(), want) {
			t.Fatalf("pn %s gives %v, want %q:\n%s%s", args[0], err, want, out, &errs)
		}
		return string(out)
	}
	pn(1, "do this at "+host(1).String(), "remove", host(1).String(), "--yes")
	token := pn(1, "'bellwether pn ca install'", "ca", "replace", "--yes", "--for", "1h")
	pn(2, "is installed", "ca", "install", token)
	pn(1, "the new CA is missing at "+host(1).String(), "ca", "finish")
	pn(1, "is removed", "remove", host(1).String(), "--yes")
	pn(1, "only the CA", "ca", "finish")
	pn(1, "holds the CA's key", "ca", "add-holder", host(3).String())
	pn(2, "revoked", "token", "--list")
	if shown := pn(2, "holder", "ca", "show"); strings.Contains(shown, host(1).String()+":27500  up") {
		t.Errorf("the removed PN is up:\n%s", shown)
	}
	eventually.NoError(t, soak.HangTimeout, func() error { return bob.Register(t.Context()) })
	call(t, alice, "bob")()
}
