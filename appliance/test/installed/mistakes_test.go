//go:build deb

package installed

import (
	"testing"
	"time"

	"bellwether/packaging/eventually"
)

const configFile = "/etc/bellwether/bellwether.yaml"

// refusedUpgrade stops no node that would not start again.
func (l *life) refusedUpgrade(t *testing.T) {
	for _, m := range l.all {
		before := m.do(t, "cp -p "+configFile+" /srv/whole; truncate --size 150 "+configFile+"; "+mainPID)
		defer m.do(t, "cp -p /srv/whole "+configFile+"; "+mainPID, before)
	}
	t.Log(l.n2.do(t, "! bellwether cluster upgrade --yes --within 1m", "the node keeps running unchanged", configFile))
}

// lostFounder comes back from its backup, and the cluster loses nothing that it has got since.
func (l *life) lostFounder(t *testing.T) {
	const restore = "bellwether backup restore --yes --key /srv/key /srv/last.tar"
	l.n1.do(t, "bellwether backup create /srv/last.tar; cp /var/lib/bellwether/backup.key /srv/key; bellwether ban add 198.51.100.7; apt-get purge --yes bellwether; "+install+"/srv/this.deb")
	l.n2.do(t, "bellwether cluster renew; bellwether cluster token n1; stat -c %U:%a /var/lib/bellwether/ca/ca.key", "bwjoin1-", "bellwether:600")
	l.n1.refuses(t, restore, "--node-only")
	l.n1.refuses(t, "unshare --net "+restore, "which this machine lacks")
	l.n1.do(t, restore+" --node-only; systemctl start bellwether")
	well(t, l.all)
	l.n1.do(t, "bellwether ban list; bellwether cluster token n2", "198.51.100.7", "bwjoin1-")
}

// staysDown starts a node that the cluster refuses.
func (m *machine) staysDown(t *testing.T, why string) {
	_, _ = m.try("systemctl restart bellwether") // it may be up for a moment
	eventually.Holds(t, time.Minute, m.name+" ends", func() error {
		return has(m.do(t, "systemctl show --property ActiveState,ExecMainStatus bellwether; journalctl --lines 40 --unit bellwether"), "ActiveState=failed", "ExecMainStatus=78", why)
	})
}

// oldLog is a restore after which the others are started as they were.
func (l *life) oldLog(t *testing.T) {
	for _, m := range l.all {
		m.do(t, "systemctl stop bellwether")
	}
	l.n1.do(t, "bellwether backup restore --yes /srv/last.tar; systemctl start bellwether")
	eventually.Holds(t, time.Minute, "it leads", func() error { return has(l.n1.do(t, "ip address"), "192.0.2.11") })
	for _, m := range l.all[1:] {
		m.staysDown(t, "run 'bellwether recover' here")
	}
	for _, m := range l.all[1:] {
		m.do(t, "bellwether recover --yes")
	}
	well(t, l.all)
	l.n3.do(t, "! bellwether ban list | grep 198.51.100.7")
	firstCall(t, l.n3, l.n1)
}

func (l *life) addressTwice(t *testing.T) {
	l.n3.do(t, "sed -i s/192.0.2.13/192.0.2.12/ "+configFile)
	l.n3.staysDown(t, "192.0.2.12 is the service address of node n2")
}

// noHelper costs a node its address, which the other node then serves.
func (l *life) noHelper(t *testing.T) {
	l.n1.do(t, "mv /usr/libexec/bellwether/addresses /srv; systemctl kill --signal KILL bellwether-addresses")
	eventually.Holds(t, time.Minute, "an alarm tells", func() error { return has(l.n2.do(t, "bellwether alarm list"), "address_failed") })
	eventually.Holds(t, time.Minute, "the address has moved", func() error { return has(l.n2.do(t, "ip address"), "192.0.2.11") })
	l.n1.do(t, "mv /srv/addresses /usr/libexec/bellwether")
	eventually.Holds(t, time.Minute, "the address is back", func() error {
		_, _ = l.n2.try("bellwether node giveback n1 --force --yes") // refused until the groups have followed the address
		return has(l.n1.do(t, "ip address"), "192.0.2.11")
	})
}
