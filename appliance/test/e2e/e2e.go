// Package e2e is what the end-to-end tests share: the program under test,
// clusters of real nodes that end with their test, and the search of the nodes'
// logs for data races, panics and secrets.
//
// It knows nothing of SIP and injects no faults. A package that uses it calls
// Main from its TestMain. Whatever goes wrong fails the test that asked.
package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"bellwether/media/mediaserver/ivr/prompt"
	"bellwether/packaging/soak"
)

// binaryVariable is the environment variable by which make names the program
// that it has built for all packages.
const binaryVariable = "E2E_BINARY"

var (
	tmp   string // holds all files of the run; set by Main
	began = time.Now()
)

// Main runs the tests, stops the shared clusters, removes all files and returns
// the exit code.
func Main(m *testing.M) int {
	_ = os.Setenv(prompt.SoundsVariable, "") // nodes speak alike on every machine
	var err error
	if tmp, err = os.MkdirTemp("", "bw-e2e-"); err == nil {
		// Without this, a process with the race detector sleeps for a second at its exit.
		err = os.Setenv("GORACE", "atexit_sleep_ms=0")
	}
	code := 0
	if err == nil {
		code = m.Run()
		err = errors.Join(stopShared(), os.RemoveAll(tmp))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "FAIL:", err)
		return 1
	}
	return code
}

// Runner makes Main fit a wrapper such as goleak.VerifyTestMain.
type Runner struct{ M *testing.M }

// Run calls Main.
func (r Runner) Run() int { return Main(r.M) }

// Dir returns a new directory that lasts until Main returns. Unlike that of
// t.TempDir, its path is short enough for Unix sockets.
func Dir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp(tmp, "d-")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// Progress prints a line at once, also without go test -v, with the time since
// the start of the package's tests.
func Progress(format string, args ...any) {
	fmt.Printf("%4.0fs %s\n", time.Since(began).Seconds(), fmt.Sprintf(format, args...))
}

var binary = sync.OnceValues(func() (string, error) {
	if path := os.Getenv(binaryVariable); path != "" {
		return filepath.Abs(path)
	}
	if soak.Enabled {
		return Build("-race")
	}
	return Build()
})

// Binary returns the path of the program under test: the one named by
// $E2E_BINARY, or else one that is built at the first call, with the race
// detector only under the tag soak.
func Binary(t testing.TB) string {
	t.Helper()
	path, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// Build builds the program with flags of go build and returns its path.
func Build(flags ...string) (string, error) {
	dir, err := os.MkdirTemp(tmp, "bin-")
	if err != nil {
		return "", err
	}
	Progress("building the program under test %v", flags)
	path := filepath.Join(dir, "bellwether")
	args := slices.Concat([]string{"-n", "19", "go", "build", "-o", path}, flags, []string{"bellwether/appliance/cmd/bellwether"})
	cmd := exec.Command("nice", args...) // the clusters of another package may be running
	if !slices.Contains(flags, "-race") {
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0") // as make build, whose cache it shares
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the program under test: %w\n%s", err, out)
	}
	return path, nil
}
