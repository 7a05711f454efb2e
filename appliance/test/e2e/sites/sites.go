// Package sites builds a P2P-SIP ring for end-to-end tests: each PN is a process in a
// subnet of its own, behind a 1:1 NAT on a public LAN. It needs what netns needs.
//
// It plays no phones. At the end of the test the PNs are killed, and their logs are
// searched as those of a cluster. Whatever goes wrong fails the test that asked.
package sites

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localring"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// Site is a PN with its network.
type Site struct {
	*localring.PN
	Public  netip.Addr
	nat     netns.NAT
	machine netns.Namespace
}

// Ring is the sites of one domain. They take the hosts 1 to 49 and 101 to 149 of the LAN.
type Ring struct {
	Sites       []*Site // that have not left
	Certificate string  // PEM file with the self-signed certificate of the domain, for phones
	Binary      string  // of the PNs that join
	key         string
	t           testing.TB
	lan         netns.LAN
	domain      string
	added       int
}

// Start founds a ring and lets more PNs join, until it has size.
func Start(t testing.TB, public netns.LAN, domain string, size int) *Ring {
	t.Helper()
	e2e.Progress("%s", t.Name())
	r := &Ring{Binary: e2e.Binary(t), t: t, lan: public, domain: domain}
	r.Certificate, r.key = writeCertificate(t, domain)
	for range size {
		r.Join(t)
	}
	return r
}

// Join adds a site, which lasts as long as the test of Start.
func (r *Ring) Join(t testing.TB, flags ...string) *Site {
	t.Helper()
	s := r.newSite(t)
	s.Flags = append(slices.Concat(s.Flags, flags), "--public-address", s.Public.String())
	s.nat.Map(t, 1, s.Public)
	if len(r.Sites) == 0 {
		must(t, s.Found(r.domain))
	} else {
		must(t, s.Join(t.Context(), r.Sites[0].PN))
	}
	r.Sites = append(r.Sites, s)
	return s
}

// newSite makes the network of a PN, behind a router that masquerades.
func (r *Ring) newSite(t testing.TB) *Site {
	t.Helper()
	r.added++
	s := &Site{Public: r.lan.Addr(r.added), nat: netns.NewNAT(r.t, r.lan, 100+r.added, [3]byte{172, 16, byte(r.added)}, "")}
	s.machine = s.nat.NewHost(r.t, 1)
	s.PN = &localring.PN{Binary: r.Binary, Prefix: s.machine.Prefix(), Flags: []string{
		"--address", s.nat.Private.Addr(1).String(), "--tls-certificate", r.Certificate, "--tls-key", r.key,
	}}
	s.Dir = e2e.Dir(t)
	r.t.Cleanup(func() {
		Kill(s)
		text, _ := os.ReadFile(s.LogFile()) // a PN that could not be started has none
		if err := e2e.Search(s.LogFile(), string(text)); err != nil {
			r.t.Error(err)
		}
		if r.t.Failed() {
			r.t.Logf("end of the log of %v:\n%s", s, s.LogTail())
		}
	})
	return s
}

// Leave has a PN leave the ring, and waits for the end of its process. The first site holds the
// CA's key, and so first gives that to the next one.
func (r *Ring) Leave(t testing.TB, s *Site) {
	t.Helper()
	if s == r.Sites[0] {
		next := r.Sites[1]
		s.command(t, "ca", "add-holder", next.String())
		eventually.NoError(t, soak.HangTimeout, func() error {
			_, err := next.Token(t.Context())
			return err
		})
	}
	s.command(t, "leave", "--yes")
	must(t, s.Wait())
	r.Sites = r.Without(s)
}

// command runs a subcommand of bellwether pn.
func (s *Site) command(t testing.TB, args ...string) {
	t.Helper()
	if out, err := exec.Command(s.Binary, append([]string{"pn", "--dir", s.Dir}, args...)...).CombinedOutput(); err != nil {
		t.Fatalf("%v: pn %s: %v: %s", s, strings.Join(args, " "), err, out)
	}
}

// Without returns the other sites.
func (r *Ring) Without(some ...*Site) []*Site {
	return slices.DeleteFunc(slices.Clone(r.Sites), func(s *Site) bool { return slices.Contains(some, s) })
}

// Owner returns the site that owns a user.
func (r *Ring) Owner(t testing.TB, user string) *Site {
	t.Helper()
	u, err := r.Sites[0].LookupUser(t.Context(), user)
	must(t, err)
	i := slices.IndexFunc(r.Sites, func(s *Site) bool { return s.Public == u.SIP.Addr() })
	if i < 0 {
		t.Fatalf("the owner of %s is %v, which is no site", user, u.Owner)
	}
	return r.Sites[i]
}

// Subscribe adds a subscriber with e2e.Password, as soon as the ring can store it.
func (s *Site) Subscribe(t testing.TB, user string) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error {
		_, err := s.SetPassword(t.Context(), user, e2e.Password)
		return err
	})
}

// Partition drops all packets between some sites and the others. Phones reach both sides.
func (r *Ring) Partition(t testing.TB, side ...*Site) (heal func()) {
	t.Helper()
	var lifts []func()
	for _, sides := range [][2][]*Site{{side, r.Without(side...)}, {r.Without(side...), side}} {
		var others []string
		for _, s := range sides[1] {
			others = append(others, s.String())
		}
		for _, s := range sides[0] {
			lifts = append(lifts, s.nat.Block(t, "ip daddr { "+strings.Join(others, ", ")+" }"))
		}
	}
	return func() {
		for _, lift := range lifts {
			lift()
		}
	}
}

func (s *Site) String() string { return s.Public.String() }

// Unplug takes the carrier from the PN's machine, so that its peers get no RST.
func (s *Site) Unplug(t testing.TB) { t.Helper(); s.nat.Private.Unplug(t, 1) }

// Plug undoes Unplug.
func (s *Site) Plug(t testing.TB) { t.Helper(); s.nat.Private.Plug(t, 1) }

// Kill ends PNs at once, by SIGKILL.
func Kill(some ...*Site) {
	var pns []*localring.PN
	for _, s := range some {
		pns = append(pns, s.PN)
	}
	localring.Kill(pns...)
}

// AwaitRing waits until each of the sites lists just these as up.
func AwaitRing(t testing.TB, all ...*Site) {
	t.Helper()
	var want []netip.Addr
	for _, s := range all {
		want = append(want, s.Public)
	}
	slices.SortFunc(want, netip.Addr.Compare)
	for _, s := range all {
		eventually.NoError(t, soak.HangTimeout, func() error {
			l, err := s.Ring(t.Context())
			var got []netip.Addr
			for _, p := range l.PNs {
				if p.Up {
					got = append(got, p.SIP.Addr())
				}
			}
			if slices.SortFunc(got, netip.Addr.Compare); err == nil && !slices.Equal(got, want) {
				err = fmt.Errorf("%v lists %v as up, want %v", s, got, want)
			}
			return err
		})
	}
}

func writeCertificate(t testing.TB, domain string) (certificate, key string) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{DNSNames: []string{domain}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour), IsCA: true, BasicConstraintsValid: true}
	template.Subject.CommonName = domain
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	must(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(private)
	must(t, err)
	dir := t.TempDir()
	certificate, key = filepath.Join(dir, "certificate.pem"), filepath.Join(dir, "key.pem")
	must(t, os.WriteFile(certificate, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	must(t, os.WriteFile(key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), 0o600))
	return certificate, key
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
