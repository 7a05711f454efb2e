// Package netns builds networks for end-to-end tests out of network namespaces:
// hosts, LANs and NATs. It needs root, ip, nft and nsenter.
//
// It changes nothing in the machine's own network, and gives no route to it. A
// namespace has no name and lives by a file descriptor of the test process, so even
// a killed run leaves none behind. Whatever goes wrong fails the test that asked.
package netns

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

const ofThread = "/proc/thread-self/ns/net"

// Namespace is a network namespace.
type Namespace struct{ file *os.File }

// New makes a namespace that lasts as long as the test.
func New(t testing.TB) (ns Namespace) {
	t.Helper()
	onThread(t, func() {
		must(t, unix.Unshare(unix.CLONE_NEWNET))
		var err error
		ns.file, err = os.Open(ofThread)
		must(t, err)
	})
	t.Cleanup(func() { must(t, ns.file.Close()) })
	ns.Run(t, "ip link set lo up")
	return ns
}

// onThread runs f on one thread, which it then returns to its namespace. The thread
// must live on, because its end would signal the children that have a Pdeathsig.
func onThread(t testing.TB, f func()) {
	t.Helper()
	runtime.LockOSThread()
	home, err := os.Open(ofThread)
	must(t, err)
	defer func() {
		must(t, unix.Setns(int(home.Fd()), unix.CLONE_NEWNET))
		runtime.UnlockOSThread()
		must(t, home.Close())
	}()
	f()
}

// Do calls f. The sockets that f opens and the programs that it starts are in the
// namespace; those of other goroutines, also ones that f starts, are not.
func (ns Namespace) Do(t testing.TB, f func()) {
	t.Helper()
	onThread(t, func() {
		must(t, unix.Setns(int(ns.file.Fd()), unix.CLONE_NEWNET))
		f()
	})
}

func (ns Namespace) path() string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), ns.file.Fd()) }

// Prefix is the command that runs another one in the namespace. The zero value is the test's own.
func (ns Namespace) Prefix() []string {
	if ns.file == nil {
		return nil
	}
	return []string{"nsenter", "--net=" + ns.path()}
}

// Command is exec.Command in the namespace.
func (ns Namespace) Command(args ...string) *exec.Cmd {
	args = append(ns.Prefix(), args...)
	return exec.Command(args[0], args[1:]...)
}

// Run runs a command, whose words are separated by spaces.
func (ns Namespace) Run(t testing.TB, format string, args ...any) {
	t.Helper()
	cmd := ns.Command(strings.Fields(fmt.Sprintf(format, args...))...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
