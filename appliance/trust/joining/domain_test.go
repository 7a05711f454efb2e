package joining

import (
	"testing"

	"bellwether/appliance/trust/pki"
)

func TestRenewalAddsTheSIPDomain(t *testing.T) {
	r := renewer(t, found(t))
	verify := func() error {
		cert, err := pki.LoadNode(r.Dir)
		if err != nil {
			t.Fatal(err)
		}
		return cert.Leaf.VerifyHostname("example.test")
	}
	if verify() == nil {
		t.Fatal("the first certificate already names the domain")
	}
	if _, err := r.Renew(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := verify(); err != nil {
		t.Error(err)
	}
}
