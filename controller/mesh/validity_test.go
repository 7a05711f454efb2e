package mesh_test

import (
	"crypto/tls"
	"crypto/x509"
	"testing"
	"time"

	"bellwether/controller/mesh"
	"bellwether/controller/mesh/meshtest"
)

func TestACertificateFromTheFutureLocksNobodyOutAndEvadesNoRevocation(t *testing.T) {
	const protocol = "test/1"
	ca := meshtest.NewCA(t, "c1")
	cfg, cert := ca.Config(t, "b", "127.0.0.1:0"), ca.Issue(t, mesh.NodeURI("c1", "b"), time.Now().Add(30*time.Minute))
	cfg.Certificate = func() (*tls.Certificate, error) { return cert, nil }
	a := ca.Listen(t, "a", "127.0.0.1:0")
	b, err := mesh.Listen(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	a.Handle(protocol)
	b.Handle(protocol)
	leaf, err := x509.ParseCertificate(cert.Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	issued := mesh.IssuedAt(leaf).Unix()
	for name, c := range map[string]struct {
		revoked  map[string]int64
		connects bool
	}{
		"its issuer's clock was ahead":                        {nil, true},
		"its name was revoked since":                          {map[string]int64{"b": time.Now().Unix()}, false},
		"a clock that was ahead revoked the node it replaces": {map[string]int64{"b": issued - 1}, true},
	} {
		a.SetMembers(nil, c.revoked)
		_, to := a.Dial(t.Context(), b.Addr().String(), "b", protocol)
		_, from := b.Dial(t.Context(), a.Addr().String(), "a", protocol)
		if (to == nil) != c.connects || (from == nil) != c.connects {
			t.Errorf("%s: to it %v, from it %v", name, to, from)
		}
	}
}
