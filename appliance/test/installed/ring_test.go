//go:build deb

package installed

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/packaging/eventually"
)

const pnState = "systemctl show --property ActiveState,Result,UnitFileState,NRestarts bellwether-pn"

// seesPNs waits until a machine knows some PNs that are up.
func (m *machine) seesPNs(t *testing.T, up int) {
	t.Helper()
	eventually.Holds(t, time.Minute, fmt.Sprint(m.name, " sees ", up, " PNs"), func() error {
		_, err := m.try(fmt.Sprintf("test $(bellwether pn list | grep -cw up) = %d", up))
		return err
	})
}

// selfSigned returns a certificate with its key, as PEM.
func selfSigned(t *testing.T) []byte {
	public, key, err := ed25519.GenerateKey(nil)
	must(t, err)
	template := &x509.Certificate{DNSNames: []string{domain}, NotAfter: time.Now().AddDate(1, 0, 0)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	must(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	return append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
}

// ring makes the three machines a ring, each by another way of asking, and takes it apart again.
func (l *life) ring(t *testing.T) {
	l.n1.do(t, "systemctl start bellwether-pn; "+pnState, "ActiveState=inactive", "Result=success", "UnitFileState=enabled")
	tty := l.n1.terminal(t, `sh -c "bellwether; bellwether"`)
	tty.at("1. Cluster", "3 Enter")
	tty.at("2. SIP domain", domain+" Enter")
	tty.at("3. Address", "Enter")
	tty.at("4. Public address", "Enter")
	tty.at("5. Certificate", "Enter")
	t.Log("\n" + tty.at("6. Review", "Enter"))
	tty.at("PNs: 1 of 1 up", "")

	token := strings.TrimSpace(l.n1.do(t, "bellwether pn token"))
	answers := "bellwether setup --json --answers - <<END\ncluster: join-ring\ntoken: " + token + "\ncertificate: import\ncertificate_file: /srv/sip.pem\nkey_file: /srv/sip.pem\nEND\n"
	must(t, os.WriteFile(l.n2.path("/srv/sip.pem"), selfSigned(t), 0o600))
	l.n2.do(t, "systemd-run --unit taken --socket-property ListenDatagram=0.0.0.0:5060 true")
	l.n2.refuses(t, answers, "5060")
	l.n2.do(t, `systemctl stop taken.socket; test -z "$(ls -A /var/lib/bellwether-pn)"; `+answers, `"192.0.2.2:7500"`)
	l.n2.refuses(t, answers, "is already a PN")
	l.n3.do(t, `printf '4\n`+token+`\n\n\n\n2\n\n' | bellwether setup --plain`, "4) join-ring", "serves the phones of "+domain)
	t.Log("\n" + tty.at("└ C "+l.n3.name, ": 'pn promote "+l.n3.name+"' Enter"))
	tty.at("becomes a super node", "Right Enter")
	tty.at(l.n3.name+" is a super node", "q")
	tty.at("exit 0", "")

	const pid = "$(" + mainPID + "-pn)"
	l.n2.do(t, `test -z "$(find /var/lib/bellwether-pn ! -user bellwether-pn)"; stat --format %U /proc/`+pid+"; cat /proc/"+pid+"/status", "bellwether-pn\n", "CapEff:\t0000000000000000")
	l.n2.do(t, "! runuser -u nobody bellwether pn token", "permission denied")
	l.n2.do(t, "bellwether pn srv", "_sips._tcp")
	l.n3.do(t, "for u in alice bob; do echo pw | bellwether subscriber add $u --password-stdin; done; bellwether voicemail set bob")
	shell(t, `printf 'SEQUENTIAL\nalice;%[1]s;5090;[authentication username=alice password=pw];bob\n' >%[2]s/fields
		sipp -sf ../../lab/bench/peer/files/register.xml -inf %[2]s/fields -i %[1]s -p 5090 -m 1 -timeout 60s -timeout_error -nostdin %[3]s`, host(phonesAt), t.TempDir(), host(machinesAt+2))
	alice, err := phone.New(phone.Config{AOR: "sip:alice@" + domain, Password: "pw", Domain: domain, Proxy: netip.AddrPortFrom(host(machinesAt+1), 5060), LocalIP: host(phonesAt)})
	must(t, err)
	defer alice.Close()
	must(t, alice.Register(t.Context()))
	if call, err := alice.Call(t.Context(), "sip:bob@"+domain, phone.CallOptions{}); err != nil || call.Status != 200 {
		t.Errorf("a call to bob's mailbox gives %+v, %v", call, err)
	}
	l.n3.configures(t, "bellwether-pn")
	_, see := l.n3.console(t)
	see("PN " + l.n3.name + " of the ring " + domain)

	l.n1.do(t, "systemctl kill --signal KILL bellwether-pn")
	l.n2.do(t, "before="+pid+"; dpkg --install /srv/this.deb; test "+pid+" != $before", "the PN was restarted")
	for _, m := range l.all {
		m.seesPNs(t, 3)
	}
	l.n1.do(t, "bellwether pn lookup alice; "+pnState, host(phonesAt).String()+":5090", "NRestarts=1")

	l.n1.do(t, "! bellwether pn leave --yes", "no other holder")
	l.n1.do(t, "bellwether pn ca add-holder 192.0.2.3", "holds the CA's key")
	for _, m := range l.all[:2] {
		m.do(t, "bellwether pn leave --yes")
		eventually.Holds(t, time.Minute, "the service ends", func() error { return has(m.do(t, pnState), "ActiveState=inactive", "Result=success") })
	}
	l.n3.do(t, "pid="+pid+"; dpkg --purge bellwether; test ! -e /proc/$pid; test ! -e /var/lib/bellwether-pn; dpkg --install /srv/this.deb")
}
