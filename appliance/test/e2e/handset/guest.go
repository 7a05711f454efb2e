package handset

import (
	"fmt"
	"net/netip"
	"net/rpc"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/appliance/test/e2e/handset/agent"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/process"
	"bellwether/packaging/soak"
)

// MTU is that of a guest's link. The other hosts of its LAN need the same.
const MTU = 1400

const (
	bootTimeout = 5 * soak.HangTimeout
	// Without no_timer_check, a kernel panics if the host is too busy to deliver its first ticks.
	kernelArgs = "console=ttyS0 quiet panic=-1 no_timer_check nowatchdog mitigations=off cryptomgr.notests random.trust_cpu=on"
)

var guests atomic.Uint32

// Guest is a virtual machine. Any number of handsets share it, each with an address of its own.
type Guest struct {
	Namespace netns.Namespace // of Tap
	Tap       string          // the device that carries all its packets
	Expected  []string        // counters of /proc/net/xfrm_stat that the test provokes

	t        testing.TB
	command  []string
	qemu     *process.Process
	agent    *rpc.Client
	handsets sync.Map // netip.Addr to *Handset
}

// Boot starts a guest on a LAN. The test fails if its kernel has refused an IPsec packet by the end.
func Boot(t testing.TB, lan netns.LAN) *Guest {
	t.Helper()
	number := byte(guests.Add(1))
	g := &Guest{t: t, Tap: fmt.Sprint("tap", number)}
	g.Namespace = lan.NewTap(t, g.Tap, MTU)
	kernel, initramfs := buildImage(t)
	g.command = []string{
		"qemu-system-x86_64", "-accel", "tcg", "-cpu", "qemu64,+rdrand", "-m", "256", "-nodefaults", "-no-user-config", "-no-reboot",
		"-display", "none", "-serial", "stdio", "-kernel", kernel, "-initrd", initramfs, "-append", kernelArgs,
		"-netdev", "tap,id=lan,script=no,downscript=no,vnet_hdr=off,ifname=" + g.Tap,
		"-device", fmt.Sprintf("virtio-net-pci,netdev=lan,romfile=,mac=02:00:00:00:01:%02x", number),
		"-chardev", "socket,id=agent,fd=3", "-device", "virtio-serial-pci,max_ports=2", "-device", "virtserialport,chardev=agent",
	}
	g.start()
	return g
}

// Reboot cuts the power and starts the guest again, without handsets.
func (g *Guest) Reboot() {
	g.t.Helper()
	g.Check(g.t)
	g.qemu.Kill()
	g.handsets.Clear()
	g.start()
}

func (g *Guest) start() {
	t := g.t
	t.Helper()
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	must(t, err)
	ours, theirs := os.NewFile(uintptr(pair[0]), "agent"), os.NewFile(uintptr(pair[1]), "host")
	t.Cleanup(func() { _ = ours.Close() })
	options := process.Options{Name: "qemu", Prefix: g.Namespace.Prefix(), Session: true}
	cmd := options.Command(g.command...)
	cmd.ExtraFiles = []*os.File{theirs}
	qemu := options.Start(t, cmd)
	must(t, theirs.Close())

	defer time.AfterFunc(bootTimeout, qemu.Kill).Stop()
	if _, err := ours.Read(make([]byte, 1)); err != nil {
		t.Fatalf("the guest did not boot: %v", err)
	}
	g.qemu, g.agent = qemu, rpc.NewClient(ours)
	go g.dispatch(g.agent)
	g.ip(t, "link set lo up\nlink set eth0 mtu %d up", MTU)
	t.Cleanup(func() {
		if g.qemu == qemu {
			g.Check(t)
		}
	})
}

func (g *Guest) dispatch(client *rpc.Client) {
	for {
		var p agent.Packet
		if client.Call("Agent.Receive", agent.None{}, &p) != nil {
			return
		}
		if h, ok := g.handsets.Load(p.Local.Addr()); ok {
			h.(*Handset).receive(p)
		}
	}
}

// Check fails the test if the kernel has refused a packet: clear text, a replay, a wrong SPI or ICV.
func (g *Guest) Check(t testing.TB) {
	t.Helper()
	var text []byte
	g.call(t, "Stats", agent.None{}, &text)
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); f[1] != "0" && !slices.Contains(g.Expected, f[0]) {
			t.Errorf("the handset's kernel counts %s %s", f[1], f[0])
		}
	}
}

// SetGateway adds the default route. A handset must be in the gateway's subnet.
func (g *Guest) SetGateway(gateway netip.Addr) { g.ip(g.t, "route add default via %v", gateway) }

func (g *Guest) ip(t testing.TB, format string, args ...any) {
	t.Helper()
	g.call(t, "IP", fmt.Sprintf(format, args...), nil)
}

func (g *Guest) call(t testing.TB, method string, arg, result any) {
	t.Helper()
	defer time.AfterFunc(soak.HangTimeout, g.qemu.Kill).Stop()
	if err := g.agent.Call("Agent."+method, arg, result); err != nil {
		t.Fatalf("%s in the guest: %v", method, err)
	}
}
