package phones

import (
	"bufio"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/controller/api"
)

// site is a PN in a subnet of its own, behind a 1:1 NAT.
type site struct {
	lan    netns.LAN
	ns     netns.Namespace
	public netip.Addr
	dir    string
	kill   func()
}

// run runs the PN until it is killed, and returns when it serves.
func (s *site) run(t *testing.T, args ...string) {
	t.Helper()
	cmd := s.ns.Command(slices.Concat([]string{e2e.Binary(t), "pn", "--json", "--dir", s.dir}, args)...)
	cmd.Stderr, cmd.SysProcAttr = t.Output(), &syscall.SysProcAttr{Setsid: true}
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	s.kill = sync.OnceFunc(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	t.Cleanup(s.kill)
	_, err = bufio.NewReader(out).ReadString('\n')
	must(t, err)
}

// pn runs a command at the PN, with the phones' password as its input, and decodes its JSON.
func (s *site) pn(t *testing.T, result any, command string) {
	t.Helper()
	cmd := exec.Command(e2e.Binary(t), append([]string{"pn", "--json", "--dir", s.dir}, strings.Fields(command)...)...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(e2e.Password+"\n"), t.Output()
	out, err := cmd.Output()
	must(t, err)
	must(t, json.Unmarshal(out, result))
}

func (s *site) sees(t *testing.T, up int) {
	t.Helper()
	eventually(t, func() error {
		var l api.Ring
		s.pn(t, &l, "list")
		if got := slices.DeleteFunc(l.PNs, func(m api.PN) bool { return !m.Up }); len(got) != up {
			return fmt.Errorf("%v sees %+v, want %d PNs", s.public, got, up)
		}
		return nil
	})
}

// writeCertificate returns the files of a self-signed certificate for the domain.
func writeCertificate(t *testing.T) (certificate, key string) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{DNSNames: []string{domain}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour), IsCA: true, BasicConstraintsValid: true}
	template.Subject.CommonName = domain
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	must(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(private)
	must(t, err)
	dir := t.TempDir()
	return writeFile(t, dir, "certificate.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))),
		writeFile(t, dir, "key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})))
}

// TestRealPhonesAtARing has five PNs in five subnets. Three have the phones, and the other
// two are lost at once, come back, are cut off for a while, and leave.
func TestRealPhonesAtARing(t *testing.T) {
	e2e.Progress("%s", t.Name())
	public := netns.NewLAN(t, [3]byte{10, 90, 0})
	o := &office{nats: [2]netns.NAT{netns.NewNAT(t, public, 201, [3]byte{192, 168, 1}, ""), netns.NewNAT(t, public, 202, [3]byte{192, 168, 1}, "fully-random")}}
	certificate, key := writeCertificate(t)
	var ring []*site
	for i := range 5 {
		nat := netns.NewNAT(t, public, 101+i, [3]byte{172, 16, byte(i)}, "")
		s := &site{lan: nat.Private, ns: nat.NewHost(t, 1), public: public.Addr(1 + i), dir: e2e.Dir(t)}
		nat.Map(t, 1, s.public)
		command := []string{"found", domain}
		if i > 0 {
			command[0] = "join"
			ring[i-1].pn(t, &command[1], "token")
		}
		s.run(t, append(command, "--address", s.lan.Addr(1).String(), "--public-address", s.public.String(), "--tls-certificate", certificate, "--tls-key", key)...)
		ring = append(ring, s)
	}
	// subscribe adds an extension whose owner is one of the PNs that will be lost.
	subscribe := func(transport string, server *site) account {
		for {
			o.users++
			var u api.RingUser
			if ring[o.users%5].pn(t, &u, fmt.Sprint("subscriber add --password-stdin ", 1000+o.users)); u.SIP.Addr() == ring[3].public || u.SIP.Addr() == ring[4].public {
				return account{fmt.Sprint(1000 + o.users), e2e.Password, server.public.String(), transport}
			}
		}
	}
	for i, transport := range transports {
		o.baresip = append(o.baresip, startBaresip(t, o.nats[i%2].NewHost(t, 20+i), subscribe(transport, ring[i])))
		server := ring[(i+1)%3]
		a := subscribe(transport, server)
		if transport == "tls" {
			a.server = domain
		}
		o.linphone = append(o.linphone, startLinphone(t, o.nats[(i+1)%2].NewHost(t, 30+i), a, fmt.Sprintln(server.public, domain), certificate))
	}
	for _, p := range o.phones() {
		p.await(t, registered, "")
	}
	step(t, "calls and transfers", o.callsAndTransfers)

	for i := range transports {
		call(t, o.baresip[i], o.linphone[i])
	}
	for _, s := range ring[3:] {
		s.lan.Unplug(t, 1)
		s.kill()
	}
	everybodyCalls := func(t *testing.T) {
		for i := range transports {
			call(t, o.linphone[(i+1)%3], o.baresip[i])
			hangUp(t, o.baresip[i], o.linphone[(i+1)%3])
		}
	}
	step(t, "calls go on without two PNs", func(t *testing.T) {
		for i := range transports {
			continueCall(t, o.baresip[i], o.linphone[i])
		}
		everybodyCalls(t)
	})
	for _, s := range ring[3:] {
		s.lan.Plug(t, 1)
		s.run(t, "run")
	}
	ring[0].sees(t, 5)
	step(t, "the PNs are back", everybodyCalls)
	for _, s := range ring[3:] {
		s.lan.Unplug(t, 1)
	}
	ring[3].sees(t, 1)
	step(t, "the ring is split", everybodyCalls)
	for _, s := range ring[3:] {
		s.lan.Plug(t, 1)
	}
	for _, s := range ring {
		s.sees(t, 5)
	}
	step(t, "the ring has merged", everybodyCalls)
	for _, s := range ring[3:] {
		s.pn(t, new(string), "leave")
	}
	ring[0].sees(t, 3)
	step(t, "the PNs have left", everybodyCalls)
}
