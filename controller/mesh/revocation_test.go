package mesh_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"testing"
	"time"

	"bellwether/controller/mesh"
	"bellwether/controller/mesh/meshtest"
	"bellwether/packaging/soak"
)

func TestIssuedAtUndoesTheBackdating(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for _, validity := range []time.Duration{10 * time.Second, time.Hour, 10 * time.Hour, 365 * 24 * time.Hour} {
		if got := mesh.IssuedAt(&x509.Certificate{NotBefore: now.Add(-mesh.Backdate(validity)), NotAfter: now.Add(validity)}); !got.Equal(now) {
			t.Errorf("validity %v: got %v, want %v", validity, got, now)
		}
	}
}

func TestARevokedCertificateIsRefusedAndItsSuccessorIsNot(t *testing.T) {
	const protocol = "test/1"
	ca := meshtest.NewCA(t, "c1")
	first, successor := ca.Listen(t, "a", "127.0.0.1:0"), ca.Listen(t, "b", "127.0.0.1:0")
	cfg, cert := ca.Config(t, "b", "127.0.0.1:0"), ca.Issue(t, mesh.NodeURI("c1", "b"), time.Now().Add(-30*time.Minute))
	cfg.Certificate = func() (*tls.Certificate, error) { return cert, nil }
	removed, err := mesh.Listen(cfg)
	second, secondErr := first.ListenAt("127.0.0.1:0")
	if err := errors.Join(err, secondErr); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = removed.Close(), second.Close() })
	removed.Handle(protocol)
	for _, port := range []*mesh.Mesh{first, second} {
		port.Handle(protocol)
		first.SetMembers(nil, nil)
		conn, err := removed.Dial(t.Context(), port.Addr().String(), "a", protocol)
		if err != nil {
			t.Fatal(err)
		}
		first.SetMembers(nil, map[string]int64{"b": time.Now().Add(-10 * time.Minute).Unix()})
		_ = conn.SetDeadline(time.Now().Add(soak.HangTimeout))
		if _, err := conn.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the connection stays open: %v", err)
		}
		if _, err := removed.Dial(t.Context(), port.Addr().String(), "a", protocol); !errors.Is(err, mesh.ErrRevoked) {
			t.Errorf("from the removed node: %v", err)
		}
		if _, err := port.Dial(t.Context(), removed.Addr().String(), "b", protocol); !errors.Is(err, mesh.ErrRefused) || errors.Is(err, mesh.ErrRevoked) {
			t.Errorf("to the removed node: %v", err)
		}
		if _, err := successor.Dial(t.Context(), port.Addr().String(), "a", protocol); err != nil {
			t.Errorf("from its successor: %v", err)
		}
	}
}
