//go:build deb

package installed

import (
	"testing"
	"time"

	"bellwether/packaging/eventually"
)

// esp permits ESP to a lone node. It finds and leaves a machine without the package.
func (l *life) esp(t *testing.T) {
	const (
		permit    = "systemctl enable --now bellwether-esp.socket"
		listener  = "ss --no-header --listening --tcp --numeric --processes sport 6100 | grep %bwesp"
		frontPID  = listener + " | grep -oP 'pid=\\K[0-9]+'"
		alarmGone = `alarms=$(bellwether alarm list); ! echo "$alarms" | grep ipsec_unavailable`
	)
	m := l.n3
	until := func(what, script string) {
		t.Helper()
		eventually.Holds(t, time.Minute, what, func() error { _, err := m.try(script); return err })
	}
	m.do(t, install+"/srv/this.deb")
	m.do(t, "bellwether setup --answers - <<END\ncluster: new\nname: n3\naddress: 192.0.2.3\nnodes: none\ndomain: ims.test\noffload: yes\nEND\n")
	until("IPsec is on", "bellwether settings set ipsec.mode on")
	until("an alarm tells", "bellwether alarm list | grep ipsec_unavailable")
	m.do(t, "! bellwether check", permit)

	m.do(t, permit+"; stat --format '%U %a' /run/bellwether-esp.sock", "bellwether 600")
	until("the node has its interface", listener+"; "+alarmGone)
	m.do(t, "bellwether check || true", "IP protocol 50")
	m.do(t, frontPID+" >/tmp/front; grep CapEff /proc/$(cat /tmp/front)/status; kill -KILL $(cat /tmp/front)", "0000000000000400") // only CAP_NET_BIND_SERVICE
	until("the next front has one", frontPID+" | grep -vxf /tmp/front")

	m.offload(t)

	m.do(t, "apt-get purge --yes bellwether")
	m.do(t, "! { ip link; ip -4 rule; ip -6 rule; ls /run; find /etc/systemd; } | grep -e bwesp -e bellwether")
}
