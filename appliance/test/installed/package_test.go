//go:build deb

package installed

import (
	"regexp"
	"testing"
)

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
