package smoke

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/test/e2e"
	"bellwether/packaging/eventually"
)

// BenchmarkConfig runs the commands on a node whose users have a name and a public number. Every
// tenth has a mailbox, a class and a forwarding. It reports the peak memory of each command, and of the node.
func BenchmarkConfig(b *testing.B) {
	for _, users := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(users), func(b *testing.B) {
			n := e2e.Start(b, localcluster.Spec{
				Domain: domain, PortP: 25060, PortI: 24060, PortS: 26060, PortNode: 27400, PortHTTP: 29400,
				Nodes: []localcluster.NodeSpec{{Name: "n1", Address: loopback.Network()(1), Workers: []string{"p1", "i1", "s1"}}},
			}).Nodes[0]
			text := bytes.NewBufferString("settings: {dial.country: DE}\nusers:\n")
			for i := range users {
				fmt.Fprintf(text, "  %d: {name: User Number %[1]d, number: 030555%[1]d%s}\n", 200_000+i, map[bool]string{true: ", mailbox: true, class: international, forward-busy: mailbox"}[i%10 == 0])
			}
			file := filepath.Join(b.TempDir(), "users.yaml")
			if err := os.WriteFile(file, text.Bytes(), 0o600); err != nil {
				b.Fatal(err)
			}
			measure := func(name string, args ...string) []byte {
				cmd := exec.CommandContext(b.Context(), e2e.Binary(b), append(args, "--socket", n.AdminSocket())...)
				began := time.Now()
				out, err := cmd.Output()
				if err != nil {
					b.Fatalf("%s: %v %.500s", name, err, out)
				}
				b.ReportMetric(time.Since(began).Seconds(), name+"-s")
				b.ReportMetric(float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss>>10), name+"-MB")
				return out
			}
			measure("apply", "config", "apply", file, "--yes")
			if err := cmp.Or(n.Stop(), n.Start()); err != nil { // which forgets its peak
				b.Fatal(err)
			}
			eventually.NoError(b, time.Minute, func() error { _, err := n.Admin.Mailbox(b.Context(), "200000"); return err })
			peak := func(name string) {
				status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Processes("front")[0]))
				var kB float64
				_, text, _ := strings.Cut(string(status), "VmHWM:")
				_, _ = fmt.Sscan(text, &kB)
				b.ReportMetric(kB/1024, name+"-MB")
			}
			peak("front-before")
			if err := os.WriteFile(file, measure("export", "config", "export"), 0o600); err != nil {
				b.Fatal(err)
			}
			measure("diff", "config", "diff", file, "--prune", "--exit-code")
			peak("front-after")
		})
	}
}
