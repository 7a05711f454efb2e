//go:build deb

package installed

import (
	"regexp"
	"testing"
)

const examples = "/usr/share/doc/bellwether/examples"

var warning = regexp.MustCompile(`(?im)^[WE]: |warning|deprecated|failed`)

// installs installs a package, which has to say some things and to cause no warning.
func (m *machine) installs(t *testing.T, file string, says ...string) {
	t.Helper()
	if out := m.do(t, install+file, says...); warning.MatchString(out) {
		t.Errorf("the installation of %s warns:\n%s", file, out)
	}
}

// units has this release's systemd judge the units. Debian 13 allows them only under /usr.
func (l *life) units(t *testing.T) {
	if said := l.n1.do(t, "units=$(dpkg --listfiles bellwether | grep ^/usr/lib/systemd/system/); systemd-analyze verify --man=no $units"); said != "" {
		t.Errorf("systemd finds fault with the units:\n%s", said)
	}
	t.Log("\n" + l.n1.do(t, `echo Debian $(cat /etc/debian_version)
		for unit in bellwether bellwether-addresses bellwether-esp@ bellwether-offload@ bellwether-pn; do
			systemd-analyze security --offline=true --threshold=20 /usr/lib/systemd/system/$unit.service >/tmp/score || { cat /tmp/score; exit 1; }
			tail -n 1 /tmp/score
		done`))
}

// amr installs the optional package, whose program has to run with this release's libraries.
func (l *life) amr(t *testing.T) {
	shell(t, "cp %s %s", *amr, l.n2.path("/srv/amr.deb"))
	l.n2.installs(t, "/srv/amr.deb")
	l.n2.do(t, "LD_BIND_NOW=1 runuser -u bellwether /usr/libexec/bellwether/amr </dev/null; apt-get purge --yes bellwether-amr")
}

// configures compares a copy of the office's example, then applies a file and takes it back.
// The node or the PN runs as account.
func (m *machine) configures(t *testing.T, account string) {
	t.Helper()
	m.do(t, "cd $(mktemp -d); cp -r "+examples+"/office .; cd office; echo secret >provider.password; bellwether config diff office.yaml", "Front desk")
	m.do(t, "echo 'users: {77: {name: Tiny}}' | bellwether config apply - --yes >/dev/null; bellwether config export", "Tiny")
	m.do(t, "stat --format %U:%a /var/lib/"+account+"/config-rollback.json", account+":600")
	m.do(t, "bellwether config rollback --yes; bellwether config export >/tmp/after; grep alice /tmp/after; ! grep Tiny /tmp/after")
}
