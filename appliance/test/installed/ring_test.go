//go:build deb

package installed

import (
	"fmt"
	"strings"
	"testing"
)

const pnState = "systemctl show --property ActiveState,Result,UnitFileState,NRestarts bellwether-pn"

// seesPNs waits until a machine knows some PNs that are up.
func (m *machine) seesPNs(t *testing.T, up int) {
	t.Helper()
	eventually(t, fmt.Sprint(m.name, " sees ", up, " PNs"), func() error {
		_, err := m.try(fmt.Sprintf("test $(bellwether pn list | grep -cw up) = %d", up))
		return err
	})
}

// ring makes the three machines a ring, each by another way of asking, and takes it apart again.
func (l *life) ring(t *testing.T) {
	l.n1.do(t, "systemd-analyze verify --man=no bellwether-pn.service; systemctl start bellwether-pn; "+pnState, "ActiveState=inactive", "Result=success", "UnitFileState=enabled")
	tty := l.n1.terminal(t, `sh -c "bellwether; bellwether"`)
	tty.at("1. Cluster", "3 Enter")
	tty.at("2. SIP domain", domain+" Enter")
	tty.at("3. Address", "Enter")
	tty.at("4. Public address", "Enter")
	tty.at("5. Certificate", "Enter")
	t.Log("\n" + tty.at("6. Review", "Enter"))
	tty.at("PNs: 1 of 1 up", "")

	token := strings.TrimSpace(l.n1.do(t, "bellwether pn token"))
	answers := "bellwether setup --json --answers - <<END\ncluster: join-ring\ntoken: " + token + "\nEND\n"
	l.n2.do(t, "systemd-run --unit taken --socket-property ListenDatagram=0.0.0.0:5060 true")
	l.n2.refuses(t, answers, "5060")
	l.n2.do(t, `systemctl stop taken.socket; test -z "$(ls -A /var/lib/bellwether-pn)"; `+answers, `"192.0.2.2:7500"`)
	l.n2.refuses(t, answers, "is a PN already")
	l.n3.do(t, `printf '4\n`+token+`\n\n\n\n2\n\n' | bellwether setup --plain`, "4) join-ring", "serves the phones of "+domain)
	t.Log("\n" + tty.at("└ C 192.0.2.3:7500", ": 'pn promote 192.0.2.3:7500' Enter"))
	tty.at("becomes a super node", "Right Enter")
	tty.at("192.0.2.3:7500 is a super node", "q")
	tty.at("exit 0", "")

	const pid = "$(" + mainPID + "-pn)"
	l.n2.do(t, `test -z "$(find /var/lib/bellwether-pn ! -user bellwether-pn)"; stat --format %U /proc/`+pid+"; cat /proc/"+pid+"/status", "bellwether-pn\n", "CapEff:\t0000000000000000")
	l.n2.do(t, "! runuser -u nobody bellwether pn token")
	l.n3.do(t, "echo pw | bellwether pn subscriber add alice --password-stdin")
	shell(t, `printf 'SEQUENTIAL\nalice;%[1]s;5090;[authentication username=alice password=pw];bob\n' >%[2]s/fields
		sipp -sf ../../lab/bench/peer/files/register.xml -inf %[2]s/fields -i %[1]s -p 5090 -m 1 -timeout 60s -timeout_error -nostdin %[3]s`, host(phonesAt), t.TempDir(), host(machinesAt+2))

	l.n1.do(t, "systemctl kill --signal KILL bellwether-pn")
	l.n2.do(t, "before="+pid+"; dpkg --install /srv/this.deb; test "+pid+" != $before", "the PN was restarted")
	for _, m := range l.all {
		m.seesPNs(t, 3)
	}
	l.n1.do(t, "bellwether pn lookup alice; "+pnState, host(phonesAt).String()+":5090", "NRestarts=1")

	for _, m := range l.all[:2] {
		m.do(t, "bellwether pn leave")
		eventually(t, "the service ends", func() error { return has(m.do(t, pnState), "ActiveState=inactive", "Result=success") })
	}
	l.n3.do(t, "pid="+pid+"; dpkg --purge bellwether; test ! -e /proc/$pid; test ! -e /var/lib/bellwether-pn; dpkg --install /srv/this.deb")
}
