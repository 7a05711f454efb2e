//go:build integration || soak

package espdev

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"bellwether/appliance/test/e2e/netns"
	"bellwether/controller/front/esp"
)

func output(t *testing.T, ns netns.Namespace, script string) string {
	t.Helper()
	out, err := ns.Command("sh", "-ec", script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

func wantText(t *testing.T, got any, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("%q is not in: %v", want, got)
	}
}

// unprivileged calls f without capabilities. The goroutine must be locked to its thread.
func unprivileged(t *testing.T, f func()) {
	header := &unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var all [2]unix.CapUserData
	must(t, unix.Capget(header, &all[0]))
	none := all
	none[0].Effective, none[1].Effective = 0, 0
	must(t, unix.Capset(header, &none[0]))
	defer func() { must(t, unix.Capset(header, &all[0])) }()
	f()
}

// throughHelper is Open with the calling thread as the helper.
func throughHelper(t *testing.T) (d esp.Device, failure error) {
	name := fmt.Sprintf("@%x", random(8)) // abstract, so of this namespace
	l, err := net.ListenUnix("unixpacket", &net.UnixAddr{Name: name})
	must(t, err)
	node, err := net.DialUnix("unixpacket", nil, &net.UnixAddr{Name: name})
	must(t, err)
	c, err := l.AcceptUnix()
	must(t, err)
	f, err := c.File()
	must(t, err)
	_ = Serve(f) // the node gets the error too
	must(t, errors.Join(f.Close(), c.Close(), l.Close()))
	defer func() { must(t, node.Close()) }()
	return receive(node)
}

func TestTheHelpersDescriptorsWorkWithoutPrivileges(t *testing.T) {
	bothFamilies(t, func(t *testing.T, b bed) {
		b.node.Close()
		b.node.start(t, func() (esp.Device, error) { return throughHelper(t) })
		b.node.listen(t)
		b.agree(t, first)
		b.node.ns.Do(t, func() {
			unprivileged(t, func() {
				must(t, b.node.Listen([]netip.Addr{b.node.addr}))
				b.node.tell(t, b.phone, first, 100)
			})
		})
		b.phone.connect(t, b.node, first)
	})
}

func TestAFailureNamesItsRemedy(t *testing.T) {
	_, err := fetch(filepath.Join(t.TempDir(), "s"))
	wantText(t, err, "systemctl enable --now bellwether-esp.socket")
	netns.New(t).Do(t, func() { unprivileged(t, func() { _, err = throughHelper(t) }) })
	wantText(t, err, "needs /dev/net/tun")
}

func TestAMachineWithoutIPv6ServesIPv4(t *testing.T) {
	h := &host{ns: netns.New(t), addr: netip.MustParseAddr("192.0.2.11")}
	sysctl(t, h.ns, "ipv6/conf/default/disable_ipv6", "1")
	h.start(t, func() (esp.Device, error) { return throughHelper(t) })
	h.ns.Do(t, func() { wantText(t, h.Listen([]netip.Addr{netip.MustParseAddr("2001:db8::11")}), "disable_ipv6") })
}

func TestRulesDoNotPileUpAndAreRemoved(t *testing.T) {
	const state = "ip -4 rule; ip -6 rule; ip route show table all; ip -brief link"
	ns := netns.New(t)
	ns.Run(t, "ip rule add priority 50 oif lo table 7")
	before := output(t, ns, state)
	for range 3 {
		ns.Do(t, func() {
			d, err := Open()
			must(t, err)
			wantText(t, Interfaces(), "[bwesp0]")
			d.Close()
		})
	}
	if left := output(t, ns, state); strings.Count(left, "bwesp") != 4 {
		t.Errorf("want two rules for each family, got\n%s", left)
	}
	ns.Do(t, func() { must(t, RemoveRules()) })
	if after := output(t, ns, state); after != before {
		t.Errorf("the network was\n%sand is\n%s", before, after)
	}
}
