//go:build integration || soak

package release

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"bellwether/appliance/test/e2e"
)

// insideVariable is set in the process that runs in the network namespace.
const insideVariable = "RELEASE_TEST_INSIDE"

// fetchReleases, with the tag soak, puts the source of each release into a
// directory while the network can still be reached.
var fetchReleases = func(dir string) error { return nil }

func TestMain(m *testing.M) {
	if os.Getenv(insideVariable) != "" {
		if _, err := output(exec.Command("ip", "link", "set", "lo", "up")); err != nil {
			fmt.Fprintln(os.Stderr, "FAIL:", err)
			os.Exit(1)
		}
		os.Exit(e2e.Main(m))
	}
	if err := runInNamespace(); err != nil {
		fmt.Fprintln(os.Stderr, "FAIL:", err)
		os.Exit(1)
	}
}

// runInNamespace runs this test program again in a new network namespace.
func runInNamespace() (err error) {
	// No module can be downloaded from inside.
	if _, err := output(exec.Command("go", "list", "-deps", "bellwether/appliance/cmd/bellwether")); err != nil {
		return err
	}
	sources, err := os.MkdirTemp("", "bw-release-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(sources)) }()
	if err := fetchReleases(sources); err != nil {
		return err
	}
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	// These variables would point the commands at the developer's own node.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "BELLWETHER_") })
	cmd.Env = append(cmd.Env, insideVariable+"="+sources)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGTERM}
	if os.Geteuid() != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("make a network namespace, which needs root or user namespaces: %w", err)
	}
	return cmd.Wait()
}

// output runs cmd and returns its standard output. The error holds all output.
func output(cmd *exec.Cmd) ([]byte, error) {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return out, fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &stderr)
	}
	return out, nil
}
