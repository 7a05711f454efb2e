package joining

import (
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/machine"
	"bellwether/controller/mesh"
)

const year = 365 * 24 * time.Hour

// datedCA saves a CA of ten years, as releases up to 0.2.0 made it.
func datedCA(t *testing.T, dir string, created time.Time) *pki.CA {
	ca, err := pki.CreateCA("c1", "Lab")
	must(t, err)
	key, _, err := ca.Export()
	must(t, err)
	pair, err := tls.X509KeyPair(ca.CertPEM(), key)
	must(t, err)
	pair.Leaf.NotBefore, pair.Leaf.NotAfter = created, created.Add(10*year)
	der, err := x509.CreateCertificate(rand.Reader, pair.Leaf, pair.Leaf, pair.Leaf.PublicKey, pair.PrivateKey.(*ecdsa.PrivateKey))
	must(t, err)
	must(t, ca.Save(dir))
	must(t, os.WriteFile(filepath.Join(dir, pki.CAFile), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	ca, err = pki.LoadCA(dir)
	must(t, err)
	return ca
}

func TestTheDatesOfTheCALockNobodyOut(t *testing.T) {
	for name, age := range map[string]time.Duration{"it has ended": 11 * year, "a clock that was 40 days ahead made it": -40 * 24 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			data := t.TempDir()
			f := &founder{ca: datedCA(t, identity.CADir(data), time.Now().Add(-age))}
			n1, n2 := f.node(t, data, "n1"), f.node(t, t.TempDir(), "n2")
			n1.HandleOpen(Protocol)
			r := &Renewer{Dir: identity.Dir(data), CADir: identity.CADir(data), Node: "n1"}
			if c, err := r.Renew(t.Context()); err != nil || c.Due(time.Now()) {
				t.Fatalf("the renewed certificate is %+v, %v", c, err)
			}
			c, err := n2.Dial(t.Context(), n1.Addr().String(), "n1", Protocol)
			must(t, err)
			must(t, c.Close())
			c, err = mesh.Stranger(t.Context(), machine.Machine{}, n1.Addr().String(), "c1", f.ca.Fingerprint(), Protocol)
			must(t, err)
			must(t, c.Close())
		})
	}
}

func TestAJoiningMachineRefusesAnExpiredVoter(t *testing.T) {
	data := t.TempDir()
	datedCA(t, identity.CADir(data), time.Now())
	must(t, os.WriteFile(filepath.Join(identity.CADir(data), pki.LifetimeFile), []byte("1ns"), 0o600))
	ca, err := pki.LoadCA(identity.CADir(data))
	must(t, err)
	n1 := (&founder{ca: ca}).node(t, data, "n1")
	n1.HandleOpen(Protocol)
	if _, err := mesh.Stranger(t.Context(), machine.Machine{}, n1.Addr().String(), "c1", ca.Fingerprint(), Protocol); !errors.Is(err, mesh.ErrRefused) {
		t.Errorf("got %v, want a refusal", err)
	}
}

// renewAlone runs the Renewer of a lone node n1 for its first moment.
func renewAlone(t *testing.T, data string) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	(&Renewer{
		Dir: identity.Dir(data), CADir: identity.CADir(data), Node: "n1", Log: slog.New(slog.DiscardHandler),
		Witnesses: func() Witnesses { return Witnesses{None: true} },
	}).Run(ctx)
}

func TestAVoterStartsWhateverItsClockSays(t *testing.T) {
	const days40 = 40 * 24 * time.Hour
	for name, c := range map[string]struct {
		issued, started time.Duration // after the start of virtual time; the CA is made after a year
		renews          bool
	}{
		"it was off for a month":              {2 * year, 2*year + year/12, false},
		"it was off for a year":               {2 * year, 3 * year, true},
		"it was off until after the CA's end": {2 * year, 12 * year, true},
		"its clock is 40 days ahead":          {2 * year, 2*year + days40, false},
		"its clock is 40 days behind":         {2 * year, 2*year - days40, true},
		"its clock has lost the date":         {2 * year, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			data := t.TempDir()
			dir := identity.Dir(data)
			synctest.Test(t, func(t *testing.T) {
				ca := datedCA(t, identity.CADir(data), time.Now().Add(year))
				time.Sleep(c.issued)
				b, err := pki.IssueBundle(ca, "n1", nil)
				must(t, err)
				must(t, b.WriteDir(dir))
			})
			synctest.Test(t, func(t *testing.T) { // begins with the same time again
				time.Sleep(c.started)
				before, _ := pki.ReadNode(dir)
				renewAlone(t, data)
				_, err := identity.Load(data, "n1")
				if after, _ := pki.ReadNode(dir); err != nil || (after != before) != c.renews {
					t.Errorf("%v; the certificate is %+v, and was %+v", err, after, before)
				}
			})
		})
	}
}
