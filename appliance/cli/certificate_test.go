package cli

import (
	"path/filepath"
	"testing"

	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
)

// RFC 5922 §7.1: the built-in certificate names the SIP domain, whatever the cluster is called.
func TestTheBuiltInCertificateNamesTheSIPDomain(t *testing.T) {
	dir := t.TempDir()
	n1, n2 := configFile(t, dir, "n1", dir), configFile(t, dir, "n2", dir)
	bundle := filepath.Join(dir, "n2.tar")
	for _, step := range []struct {
		node string
		args []string
	}{
		{"n1", []string{"cluster", "init", "-c", n1, "--name", "production"}},
		{"n1", []string{"cluster", "renew", "-c", n1}},
		{"n1", []string{"cluster", "issue", "n2", "-c", n1, "-o", bundle}},
		{"n2", []string{"cluster", "join", bundle, "-c", n2}},
	} {
		if r := run(t, Hooks{}, "", step.args...); r.code != OK {
			t.Fatalf("%v = %+v", step.args, r)
		}
		cert, err := pki.LoadNode(identity.Dir(filepath.Join(dir, step.node)))
		if err != nil {
			t.Fatal(err)
		}
		if err := cert.Leaf.VerifyHostname("example.test"); err != nil {
			t.Errorf("after %v: %v", step.args, err)
		}
	}
}
