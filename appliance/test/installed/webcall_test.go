//go:build deb

package installed

import (
	"crypto/tls"
	"fmt"
	"os"
	"testing"
	"time"

	"bellwether/packaging/eventually"
)

// webCalls sets a machine up for a PBX that has its port 5060 and whose name does not resolve,
// and moves the installation to another machine.
func (l *life) webCalls(t *testing.T) {
	const reinstall = "dpkg --purge bellwether; dpkg --install /srv/this.deb"
	l.n1.do(t, "systemd-run --unit pbx --socket-property ListenDatagram=0.0.0.0:5060 --socket-property ListenStream=0.0.0.0:80 true")
	must(t, os.WriteFile(l.n1.path("/srv/call.pem"), selfSigned(t), 0o600))
	l.n1.refuses(t, "echo '{pbx: pbx.invalid, user: web, password: x, agents: 1001, site: a.test, public_name: b.test, certificate: acme, acme_directory: \"https://ca.invalid/\"}' | bellwether setup --answers -", "port 80")
	tty := l.n1.terminal(t, `sh -c "bellwether; read x; bellwether"`)
	for _, step := range [][2]string{
		{"web calls for an existing PBX", "6"}, {"2. PBX", "pbx.invalid"}, {"3. Account", "web"},
	} {
		tty.at(step[0], step[1]+" Enter")
	}
	tty.at("4. Password", "secret")
	for _, step := range [][2]string{
		{"> ******", ""}, {"5. Agents", "1001"}, {"6. Presence", ""}, {"7. Site", "www.example.org"}, {"8. Public name", domain}, {"9. HTTPS", "2"},
		{"Certificate file", "/srv/call.pem"}, {"Key file", "/srv/call.pem"}, {". Port", ""}, {". Address", ""}, {". Public address", ""}, {". Administrator", ""},
	} {
		tty.at(step[0], step[1]+" Enter")
	}
	t.Log("\n" + tty.at(". Review", "Enter"))
	screen := tty.at("sudo bellwether webcall check", "Enter")
	t.Log("\n" + screen)
	must(t, has(screen, `<script src="https://`+domain+`/widget.js" data-group="default" async></script>`))
	tty.at("[calls 0]", "q")
	l.n1.servesWebCalls(t)

	l.n1.do(t, "bellwether backup create /srv/web.tar; cp /var/lib/bellwether/backup.key /srv/web.key; systemctl stop pbx.socket; "+reinstall)
	shell(t, "mv %s %s", l.n1.path("/srv/web.*"), l.n2.path("/srv"))
	t.Log(l.n2.do(t, "bellwether backup restore --yes --key /srv/web.key /srv/web.tar", "systemctl start bellwether"))
	l.n2.cut()
	l.n2.boot(t)
	l.n2.servesWebCalls(t)
	l.n2.do(t, reinstall)
}

func (m *machine) servesWebCalls(t *testing.T) {
	t.Helper()
	at := host(machinesAt + m.number)
	eventually.Holds(t, time.Minute, m.name+" serves HTTPS", func() error {
		conn, err := tls.Dial("tcp", fmt.Sprint(at, ":443"), &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			return err
		}
		return conn.Close()
	})
	m.do(t, "bellwether check; bellwether webcall group show default", "sip:1001@pbx.invalid")
	open := m.do(t, `ss -Hlntup | awk '/bellwether/ && $5 !~ /^127/ {print $5}' | sort -u`)
	if want := fmt.Sprintf("%s:443\n%[1]s:7060\n", at); open != want {
		t.Errorf("other machines reach\n%swant\n%s", open, want)
	}
}
