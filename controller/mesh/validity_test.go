package mesh_test

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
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

// listenWith opens a mesh whose certificate of an hour began some time ago.
func listenWith(t *testing.T, ca *meshtest.CA, node, protocol string, age time.Duration) *mesh.Mesh {
	t.Helper()
	cfg, cert := ca.Config(t, node, "127.0.0.1:0"), ca.Issue(t, mesh.NodeURI("c1", node), time.Now().Add(-age))
	cfg.Certificate = func() (*tls.Certificate, error) { return cert, nil }
	cfg.CA = ca.Anchor()
	m, err := mesh.Listen(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	m.Handle(protocol)
	return m
}

func TestOnlyANodeWhoseOwnCertificateHasEndedDoubtsItsClock(t *testing.T) {
	const protocol = "test/1"
	ca := meshtest.NewCA(t, "c1")
	for _, tt := range []struct {
		name     string
		a, b     time.Duration // the ages of their certificates
		revoked  bool
		atA, atB string // the rejections; "": they connect, unless b is revoked
	}{
		{"both have ended, as by a clock that is ahead", 5 * time.Hour, 5*time.Hour + 30*time.Minute, false, "", ""},
		{"both have ended, and one is revoked", 5 * time.Hour, 5 * time.Hour, true, "", ""},
		{"only one has ended", time.Minute, 61 * time.Minute, false, "the certificate has expired, or a clock is wrong", "node a answers, but refuses the certificate of node b"},
		{"one ended before the other was issued", 5 * time.Hour, 7 * time.Hour, false, "node b answers, but its certificate is valid from", "refuses the certificate"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			a, b := listenWith(t, ca, "a", protocol, tt.a), listenWith(t, ca, "b", protocol, tt.b)
			if tt.revoked {
				a.SetMembers(nil, map[string]int64{"b": time.Now().Unix()})
			}
			_, to := a.Dial(t.Context(), b.Addr().String(), "b", protocol)
			_, from := b.Dial(t.Context(), a.Addr().String(), "a", protocol)
			if connects := tt.atA == "" && !tt.revoked; (to == nil) != connects || (from == nil) != connects {
				t.Errorf("from a: %v; from b: %v", to, from)
			}
			for got, want := range map[string]string{a.Rejection("b"): tt.atA, b.Rejection("a"): tt.atB} {
				if !strings.Contains(got, want) || want == "" && got != "" {
					t.Errorf("the rejection is %q, want %q", got, want)
				}
			}
		})
	}
}
