//go:build integration || soak

package hostaddr

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/packaging/soak"
)

// inside names the role of this program within a network namespace.
const inside = "BELLWETHER_HOSTADDR"

func TestMain(m *testing.M) {
	if role := os.Getenv(inside); role != "" {
		if err := act(role); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// act does in a namespace what a role is: hold ADDRESS SECONDS [announce] keeps
// the address and answers datagrams at port 5060; outage ADDRESS sends there;
// find ADDRESS tells whether it is lasting.
func act(role string) error {
	words := strings.Fields(role)
	a := netip.MustParseAddr(words[1])
	if words[0] == "outage" {
		return ask(a)
	}
	if words[0] == "taken" {
		fmt.Println(Taken(a))
		return nil
	}
	p, err := Find(a, "")
	if err != nil {
		return err
	}
	if words[0] == "find" {
		fmt.Printf("present:%t,lasting:%t\n", p.Present, p.Lasting)
		return nil
	}
	if words[0] == "link" {
		Taken(a)
		name, up := Carrier(p.Interface)
		_, removed := Carrier(9999)
		fmt.Printf("%s,%t,%t,%v\n", name, up, removed, Neighbours(p.Interface))
		return nil
	}
	if p.Interface == 0 || p.Present {
		return fmt.Errorf("before: %+v", p)
	}
	if err := (Kernel{}).Keep(a, p.Interface, 2*time.Second); err != nil {
		return err
	}
	if now, err := Find(a, ""); err != nil || !now.Present || now.Lasting || now.Interface != p.Interface {
		return fmt.Errorf("after: %+v, %v", now, err)
	}
	c, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(a, 5060)))
	if err != nil {
		return err
	}
	if words[0] == "announce" {
		if err := (Kernel{}).Announce(a, p.Interface); err != nil {
			return err
		}
	}
	fmt.Println("here")
	go func() {
		buf := make([]byte, 100)
		for {
			_, from, err := c.ReadFromUDP(buf)
			if err != nil {
				return
			}
			_, _ = c.WriteToUDP([]byte(words[0]), from)
		}
	}()
	_, _ = os.Stdin.Read(make([]byte, 1)) // until told to end
	if words[0] == "leave" {
		return nil // the address goes by itself
	}
	if err := (Kernel{}).Drop(a, p.Interface); err != nil {
		return err
	}
	return (Kernel{}).Drop(a, p.Interface) // it is gone already
}

// ask sends a datagram every 10 ms and prints the longest time without an answer,
// until it is told to end. It prints "moved" when another server answers.
func ask(a netip.Addr) error {
	to := net.UDPAddrFromAddrPort(netip.AddrPortFrom(a, 5060))
	c, err := net.DialUDP("udp", nil, to)
	for late := time.After(10 * time.Second); errors.Is(err, unix.ENETUNREACH); c, err = net.DialUDP("udp", nil, to) {
		select { // the interface has only just come up
		case <-time.After(10 * time.Millisecond):
		case <-late:
			return err
		}
	}
	if err != nil {
		return err
	}
	go func() {
		for range time.Tick(10 * time.Millisecond) {
			_, _ = c.Write([]byte("ping"))
		}
	}()
	end := make(chan struct{})
	go func() { _, _ = os.Stdin.Read(make([]byte, 1)); close(end); c.Close() }()
	var longest time.Duration
	last := time.Now()
	buf := make([]byte, 100)
	var server string
	for first := true; ; {
		n, err := c.Read(buf)
		select {
		case <-end:
			fmt.Println(max(longest, time.Since(last)).Milliseconds())
			return nil
		default:
		}
		if err != nil {
			continue // refused
		}
		longest = max(longest, time.Since(last))
		if first {
			fmt.Println("here")
			first, longest = false, 0
		} else if string(buf[:n]) != server {
			fmt.Println("moved")
		}
		server = string(buf[:n])
		last = time.Now()
	}
}

// actor is this program in a namespace.
type actor struct {
	t     *testing.T
	cmd   *exec.Cmd
	lines chan string
	end   func()
}

func run(t *testing.T, ns, role string) *actor {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("ip", "netns", "exec", ns, self)
	cmd.Env = append(os.Environ(), inside+"="+role)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	a := &actor{t: t, cmd: cmd, lines: make(chan string, 16), end: func() { in.Close() }}
	go func() {
		defer close(a.lines)
		buf := make([]byte, 4096)
		for {
			n, err := out.Read(buf)
			for _, l := range strings.Fields(string(buf[:n])) {
				a.lines <- l
			}
			if err != nil {
				return
			}
		}
	}()
	t.Cleanup(func() {
		in.Close()
		_ = cmd.Process.Signal(unix.SIGCONT) // it may stand still
		defer time.AfterFunc(5*time.Second, func() { _ = cmd.Process.Kill() }).Stop()
		_ = cmd.Wait()
	})
	return a
}

func (a *actor) says(want string) string {
	a.t.Helper()
	select {
	case l := <-a.lines:
		if want != "" && l != want {
			rest := ""
			for more := range a.lines {
				rest += " " + more
			}
			a.t.Fatalf("it says %s%s, want %s", l, rest, want)
		}
		return l
	case <-time.After(20 * time.Second):
		a.t.Fatal("it says nothing")
	}
	panic("unreachable")
}

func sh(t *testing.T, line string) {
	t.Helper()
	if out, err := exec.Command("sh", "-ec", line).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
}

// lan is three hosts at one bridge: two servers and a client.
func lan(t *testing.T) (a, b, client string) {
	t.Helper()
	name := fmt.Sprintf("bwha%d", os.Getpid())
	a, b, client = name+"-a", name+"-b", name+"-c"
	bridge := name + "-br"
	all := []string{bridge, a, b, client}
	t.Cleanup(func() {
		for _, ns := range all {
			_ = exec.Command("ip", "netns", "del", ns).Run()
		}
	})
	sh(t, "ip netns add "+bridge+"; ip -n "+bridge+" link add br0 type bridge forward_delay 0; ip -n "+bridge+" link set br0 up")
	for i, ns := range all[1:] {
		sh(t, fmt.Sprintf("ip netns add %[1]s; ip -n %[1]s link set lo up; ip -n %[1]s link add eth0 type veth peer name e%[2]d netns %[3]s;"+
			"ip -n %[3]s link set e%[2]d master br0 up; ip -n %[1]s addr add 10.77.0.%[2]d/24 dev eth0;"+
			"ip -n %[1]s addr add fd77::%[2]d/64 dev eth0 nodad; ip -n %[1]s link set eth0 up", ns, i+1, bridge))
	}
	return a, b, client
}

// TestAnAddressMoves measures how long a client is without its server when the
// address moves to another machine while the first one hangs and still has it.
func TestAnAddressMoves(t *testing.T) {
	n1, n2, client := lan(t)
	for _, tt := range []struct {
		name, addr, how string
		moves           bool
	}{
		{"IPv4, announced", "10.77.0.50", "announce", true},
		{"IPv6, announced", "fd77::50", "announce", true},
		{"IPv4, not announced", "10.77.0.51", "silent", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			first := run(t, n1, "leave "+tt.addr)
			first.says("here")
			asker := run(t, client, "outage "+tt.addr)
			asker.says("here")
			if err := first.cmd.Process.Signal(unix.SIGSTOP); err != nil {
				t.Fatal(err)
			}
			stopped := time.Now()
			second := run(t, n2, tt.how+" "+tt.addr)
			second.says("here")
			<-time.After(600 * time.Millisecond) // shorter than the lifetime, and than neighbours are believed
			whole := time.Since(stopped)
			if tt.moves {
				asker.says("moved")
			}
			asker.end()
			outage := asker.says("")
			t.Logf("the client was without a server for %s ms", outage)
			var ms int
			_, err := fmt.Sscan(outage, &ms)
			if short := ms < int(whole.Milliseconds())-300; err != nil || short != tt.moves && (short || soak.Enabled) {
				t.Errorf("outage of %s ms in %v without the first one", outage, whole)
			}
			_ = first.cmd.Process.Signal(unix.SIGCONT)
			second.end()
			if err := second.cmd.Wait(); err != nil {
				t.Errorf("the second one: %v", err)
			}
		})
	}
}

func TestAnAddressThatNobodyRenewsGoes(t *testing.T) {
	n1, _, _ := lan(t)
	holder := run(t, n1, "leave 10.77.0.60")
	holder.says("here")
	holder.end() // without taking it away
	deadline := time.After(20 * time.Second)
	for tick := time.Tick(50 * time.Millisecond); ; {
		out, err := exec.Command("ip", "-n", n1, "addr", "show", "dev", "eth0").CombinedOutput()
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(out), "10.77.0.60") {
			return
		}
		select {
		case <-tick:
		case <-deadline:
			t.Fatalf("it is still there:\n%s", out)
		}
	}
}

// TestAnAddressOfSomebodyElseIsLasting: also one that DHCP or a router gave for a
// while. What Keep adds is not.
func TestAnAddressOfSomebodyElseIsLasting(t *testing.T) {
	n1, _, _ := lan(t)
	for _, tt := range []struct{ name, addr, how, want string }{
		{"set up by hand", "10.77.0.70/24", "", "present:true,lasting:true"},
		{"set up by hand, for nobody's source", "10.77.0.71/24", "preferred_lft 0", "present:true,lasting:true"},
		{"from DHCP", "10.77.0.72/24", "valid_lft 3600 preferred_lft 1800", "present:true,lasting:true"},
		{"from a router", "fd77::72/64", "valid_lft 3600 preferred_lft 1800 nodad", "present:true,lasting:true"},
		{"as Keep adds it", "10.77.0.73/32", "valid_lft 3600 preferred_lft 0", "present:true,lasting:false"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			sh(t, "ip -n "+n1+" addr add "+tt.addr+" dev eth0 "+tt.how)
			run(t, n1, "find "+netip.MustParsePrefix(tt.addr).Addr().String()).says(tt.want)
		})
	}
}

func TestAnAddressIsFreeAsSoonAsItsHolderHasDroppedIt(t *testing.T) {
	holder, asker, _ := lan(t)
	sh(t, "ip -n "+holder+" addr add 10.77.0.80/32 dev eth0")
	run(t, asker, "taken 10.77.0.80").says("true")
	sh(t, "ip -n "+holder+" addr del 10.77.0.80/32 dev eth0")
	run(t, asker, "taken 10.77.0.80").says("false")
}

func TestFind(t *testing.T) {
	p, err := Find(netip.MustParseAddr("127.0.0.1"), "")
	if err != nil || !p.Present || !p.Lasting {
		t.Errorf("127.0.0.1 is %+v, %v", p, err)
	}
	if p, err := Find(netip.MustParseAddr("240.1.2.3"), ""); err != nil || p != (Place{}) {
		t.Errorf("a foreign address is %+v, %v", p, err)
	}
	if p, err := Find(netip.MustParseAddr("240.1.2.3"), "lo"); err != nil || p.Interface == 0 || p.Present {
		t.Errorf("on a named interface it is %+v, %v", p, err)
	}
	if _, err := Find(netip.MustParseAddr("240.1.2.3"), "none0"); err == nil {
		t.Error("an interface that is not there is found")
	}
	if err := (Kernel{}).Keep(netip.MustParseAddr("240.1.2.3"), 1<<30, time.Second); !errors.Is(err, unix.ENODEV) {
		t.Errorf("an interface that is not there takes an address: %v", err)
	}
}

func TestAPulledCableShowsAtOnce(t *testing.T) {
	n1, _, _ := lan(t)
	run(t, n1, "link 10.77.0.2").says("eth0,true,false,[10.77.0.2]")
	sh(t, "ip -n "+strings.TrimSuffix(n1, "a")+"br link set e1 down; ip -n "+n1+" neigh flush all")
	run(t, n1, "link 10.77.0.2").says("eth0,false,false,[]")
}
