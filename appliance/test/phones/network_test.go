package phones

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"bellwether/appliance/test/e2e"
)

const (
	// isolated is set in the environment of the test process that has namespaces of its own.
	isolated = "BELLWETHER_PHONES_ISOLATED"
	netnsDir = "/run/netns"
)

// TestMain runs the tests in a child with a network and a mount namespace of its own.
func TestMain(m *testing.M) {
	code, err := 1, error(nil)
	if os.Getenv(isolated) == "" {
		code, err = runIsolated()
	} else if err = hideNamespaces(); err == nil {
		code = e2e.Main(m)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "isolate the tests:", err)
	}
	os.Exit(code)
}

func runIsolated() (int, error) {
	// The child may have to build the program, and cannot fetch modules.
	if out, err := exec.Command("go", "list", "-deps", "bellwether/appliance/cmd/bellwether").CombinedOutput(); err != nil {
		return 1, fmt.Errorf("go list: %w: %s", err, out)
	}
	runtime.LockOSThread() // Pdeathsig is tied to the thread
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), isolated+"=1")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	err := cmd.Run()
	if exit := new(exec.ExitError); errors.As(err, &exit) {
		return max(1, exit.ExitCode()), nil
	} else if err != nil {
		return 1, err
	}
	return 0, nil
}

// hideNamespaces keeps the names of ip-netns(8) in this mount namespace, so that
// even a killed run leaves none behind.
func hideNamespaces() error {
	if err := os.MkdirAll(netnsDir, 0o755); err != nil {
		return err
	}
	return unix.Mount("tmpfs", netnsDir, "tmpfs", 0, "")
}

// netns is the name of a network namespace.
type netns string

var lastNetns atomic.Int32

// newNetns makes a namespace that lasts as long as the test.
func newNetns(t *testing.T) netns {
	t.Helper()
	ns := netns(fmt.Sprint("ns", lastNetns.Add(1)))
	run(t, exec.Command("ip", "netns", "add", string(ns)))
	t.Cleanup(func() { run(t, exec.Command("ip", "netns", "del", string(ns))) })
	ns.run(t, "ip link set lo up")
	return ns
}

func run(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}

// prefix is the command that runs another one in the namespace.
func (ns netns) prefix() []string { return []string{"ip", "netns", "exec", string(ns)} }

func (ns netns) command(args ...string) *exec.Cmd {
	args = append(ns.prefix(), args...)
	return exec.Command(args[0], args[1:]...)
}

// run runs a command, whose words are separated by spaces.
func (ns netns) run(t *testing.T, format string, args ...any) {
	t.Helper()
	run(t, ns.command(strings.Fields(fmt.Sprintf(format, args...))...))
}

// dial opens a TCP connection from within the namespace.
func (ns netns) dial(addr string) (conn net.Conn, err error) {
	f, err := os.Open(netnsDir + "/" + string(ns))
	if err != nil {
		return nil, err
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked: the thread ends with the goroutine
		if err = unix.Setns(int(f.Fd()), unix.CLONE_NEWNET); err == nil {
			conn, err = net.Dial("tcp", addr)
		}
	}()
	<-done
	return conn, errors.Join(err, f.Close())
}

// lan is a bridge with a /24.
type lan struct {
	ns     netns // that holds the bridge
	prefix [3]byte
}

func newLAN(t *testing.T, ns netns, prefix [3]byte) lan {
	t.Helper()
	ns.run(t, "ip link add br0 up type bridge forward_delay 0")
	return lan{ns, prefix}
}

func (l lan) addr(host int) netip.Addr {
	return netip.AddrFrom4([4]byte{l.prefix[0], l.prefix[1], l.prefix[2], byte(host)})
}

// newHost makes a namespace whose eth0 is on the bridge.
func (l lan) newHost(t *testing.T, host int) netns {
	t.Helper()
	ns := newNetns(t)
	ns.run(t, "ip link add eth0 up type veth peer name %s netns %s", ns, l.ns)
	l.ns.run(t, "ip link set %s master br0 up", ns)
	ns.run(t, "ip addr add %v/24 dev eth0", l.addr(host))
	return ns
}

// nat is a router that masquerades a private network, and lets only replies in.
type nat struct {
	public  netip.Addr
	private lan
}

// newNAT puts a router on the public network. flags are those of nft's masquerade.
func newNAT(t *testing.T, public lan, host int, flags string) nat {
	t.Helper()
	router := public.newHost(t, host)
	n := nat{public.addr(host), newLAN(t, router, [3]byte{192, 168, 1})}
	router.run(t, "ip addr add %v/24 dev br0", n.private.addr(1))
	run(t, router.command("sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward"))
	run(t, router.command("nft", `table ip nat {
		chain out { type nat hook postrouting priority srcnat; oifname eth0 masquerade `+flags+`; }
		chain in { type filter hook input priority filter; iifname eth0 drop; }
	}`))
	return n
}

// forgetMappings drops all mappings, as a router does that restarts.
func (n nat) forgetMappings(t *testing.T) {
	t.Helper()
	n.private.ns.run(t, "ip link set eth0 down") // masquerade flushes them with the link
	n.private.ns.run(t, "ip link set eth0 up")
}

// newHost makes a namespace behind the NAT.
func (n nat) newHost(t *testing.T, host int) netns {
	t.Helper()
	ns := n.private.newHost(t, host)
	ns.run(t, "ip route add default via %v", n.private.addr(1))
	return ns
}
