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

// settableClock returns the flag that builds a program whose time of day is ahead by
// the seconds in its variable time.ahead. No namespace has a time of day of its own.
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
	const reading = "func Now() Time {\n\tsec, nsec, mono := runtimeNow()\n"
	before, after, ok := strings.Cut(string(text), reading)
	if !ok {
		return "", fmt.Errorf("%s reads the clock in another way than %q", original, reading)
	}
	changed, overlay := filepath.Join(dir, "time.go"), filepath.Join(dir, "overlay.json")
	list, err := json.Marshal(map[string]any{"Replace": map[string]string{original: changed}})
	return "-overlay=" + overlay, errors.Join(err, os.WriteFile(overlay, list, 0o600),
		os.WriteFile(changed, []byte(before+reading+"\tsec += ahead\n"+after+"\nvar ahead int64\n"), 0o600))
}

// setClock makes the time of day of running processes wrong by so much.
func setClock(binary string, pids []int, by time.Duration) error {
	program, err := elf.Open(binary)
	if err != nil {
		return err
	}
	defer program.Close()
	symbols, err := program.Symbols()
	i := slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == "time.ahead" })
	if i < 0 {
		return errors.Join(errors.New("the clock of the program cannot be set"), err)
	}
	for _, pid := range pids {
		memory, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", pid), os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		_, err = memory.WriteAt(bin.NativeEndian.AppendUint64(nil, uint64(by/time.Second)), int64(symbols[i].Value))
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
