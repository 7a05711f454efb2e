//go:build soak

package release

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
)

var clockFlag = flag.String("clock", "", "check what has not expired at this `date`, such as 2027-06-01")

// shiftedBinaries holds the programs that shiftedBinary built, by their clock.
var shiftedBinaries = map[time.Time]string{}

// clock returns the time at which the stored data is checked, and a program whose clock
// shows it. If some of the data is not valid today, that is the day after the release.
func (r *release) clock(t *testing.T) (now time.Time, binary string) {
	t.Helper()
	if *clockFlag != "" {
		now = parseDate(t, *clockFlag)
		return now, shiftedBinary(t, now)
	}
	now = time.Now()
	if r.validAt(t, now) && len(loadRelease(t, r.name).dropExpired(t, now)) == 0 {
		return now, e2e.Binary(t)
	}
	now = r.recordedAt(t).AddDate(0, 0, 1)
	if dropped := loadRelease(t, r.name).dropExpired(t, now); len(dropped) > 0 || !r.validAt(t, now) {
		t.Fatalf("the data is not all valid on the day after the release; expired: %q", dropped)
	}
	return now, shiftedBinary(t, now)
}

// shiftedBinary links the program with a package time that moves the time of day
// from now to date. Linux has no namespace for that clock. No declaration or line
// of the package moves, so the linker takes the other packages as they are cached.
func shiftedBinary(t *testing.T, date time.Time) string {
	t.Helper()
	if path, ok := shiftedBinaries[date]; ok {
		return path
	}
	root, err := output(exec.Command("go", "env", "GOROOT"))
	check(t, err)
	original := filepath.Join(strings.TrimSpace(string(root)), "src", "time", "time.go")
	const reading = "func Now() Time {\n\tsec, nsec, mono := runtimeNow()"
	before, after, ok := strings.Cut(readFile(t, original), reading)
	if !ok {
		t.Fatalf("%s does not contain %q", original, reading)
	}
	dir := e2e.Dir(t)
	changed, overlay := filepath.Join(dir, "time.go"), filepath.Join(dir, "overlay.json")
	source := fmt.Sprintf("%s%s; sec += %d%s", before, reading, int64(time.Until(date).Seconds()), after)
	check(t, os.WriteFile(changed, []byte(source), 0o600))
	list, err := json.Marshal(map[string]any{"Replace": map[string]string{original: changed}})
	check(t, err)
	check(t, os.WriteFile(overlay, list, 0o600))
	importcfg := filepath.Join(dir, "importcfg") // the last line for a package counts
	packages := packageFiles(t, "-deps", "bellwether/appliance/cmd/bellwether") + packageFiles(t, "-overlay="+overlay, "time")
	check(t, os.WriteFile(importcfg, []byte(packages), 0o600))
	path, err := e2e.Build("-ldflags=-importcfg=" + importcfg)
	check(t, err)
	shiftedBinaries[date] = path
	return path
}

// packageFiles compiles packages, and lists them for the linker.
func packageFiles(t *testing.T, args ...string) string {
	t.Helper()
	const format = "{{if .Export}}packagefile {{.ImportPath}}={{.Export}}{{end}}"
	cmd := exec.Command("go", append([]string{"list", "-export", "-f", format}, args...)...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	list, err := output(cmd)
	check(t, err)
	return string(list)
}
