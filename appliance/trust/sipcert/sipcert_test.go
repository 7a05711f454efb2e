package sipcert

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/state"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// issued is a certificate for localhost, of an authority of its own, in files.
type issued struct {
	ca, certificate, key string
	pair                 tls.Certificate
	trust                *x509.CertPool
}

func issue(t *testing.T) (c issued) {
	ca := must(pki.CreateCA("c", "localhost"))
	certificate, key, err := pki.IssueNode(ca, "n", nil)
	must(0, err)
	c = issued{file(t, ca.CertPEM()), file(t, certificate), file(t, key), must(tls.X509KeyPair(certificate, key)), x509.NewCertPool()}
	c.trust.AppendCertsFromPEM(ca.CertPEM())
	return c
}

func file(t *testing.T, content []byte) string {
	name := filepath.Join(t.TempDir(), "f")
	return must(name, os.WriteFile(name, content, 0o600))
}

// shakes reports whether a handshake from an address succeeds on both sides.
func shakes(k *Keeper, from string, trusts issued, shows ...tls.Certificate) bool {
	l := must(tls.Listen("tcp", "127.0.0.1:0", k.Config()))
	defer l.Close()
	server := make(chan error)
	go func() {
		c := must(l.Accept())
		defer c.Close()
		server <- c.(*tls.Conn).Handshake()
	}()
	c, err := tls.DialWithDialer(&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}, "tcp", l.Addr().String(),
		&tls.Config{RootCAs: trusts.trust, ServerName: "localhost", Certificates: shows})
	if err == nil {
		defer c.Close()
	}
	return <-server == nil && err == nil
}

func TestFilesAreTakenUpWhenBothAreThere(t *testing.T) {
	old, next := issue(t), issue(t)
	k := New(&config.Config{TLS: config.TLS{Certificate: old.certificate, Key: old.key}}, nil)
	must(0, os.Rename(next.certificate, old.certificate))
	k.look()
	if _, err := k.Status(); err == nil || !shakes(k, "127.0.0.1", old) {
		t.Errorf("with half of a new one the old one is not shown, or nothing is wrong: %v", err)
	}
	must(0, os.Rename(next.key, old.key))
	synctest.Test(t, func(*testing.T) { k.look() }) // in the year 2000
	if _, err := k.Status(); err == nil || !shakes(k, "127.0.0.1", old) {
		t.Errorf("one that is not good yet is shown, or nothing is wrong: %v", err)
	}
	k.look()
	c, err := k.Status()
	if err != nil || !shakes(k, "127.0.0.1", next) {
		t.Errorf("the new one is not shown: %v", err)
	}
	if Ending(c, c.NotAfter.AddDate(0, 0, -31)) || !Ending(c, c.NotAfter.AddDate(0, 0, -29)) {
		t.Error("one of a year does not count as ending from 30 days before")
	}
}

func TestTrunksShowACertificateAndPhonesNone(t *testing.T) {
	own, trunk, forged := issue(t), issue(t), issue(t)
	cfg := &config.Config{TLS: config.TLS{Certificate: own.certificate, Key: own.key, TrunkCA: trunk.ca, Trunks: []netip.Prefix{netip.MustParsePrefix("127.0.0.2/32")}}}
	k := New(cfg, nil)
	cfg.TLS.TrunkCA += ".absent"
	got := fmt.Sprint(shakes(k, "127.0.0.1", own), shakes(k, "127.0.0.2", own, trunk.pair), shakes(k, "127.0.0.2", own), shakes(k, "127.0.0.2", own, forged.pair), shakes(New(cfg, nil), "127.0.0.2", own, trunk.pair))
	if got != "true true false false false" {
		t.Errorf("a phone, a trunk, one without a certificate, with a forged one, and without authorities: %s", got)
	}
}

// cluster is a state without Raft.
type cluster struct{ atomic.Pointer[state.State] }

func (c *cluster) State() *state.State { return c.Load() }

func (c *cluster) Propose(_ context.Context, cmd state.Command) (state.Result, error) {
	st, results := c.Load().Apply(c.Load().Index()+1, []state.Command{cmd})
	c.Store(st)
	return results[0], results[0].Check()
}
