//go:build integration || soak

package chaos

import (
	"context"
	"debug/elf"
	bin "encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
)

var settable struct {
	sync.Once
	binary string
	err    error
}

// settableClockBinary returns the program with a settable clock, built at the first call.
func settableClockBinary(t testing.TB) string {
	t.Helper()
	settable.Do(func() {
		var flag string
		if flag, settable.err = settableClock(e2e.Dir(t)); settable.err == nil {
			settable.binary, settable.err = e2e.Build(flag)
		}
	})
	if settable.err != nil {
		t.Fatalf("make the clock of the program settable: %v", settable.err)
	}
	return settable.binary
}

// settableClock returns the flag that links a program whose time of day is ahead by the seconds
// in time.utcLoc.cacheEnd, which nothing else uses. No namespace has a time of day of its own.
// No declaration or line of package time moves, so the other packages are taken as they are cached.
func settableClock(dir string) (flag string, err error) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return "", err
	}
	original := filepath.Join(strings.TrimSpace(string(root)), "src", "time", "time.go")
	text, err := os.ReadFile(original)
	if err != nil {
		return "", err
	}
	const reading = "func Now() Time {\n\tsec, nsec, mono := runtimeNow()"
	before, after, ok := strings.Cut(string(text), reading)
	if !ok {
		return "", fmt.Errorf("%s reads the clock in another way than %q", original, reading)
	}
	changed, overlay, importcfg := filepath.Join(dir, "time.go"), filepath.Join(dir, "overlay.json"), filepath.Join(dir, "importcfg")
	list, err := json.Marshal(map[string]any{"Replace": map[string]string{original: changed}})
	err = errors.Join(err, os.WriteFile(overlay, list, 0o600), os.WriteFile(changed, []byte(before+reading+"; sec += utcLoc.cacheEnd"+after), 0o600))
	var packages []byte // the last line for a package counts
	for _, args := range [][]string{{"-deps", "bellwether/appliance/cmd/bellwether"}, {"-overlay=" + overlay, "time"}} {
		const format = "{{if .Export}}packagefile {{.ImportPath}}={{.Export}}{{end}}"
		cmd := exec.Command("go", append([]string{"list", "-export", "-f", format}, args...)...)
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		out, failed := cmd.Output()
		packages, err = append(packages, out...), errors.Join(err, failed)
	}
	return "-ldflags=-importcfg=" + importcfg, errors.Join(err, os.WriteFile(importcfg, packages, 0o600))
}

// clockVariable returns where those seconds are, in the memory of the program and in its file.
func clockVariable(binary string) (address, offset int64, err error) {
	program, err := elf.Open(binary)
	if err != nil {
		return 0, 0, err
	}
	defer program.Close()
	symbols, err := program.Symbols()
	i := slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == "time.utcLoc" })
	field, ok := reflect.TypeFor[time.Location]().FieldByName("cacheEnd")
	if i < 0 || !ok {
		return 0, 0, errors.Join(errors.New("the clock of the program cannot be set"), err)
	}
	at, section := symbols[i].Value+uint64(field.Offset), program.Sections[symbols[i].Section]
	return int64(at), int64(at - section.Addr + section.Offset), nil
}

// setClock makes the time of day of running processes wrong by so much.
func setClock(binary string, pids []int, by time.Duration) error {
	address, _, err := clockVariable(binary)
	if err != nil {
		return err
	}
	for _, pid := range pids {
		memory, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", pid), os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		_, err = memory.WriteAt(bin.NativeEndian.AppendUint64(nil, uint64(by/time.Second)), address)
		if err := errors.Join(err, memory.Close()); err != nil {
			return err
		}
	}
	return nil
}

// clockIsOff makes sure, by the date of an answer, that the clock of a node is so wrong.
func clockIsOff(ctx context.Context, n *localcluster.Node, by time.Duration) error {
	c := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", n.AdminSocket())
	}}}
	resp, err := c.Head("http://node/")
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if date, _ := http.ParseTime(resp.Header.Get("Date")); (time.Until(date) - by).Abs() > 5*time.Second {
		return fmt.Errorf("the clock of %s tells %v, which is not off by %v", n.Name, date, by)
	}
	return nil
}

// jumpClock sets the time of day of a node wrong, and then right again.
func (b *bed) jumpClock(i int, by time.Duration) fault {
	n := b.Nodes[i]
	set := func(by time.Duration) func(context.Context) error {
		return func(ctx context.Context) error {
			if err := setClock(b.Spec.Binary, n.Processes(""), by); err != nil {
				return err
			}
			return clockIsOff(ctx, n, by)
		}
	}
	return fault{
		kind:  "clock",
		name:  fmt.Sprintf("clock of %s by %v", n.Name, by),
		parts: []part{{"jumps", set(by)}, {"set right", set(0)}},
		heal:  set(0),
	}
}
