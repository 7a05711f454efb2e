//go:build integration || soak

package chaos

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"bellwether/appliance/test/e2e"
)

// The bed: a bridge in a namespace of its own, and on it a namespace for each
// node and one for the phones, which is the one of this process.
const (
	nodes     = 3
	machines  = 9         // for a cluster that grows
	prefix    = "bwchaos" // and the process id of who made it
	inside    = "BELLWETHER_CHAOS_BED"
	phonesAt  = 100
	serviceAt = 10 // service addresses are 10.88.0.11 and so on
)

func address(host int) netip.Addr { return netip.AddrFrom4([4]byte{10, 88, 0, byte(host)}) }

// namespace is that of a node, or of "phones" or "bridge".
func namespace(name string) string { return os.Getenv(inside) + "-" + name }

func nodeName(i int) string { return fmt.Sprintf("n%d", i+1) }

// sh runs a command line of words.
func sh(line string) error {
	words := strings.Fields(line)
	out, err := exec.Command(words[0], words[1:]...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", line, err, bytes.TrimSpace(out))
	}
	return nil
}

// within runs a command line in a namespace.
func within(name, line string) error { return sh("ip netns exec " + namespace(name) + " " + line) }

// TestMain makes the bed and runs the tests within it: this program again, in
// the namespace of the phones, because every thread of a Go program that opens
// sockets must be in it.
func TestMain(m *testing.M) {
	if os.Getenv(inside) != "" {
		os.Exit(e2e.Main(m))
	}
	code, err := runInBed()
	if err != nil {
		fmt.Fprintln(os.Stderr, "make the test bed:", err)
		code = 1
	}
	os.Exit(code)
}

func runInBed() (code int, err error) {
	// The program is built in the bed, from where no module can be fetched.
	if err := sh("go list -deps bellwether/appliance/cmd/bellwether"); err != nil {
		return 1, err
	}
	sweep()
	name := prefix + strconv.Itoa(os.Getpid())
	os.Setenv(inside, name)
	defer func() { err = errors.Join(err, remove(name)) }()
	if err := makeBed(); err != nil {
		return 1, err
	}
	self, err := os.Executable()
	if err != nil {
		return 1, err
	}
	cmd := exec.Command("ip", append([]string{"netns", "exec", namespace("phones"), self}, os.Args[1:]...)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	err = cmd.Run()
	if exit := new(exec.ExitError); errors.As(err, &exit) {
		return max(1, exit.ExitCode()), nil
	}
	return 0, err
}

func makeBed() error {
	lines := []string{
		"ip netns add " + namespace("bridge"),
		"ip -n " + namespace("bridge") + " link add br0 type bridge forward_delay 0",
		"ip -n " + namespace("bridge") + " link set br0 up",
	}
	hosts := map[string]int{"phones": phonesAt}
	for i := range machines {
		hosts[nodeName(i)] = i + 1
	}
	for name, host := range hosts {
		ns := namespace(name)
		lines = append(lines,
			"ip netns add "+ns,
			"ip -n "+ns+" link set lo up",
			"ip -n "+ns+" link add eth0 type veth peer name "+name+" netns "+namespace("bridge"),
			"ip -n "+namespace("bridge")+" link set "+name+" master br0 up",
			fmt.Sprintf("ip -n %s addr add %v/24 dev eth0", ns, address(host)),
			"ip -n "+ns+" link set eth0 up")
	}
	for _, line := range lines {
		if err := sh(line); err != nil {
			return err
		}
	}
	return nil
}

// remove deletes the namespaces of a bed, and with them all that is in them.
func remove(bed string) error {
	all, err := filepath.Glob("/var/run/netns/" + bed + "-*")
	if err != nil {
		return err
	}
	var errs []error
	for _, f := range all {
		errs = append(errs, sh("ip netns del "+filepath.Base(f)))
	}
	return errors.Join(errs...)
}

var ofBed = regexp.MustCompile("^" + prefix + "([0-9]+)-")

// sweep removes what runs left behind that were killed.
func sweep() {
	all, _ := os.ReadDir("/var/run/netns")
	for _, e := range all {
		if m := ofBed.FindStringSubmatch(e.Name()); m != nil {
			if _, err := os.Stat("/proc/" + m[1]); err != nil {
				_ = sh("ip netns del " + e.Name()) // another run may do the same
			}
		}
	}
}
