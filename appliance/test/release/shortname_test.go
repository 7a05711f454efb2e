//go:build integration || soak

package release

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// setPassword runs "subscriber add" or "subscriber password" for a name.
func (n *node) setPassword(t *testing.T, verb, name, password string) {
	t.Helper()
	cmd := exec.CommandContext(hangContext(t), n.binary, "subscriber", verb, name, "--password-stdin", "-c", n.ConfigFile())
	cmd.Stdin = strings.NewReader(password)
	_, err := output(cmd)
	check(t, err)
}

// wantShortName checks what "subscriber show" says of an account's short name, and
// that a phone with that user name fares accordingly.
func (n *node) wantShortName(t *testing.T, a account, enabled bool) {
	t.Helper()
	shown := string(n.mustRun(t, "subscriber show "+a.User))
	if strings.Contains(shown, "Only a new password enables") == enabled {
		t.Errorf("the short name is enabled: %v, but subscriber show prints\n%s", enabled, shown)
	}
	if got := n.registerDigest(t, a); got != "200" {
		t.Errorf("register as %s: got %s, want 200", a.User, got)
	}
	a.User, _, _ = strings.Cut(a.User, "@")
	if got := n.registerDigest(t, a); (got == "200") != enabled {
		t.Errorf("the short name is enabled: %v, but registering as %s gives %s", enabled, a.User, got)
	}
}

func TestANewPasswordEnablesTheShortNameOfAStoredSubscriber(t *testing.T) {
	eachStored(t, (*release).first, func(t *testing.T, r *release) {
		n := r.unpack(t)
		r.start(t, n)
		a := r.contents.Phones[slices.IndexFunc(r.contents.Phones, func(a account) bool { return a.Password != "" })]
		n.wantShortName(t, a, false)
		a.Password += " renewed"
		n.setPassword(t, "password", a.User, a.Password)
		n.wantShortName(t, a, true)
	})
}
