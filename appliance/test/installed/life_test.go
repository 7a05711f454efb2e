//go:build deb

package installed

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/ops/upgrade"
	"bellwether/ha/lease"
	"bellwether/packaging/eventually"
)

const (
	install = "apt-get install --yes --no-install-recommends "
	mainPID = "systemctl show --property MainPID --value bellwether"
)

// life is what the steps share.
type life struct {
	all         []*machine
	n1, n2, n3  *machine
	tokens      []string // for n2 and n3
	fingerprint string
}

// Each step builds on those before it.
func TestALifeOfThreeMachines(t *testing.T) {
	all := machines(t)
	l := &life{all: all, n1: all[0], n2: all[1], n3: all[2]}
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"full disk", l.fullDisk}, {"install", l.install}, {"units", l.units}, {"unconfigured", l.unconfigured}, {"web calls", l.webCalls}, {"ring", l.ring}, {"rolled back", l.takenBack}, {"wizard", l.wizard},
		{"bad answers", l.badAnswers}, {"join", l.join}, {"first call", l.firstCall}, {"tools", l.tools}, {"amr", l.amr},
		{"power cut", l.powerCut}, {"new package", l.newPackage}, {"refused upgrade", l.refusedUpgrade}, {"upgrade", l.upgrade}, {"downgrade", l.downgrade},
		{"backup and purge", l.purge}, {"esp", l.esp}, {"restore", l.restore}, {"stale lease", l.staleLease}, {"hung helper", l.hungHelper},
		{"scripted", l.scripted}, {"idle", l.idle}, {"address hook", l.addressHook},
		{"lost founder", l.lostFounder}, {"old log", l.oldLog}, {"address twice", l.addressTwice}, {"no helper", l.noHelper},
		{"grow", l.grow},
	} {
		passed := t.Run(step.name, step.run)
		if !passed || testing.Short() && step.name == "first call" {
			break
		}
	}
}

// well waits until every node sees all in sync.
func well(t *testing.T, all []*machine) {
	for _, m := range all {
		eventually.Holds(t, time.Minute, "all is well at "+m.name, func() error {
			s, err := m.admin.Status(t.Context())
			if err == nil && len(s.Workers) != 3*len(all) {
				err = fmt.Errorf("%d workers", len(s.Workers))
			}
			return errors.Join(err, upgrade.Unwell(s))
		})
	}
}

func (l *life) fullDisk(t *testing.T) {
	l.n1.do(t, "mkdir -p /usr/libexec; mount -t tmpfs -o size=64k none /usr/libexec; if "+install+"/srv/this.deb; then exit 1; fi; umount /usr/libexec; test ! -e /usr/bin/bellwether", "No space left")
}

func (l *life) install(t *testing.T) {
	for _, m := range l.all {
		m.installs(t, "/srv/this.deb", "run 'sudo bellwether'")
	}
	l.n1.do(t, "cd /usr/share/bellwether; ls openapi.yaml prometheus/alerts.yml prometheus/prometheus.yml grafana/provisioning.yml grafana/dashboards/bellwether.json")
	l.n1.do(t, "cd "+examples+"; ls office/office.yaml branches/branches.yaml webcalls/webcalls.yaml mobile/mobile.yaml; ! find . | grep -E '[.](go|gz)$'")
}

func (l *life) unconfigured(t *testing.T) {
	l.n1.do(t, "systemctl start bellwether; systemctl show bellwether", "ActiveState=inactive", "Result=success", "UnitFileState=enabled")
	keys, see := l.n1.console(t)
	see("This machine is not set up")
	fmt.Fprintln(keys)
	see("n1 login:")
}

// takenBack sets a lone node up by the numbered menu, and its operator is cut off.
func (l *life) takenBack(t *testing.T) {
	m := l.n3
	m.do(t, `printf '1\n\n1\nnone\nlone.test\n192.0.2.77\n\n3\n\n1\n' | bellwether setup --plain || true`, "2) join", "serves phones at 192.0.2.77", "not confirmed")
	m.do(t, "systemctl show bellwether-revert.timer", "OnActiveUSec=2min", "ActiveState=active")
	for _, then := range []string{"bellwether setup --confirm; bellwether status; bellwether setup --revert", "test ! -e /etc/bellwether/bellwether.yaml"} {
		_, _ = m.try("systemctl start bellwether-revert.service") // as the timer would
		eventually.Holds(t, time.Minute, "it is rolled back", func() error {
			_, err := m.try(`test "$(systemctl is-active bellwether bellwether-revert | uniq)" = inactive; ! ip address | grep 192.0.2.77`)
			return err
		})
		m.do(t, then)
	}
}

func (l *life) wizard(t *testing.T) {
	l.n1.do(t, "useradd ada")
	tty := l.n1.terminal(t, "bellwether")
	t.Log("\n" + tty.at("1. Cluster", "Enter"))
	tty.at("2. Name", "Enter")
	tty.at("3. Address", "Enter")
	tty.at("4. Other nodes", "'n2=192.0.2.2 n2=192.0.2.3' Enter")
	tty.at("n2 appears twice", "Escape")
	tty.at("3. Address", "Enter")
	tty.at("4. Other nodes", "'n2=192.0.2.2 n3=192.0.2.3' Enter")
	tty.at("5. SIP domain", domain+" Enter")
	tty.at("6. Service address", l.n1.service().String()+" Enter")
	tty.at("7. Administrator", "ada Enter")
	tty.at("8. Certificate", "Enter")
	tty.at("9. Media offload", "Enter")
	t.Log("\n" + tty.at("10. Review", "Enter"))
	tty.at("Press Enter within", "Enter")
	screen := tty.at("exit 0", "")
	l.tokens, l.fingerprint = regexp.MustCompile(`bwjoin1-\S+`).FindAllString(screen, -1), regexp.MustCompile(`(\w{4}-){4}\w{4}\s`).FindString(screen)
	if len(l.tokens) != 2 {
		t.Fatal(screen)
	}
	l.n1.do(t, "runuser -u ada bellwether version; ! systemctl is-active bellwether-revert.timer", "node n1 runs")
}

func joining(token, fingerprint string, service any) string {
	return fmt.Sprintf("bellwether setup --answers - <<END\ncluster: join\ntoken: %s\nfingerprint: %s\nservice_address: %v\nEND\n", token, fingerprint, service)
}

// token is a new one for a node.
func (l *life) token(t *testing.T, args string) string {
	var made struct{ Token string }
	must(t, json.Unmarshal([]byte(l.n1.do(t, "bellwether cluster token --json "+args)), &made))
	return made.Token
}

func (l *life) badAnswers(t *testing.T) {
	m, token, print := l.n2, l.tokens[0], l.fingerprint
	m.refuses(t, joining(token[:100], print, m.service()), "not a join token")
	m.refuses(t, joining(token, "0000-0000-0000-0000-0000", m.service()), "another fingerprint")
	m.refuses(t, joining(l.tokens[1], print, m.service()), "it is for node n3")
	m.refuses(t, joining(token, print, l.n1.service()), "an address of another node")
	m.refuses(t, joining(token, print, host(phonesAt)), "another machine answers")
	m.do(t, "systemd-run --unit other --socket-property ListenDatagram=0.0.0.0:5060 true")
	m.refuses(t, joining(token, print, m.service()), "5060 is in use")
	m.do(t, "systemctl stop other.socket; mount -t tmpfs -o size=64k none /var/lib/bellwether")
	m.refuses(t, joining(token, print, m.service()), "is full (0 of 0 MB free)")
	m.do(t, "umount /var/lib/bellwether")
	m.refuses(t, joining(l.token(t, "n2 --for 1ms"), print, m.service()), "token")
	m.refuses(t, joining(token, print, m.service()), "token") // that one has replaced it
	// The service cannot have root write where it may not itself.
	l.n1.do(t, `cd /var/lib/bellwether/ca; for f in *; do ln -s /srv/planted $f.new; done; bellwether cluster token n2; rm *.new; test ! -e /srv/planted`)
	l.tokens[0] = l.token(t, "n2")

	m.do(t, `printf 'node: {name: n2}\ncluster: {addr' >/etc/bellwether/bellwether.yaml`)
	m.refuses(t, joining(l.tokens[0], print, m.service()), "bellwether check")
	m.refuses(t, "bellwether node", "bellwether.yaml:")
	_, see := m.console(t)
	see("failed   config")
	m.do(t, "rm /etc/bellwether/bellwether.yaml")
}

func (l *life) join(t *testing.T) {
	for i, m := range l.all[1:] {
		m.do(t, joining(l.tokens[i][:80]+"\n "+l.tokens[i][80:], l.fingerprint, m.service()), "serves phones at")
	}
	well(t, l.all)
}

func (l *life) firstCall(t *testing.T) {
	l.n1.do(t, "for u in alice bob; do echo pw | bellwether subscriber add $u --password-stdin; done")
	firstCall(t, l.n1, l.n2)
}

func (l *life) tools(t *testing.T) {
	for _, command := range []string{"check", "support-bundle", "backup list", "backup create /tmp/b.tar"} {
		l.n1.do(t, "! runuser -u ada bellwether "+command, "sudo")
	}
	m := l.n2
	t.Log("\n" + m.do(t, "bellwether check", "ok       certificate", "ok       tls"))
	m.do(t, "cat /proc/$("+mainPID+")/status", "CapEff:\t0000000000000400")
	bundle := m.do(t, "bellwether support-bundle /srv/b.tgz >/dev/null; tar xzOf /srv/b.tgz", "node is up", "bellwether_group_synced", `"quorum": true`)
	if strings.Contains(bundle, "@ims.test") || strings.Contains(bundle, host(phonesAt).String()) {
		t.Errorf("the bundle names a user or a phone:\n%s", bundle)
	}
	_, see := m.console(t)
	see("192.0.2.13 at n3")
	m.configures(t, "bellwether")

	authority, err := os.ReadFile(m.path("/var/lib/bellwether/pki/ca.pem"))
	must(t, err)
	trust := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: domain}
	trust.RootCAs.AppendCertsFromPEM(authority)
	shown := func() *x509.Certificate {
		c, err := tls.Dial("tcp", m.service().String()+":5061", trust)
		must(t, err)
		defer c.Close()
		return c.ConnectionState().PeerCertificates[0]
	}
	before := shown()
	m.do(t, "bellwether cluster renew")
	eventually.Holds(t, time.Minute, "phones are shown the new certificate", func() error { return has(fmt.Sprint(shown().Equal(before)), "false") })
}

func (l *life) powerCut(t *testing.T) {
	withoutLoss(t, l.all, "cut", func() error { l.n1.cut(); return nil })
	l.n1.boot(t)
	well(t, l.all)
}

// newPackage installs the next version; at n3 dpkg is killed between unpacking and configuring.
func (l *life) newPackage(t *testing.T) {
	for _, m := range l.all {
		before := m.do(t, mainPID)
		if m == l.n3 {
			m.do(t, `sed -i '2i mkdir /run/killed 2>/dev/null && kill -9 $PPID' /var/lib/dpkg/info/bellwether.postrm
				if dpkg --install /srv/next.deb; then exit 1; fi; bellwether status; dpkg --audit; dpkg --configure -a`, "reinstalled")
		}
		m.installs(t, "/srv/next.deb", "run 'bellwether cluster upgrade'")
		m.do(t, mainPID, before)
	}
	// A process that ends meanwhile comes back in the version of its node.
	const front = `$(grep -l 'front-proces[s]' /proc/[0-9]*/cmdline | cut -d/ -f3)`
	l.n3.do(t, "kill -9 "+front)
	eventually.Holds(t, time.Minute, "the front is back", func() error {
		out, _ := l.n3.try("bellwether version")
		return has(out, "node n3 runs")
	})
	well(t, l.all)
	l.n1.do(t, "bellwether cluster upgrade --dry-run", "+next installed", "restart 3 nodes")
}

func (l *life) upgrade(t *testing.T) {
	withoutLoss(t, l.all, "upgrade", func() error {
		out, err := l.n1.try("bellwether cluster upgrade --yes")
		t.Log("\n" + out)
		return err
	})
	for _, m := range l.all {
		m.do(t, "bellwether version | grep 'runs .*+next'; bellwether backup list; bellwether backup verify /var/lib/bellwether/backups/*", "-upgrade.tar", "The backup is intact")
		m.do(t, "! ls -l /proc/$("+mainPID+"-addresses)/exe | grep deleted") // the address helper is upgraded too
		m.do(t, "! journalctl --unit bellwether | grep -E 'raw socket|nftables rules'")
	}
	l.n2.do(t, "bellwether cluster upgrade", "restart 0 nodes")
}

func (l *life) downgrade(t *testing.T) {
	l.n3.do(t, "systemctl stop bellwether; echo 99 >/var/lib/bellwether/schema; if dpkg --install /srv/this.deb; then exit 1; fi; bellwether version", "Going back", "+next (")
	l.n3.refuses(t, "bellwether node", "backup restore")
}

func (l *life) purge(t *testing.T) {
	l.n2.do(t, `printf '#!/bin/sh\ncp "$1" "$HOME/copy.tar"\n' >/usr/local/bin/copy-backup; chmod 755 /usr/local/bin/copy-backup`)
	l.n2.do(t, "echo 'backup: {hook: /usr/local/bin/copy-backup}' >>"+configFile+"; bellwether reload; bellwether backup create")
	eventually.Holds(t, time.Minute, "the hook copies the backup", func() error {
		_, err := l.n2.try("bellwether backup verify /var/lib/bellwether/copy.tar")
		return err
	})
	l.n1.do(t, "bellwether backup create /srv/kept.tar; ! grep alice /srv/kept.tar")
	shell(t, "cp %s %s", l.n2.path("/var/lib/bellwether/backup.key"), l.n1.path("/srv/key"))
	for _, m := range l.all {
		m.do(t, "systemctl enable bellwether-console@ttyS0; apt-get remove --yes bellwether; test -s /etc/bellwether/bellwether.yaml; test -d /var/lib/bellwether/raft; ! systemctl is-active bellwether bellwether-addresses")
		if left := m.do(t, "apt-get purge --yes bellwether >/dev/null 2>&1; find / /run -xdev -path /run/systemd -prune -o -iname '*bellwether*' -print"); left != "" {
			t.Errorf("a purge leaves\n%s", left)
		}
	}
}

func (l *life) restore(t *testing.T) {
	l.install(t)
	m := l.n1
	m.do(t, `cd /srv; head -c 5000 kept.tar >cut.tar; LC_ALL=C sed 's/"schema": ./"schema": 9/' kept.tar >later.tar`)
	m.refuses(t, "bellwether backup restore --yes --key /srv/key /srv/cut.tar", "damaged")
	m.refuses(t, "bellwether backup restore --yes --key /srv/key /srv/later.tar", "later version")
	m.refuses(t, "bellwether backup restore --yes --key /etc/hostname /srv/kept.tar", "--key")
	m.refuses(t, "bellwether backup restore --yes /srv/kept.tar", "--key")
	m.do(t, "bellwether backup restore --yes --key /srv/key /srv/kept.tar; systemctl start bellwether", "start it: systemctl start bellwether")
	eventually.Holds(t, time.Minute, "the node holds the addresses of the others", func() error { return has(m.do(t, "ip address"), "192.0.2.12", "192.0.2.13") })
	l.tokens = []string{l.token(t, "n2"), l.token(t, "n3")}
	l.join(t)
	firstCall(t, l.n3, l.n1)
}

// staleLease is a node that hangs after it has asked for an address, and one that asks for the machine's own.
func (l *life) staleLease(t *testing.T) {
	m := l.n2
	index, _, _ := strings.Cut(m.do(t, "ip -oneline link show host0"), ":")
	present := func(want bool) func() error {
		return func() error {
			return has(fmt.Sprint(strings.Contains(m.do(t, "ip address"), "192.0.2.99/")), fmt.Sprint(want))
		}
	}
	m.do(t, "systemctl stop bellwether-addresses") // it is started again while the node runs
	eventually.Holds(t, time.Minute, "the address comes", func() error {
		m.do(t, fmt.Sprintf("cd /run/bellwether-addresses; for a in 192.0.2.2 192.0.2.99; do echo %s %d 0 >n; mv n $a; done", index, lease.Now()+time.Second))
		return present(true)()
	})
	eventually.Holds(t, time.Minute, "it goes", present(false))
	m.do(t, "ip address; journalctl --sync; journalctl --unit bellwether-addresses", "192.0.2.2/24", "another program")
}

func (l *life) hungHelper(t *testing.T) {
	const pid = mainPID + "-addresses"
	hung := l.n1.do(t, "systemctl kill --signal STOP bellwether-addresses; "+pid)
	eventually.Holds(t, time.Minute, "another helper holds the address", func() error {
		_, err := l.n1.try(fmt.Sprintf("test $(%[1]s) != %[2]s; test $(%[1]s) != 0; ip address | grep %[3]s/", pid, strings.TrimSpace(hung), l.n1.service()))
		return err
	})
}

// scripted begins anew, without a terminal, and says how long it is until the first call.
func (l *life) scripted(t *testing.T) {
	for _, m := range l.all {
		m.do(t, "apt-get purge --yes bellwether")
	}
	began := time.Now()
	l.install(t)
	var made struct {
		Tokens      map[string]string
		Fingerprint string
	}
	must(t, json.Unmarshal([]byte(l.n1.do(t, "bellwether setup --json --answers - 2>/dev/null <<END\n"+
		"cluster: new\nname: n1\naddress: 192.0.2.1\nnodes: n2=192.0.2.2 n3=192.0.2.3\ndomain: ims.test\nservice_address: 192.0.2.11\nEND\n")), &made))
	l.tokens, l.fingerprint = []string{made.Tokens["n2"], made.Tokens["n3"]}, made.Fingerprint
	l.join(t)
	l.firstCall(t)
	t.Logf("from apt install to the end of the first call: %.1f s", time.Since(began).Seconds())
}

// idle says what each node costs then, with its helper.
func (l *life) idle(t *testing.T) {
	var all sync.WaitGroup
	for _, m := range l.all {
		all.Go(func() {
			out, err := m.try(`cd /sys/fs/cgroup/system.slice
				used() { awk '/^usage_usec/ {s += $2} END {print s}' bellwether*/cpu.stat; }
				before=$(used); sleep 10; us=$(($(used) - before))
				for p in $(cat bellwether*/cgroup.procs); do cat /proc/$p/smaps_rollup; done |
				awk -v us=$us '{s[$1] += $2} END {printf "%.1f %% of a core, RSS %d MB, PSS %d MB", us/1e5, s["Rss:"]/1024, s["Pss:"]/1024}'`)
			if t.Log(m.name, out); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
}
