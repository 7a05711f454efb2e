//go:build deb

package installed

import (
	"regexp"
	"testing"
)

// grow begins anew with one node, whose service address is its own. It adds one node by the
// wizard and one by a script.
func (l *life) grow(t *testing.T) {
	for _, m := range l.all {
		m.do(t, "apt-get purge --yes bellwether; systemctl reset-failed")
	}
	l.install(t)
	l.n1.do(t, "bellwether setup --answers - <<END\ncluster: new\nname: n1\naddress: 192.0.2.1\nnodes: none\ndomain: ims.test\nEND\n", "serves phones at 192.0.2.1;")
	out := l.n1.do(t, "bellwether cluster token n2", "n2 will not vote", "set sip.address to a free address")
	token, fingerprint := regexp.MustCompile(`bwjoin1-\S+`).FindString(out), regexp.MustCompile(`(\w{4}-){4}\w{4}`).FindString(out)

	tty := l.n2.terminal(t, "bellwether")
	tty.at("1. Cluster", "Down Enter")
	tty.at("2. Token", token+" Enter")
	tty.at("3. Fingerprint", fingerprint+" Enter")
	tty.at("4. Address", "Enter")
	tty.at("5. Service address", l.n2.service().String()+" Enter")
	tty.at("6. Administrator", "Enter")
	tty.at("7. Certificate", "Enter")
	tty.at("8. Media offload", "Enter")
	tty.at("joins a running cluster", "Enter")
	tty.at("Press Enter within", "Enter")
	tty.at("exit 0", "")
	l.n3.do(t, joining(l.token(t, "n3"), fingerprint, l.n3.service()), "serves phones at")
	l.n3.do(t, "stat -c %U:%a /var/lib/bellwether/members.json", "bellwether:600")
	well(t, l.all)

	l.n1.do(t, `sed -i 's/"192.0.2.1"/"192.0.2.11"/' /etc/bellwether/bellwether.yaml; systemctl restart bellwether`)
	well(t, l.all)
	l.firstCall(t)
}
