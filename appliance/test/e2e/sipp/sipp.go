// Package sipp runs scenarios of the call generator sipp, and reads its statistics and
// logs. The flags that shape its SIP are the test's.
package sipp

import (
	"bytes"
	"encoding/binary"
	"encoding/csv"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/process"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// Run is a process of sipp.
type Run struct{ *process.Process }

// Start writes files into o.Dir and starts sipp there.
func Start(t testing.TB, o process.Options, files process.Files, args ...string) *Run {
	t.Helper()
	files.Write(t, o.Dir)
	o.Name = strings.TrimSpace("sipp " + o.Name)
	return &Run{o.Start(t, o.Command(append([]string{"sipp", "-nostdin"}, args...)...))}
}

// Play starts the text of a scenario at an address, with the files that Stats and Errors
// read. Rows are the fields of its calls, if it makes any.
func Play(t testing.TB, scenario string, at netip.AddrPort, rows []string, args ...string) *Run {
	t.Helper()
	files := process.Files{"scenario.xml": scenario}
	flags := []string{
		"-sf", "scenario.xml", "-i", at.Addr().String(), "-p", fmt.Sprint(at.Port()), "-bind_local",
		"-trace_stat", "-stf", "figures.csv", "-fd", "1", "-trace_err", "-error_file", "errors",
	}
	if len(rows) > 0 {
		files["fields.csv"] = "SEQUENTIAL\n" + strings.Join(rows, "\n") + "\n"
		flags = append(flags, "-inf", "fields.csv")
	}
	return Start(t, process.Options{Dir: t.TempDir(), Quiet: true}, files, append(flags, args...)...)
}

// AwaitSocket waits until an IPv4 address is bound on one of the networks, "udp" and "tcp".
func (r *Run) AwaitSocket(t testing.TB, timeout time.Duration, at netip.AddrPort, networks ...string) {
	t.Helper()
	socket := fmt.Appendf(nil, ": %08X:%04X ", binary.NativeEndian.Uint32(at.Addr().AsSlice()), at.Port())
	eventually.NoError(t, timeout, func() error {
		if !r.Running() {
			t.Fatalf("%s at %v has ended: %v\n%s", r.Name, at, r.Wait(), r.Errors())
		}
		for _, network := range networks {
			if sockets, _ := os.ReadFile("/proc/net/" + network); bytes.Contains(sockets, socket) {
				return nil
			}
		}
		return fmt.Errorf("%s does not listen at %v", r.Name, at)
	})
}

// Succeeds waits for the end, and fails the test unless all calls went as the scenario says.
func (r *Run) Succeeds(t testing.TB) {
	t.Helper()
	if !r.EndsWithin(soak.HangTimeout) || r.Wait() != nil {
		t.Fatalf("%s has failed or hung: %v", r.Name, r.Wait())
	}
}

// File returns a file of Dir, or nothing if sipp has not written it.
func (r *Run) File(name string) string {
	text, _ := os.ReadFile(filepath.Join(r.Dir, name))
	return string(text)
}

// Errors returns both ends of the file errors.
func (r *Run) Errors() string {
	text := r.File("errors")
	if len(text) > 8000 {
		return text[:6000] + "\n...\n" + text[len(text)-2000:]
	}
	return text
}

// Stats are sipp's counts of calls.
type Stats struct{ Created, Successful, Failed int }

// Stats reads the last line of the statistics.
func (r *Run) Stats() (f Stats, err error) {
	in := csv.NewReader(strings.NewReader(r.File("figures.csv")))
	in.Comma, in.FieldsPerRecord = ';', -1
	lines, err := in.ReadAll()
	if err != nil {
		return f, err
	}
	if len(lines) < 2 {
		return f, errors.New("sipp wrote no statistics")
	}
	last := lines[len(lines)-1]
	for name, to := range map[string]*int{"TotalCallCreated": &f.Created, "SuccessfulCall(C)": &f.Successful, "FailedCall(C)": &f.Failed} {
		i := slices.Index(lines[0], name)
		if i < 0 || i >= len(last) {
			return f, fmt.Errorf("sipp's statistics have no %s", name)
		}
		n, err := strconv.Atoi(last[i])
		if err != nil {
			return f, err
		}
		*to = n
	}
	return f, nil
}
