//go:build integration || soak

package acceptance

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
)

// BenchmarkImport imports SIM subscribers with three identities each into a new
// single node, and reports the peak resident memory of the command and of the
// front process. Run it with -benchtime 1x.
func BenchmarkImport(b *testing.B) {
	for _, rows := range []int{api.MaxImport / 4, api.MaxImport / 2, api.MaxImport} {
		b.Run(fmt.Sprintf("rows=%d", rows), func(b *testing.B) {
			file := simFile(b, rows)
			for b.Loop() {
				b.StopTimer()
				n := start(b, workersOf{"n1": usual["n1"]}, nil).Node("n1")
				cmd := exec.CommandContext(b.Context(), e2e.Binary(b), "subscriber", "import", file, "--socket", n.AdminSocket())
				b.StartTimer()
				out, err := cmd.CombinedOutput()
				if err != nil || !strings.Contains(string(out), fmt.Sprintf("%d subscribers added", rows)) {
					b.Fatalf("import: %v\n%s", err, out)
				}
				b.ReportMetric(float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)/1024, "command-MiB")
				b.ReportMetric(peakMiB(b, n.Processes("front")[0]), "front-MiB")
			}
		})
	}
}

// simFile writes a CSV file of SIM subscribers and returns its path.
func simFile(b *testing.B, rows int) string {
	b.Helper()
	f, err := os.Create(filepath.Join(b.TempDir(), "sims.csv"))
	if err != nil {
		b.Fatal(err)
	}
	w := bufio.NewWriter(f) // keeps an error for Flush
	_, _ = w.WriteString("impi,impus,k,opc\n")
	for i := range rows {
		_, _ = fmt.Fprintf(w, "00101%010[1]d@%[2]s,sip:+4917%08[1]d@%[2]s tel:+4917%08[1]d !sip:00101%010[1]d@%[2]s,a%031[1]x,b%031[1]x\n", i, domain)
	}
	if err := errors.Join(w.Flush(), f.Close()); err != nil {
		b.Fatal(err)
	}
	return f.Name()
}

// peakMiB returns the highest resident memory of a process so far.
func peakMiB(b *testing.B, pid int) float64 {
	b.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	match := regexp.MustCompile(`VmHWM:\s*(\d+) kB`).FindSubmatch(status)
	if match == nil {
		b.Fatalf("read the peak memory of process %d: %v", pid, err)
	}
	kiB, _ := strconv.ParseFloat(string(match[1]), 64) // digits
	return kiB / 1024
}
