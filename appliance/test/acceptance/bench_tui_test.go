//go:build integration || soak

package acceptance

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/cli/ptytest"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
)

// seen is what a terminal got.
type seen struct {
	mu  sync.Mutex
	b   bytes.Buffer
	got chan struct{} // holds one token after each part
}

func (s *seen) read(user *os.File) {
	b := make([]byte, 64<<10)
	for {
		n, err := user.Read(b)
		if err != nil {
			return // the program has ended
		}
		s.mu.Lock()
		s.b.Write(b[:n])
		s.mu.Unlock()
		select {
		case s.got <- struct{}{}:
		default:
		}
	}
}

// after waits for text, forgets all that came, and returns how long it took.
func (s *seen) after(b *testing.B, text string) time.Duration {
	b.Helper()
	began, late := time.Now(), time.After(10*time.Second)
	for {
		s.mu.Lock()
		all := s.b.String()
		found := text != "" && strings.Contains(all, text) || text == "" && all != ""
		if found {
			s.b.Reset()
		}
		s.mu.Unlock()
		if found {
			return time.Since(began)
		}
		select {
		case <-s.got:
		case <-late:
			b.Fatalf("%q does not come; the terminal got %q", text, all)
		}
	}
}

// BenchmarkTerminalUI runs the terminal UI at a terminal of 120x40, beside an idle
// cluster of three nodes: how long the first full screen, the answer to a key, and
// a change of the cluster take to be seen, and what the UI and its node use meanwhile.
func BenchmarkTerminalUI(b *testing.B) {
	c := start(b, usual, nil)
	n := c.Nodes[0]
	synced(b, n)
	var first, key, event, own, extra time.Duration
	const idle = 10 * time.Second
	for b.Loop() {
		alone := nodeFor(b, n, idle)
		user, tty := ptytest.Open(b)
		ptytest.Resize(b, tty, 120, 40)
		cmd := exec.Command(e2e.Binary(b), "tui", "--socket", n.AdminSocket())
		cmd.Env = append(os.Environ(), "TERM=xterm-256color", "LANG=C.UTF-8")
		cmd.Stdin, cmd.Stdout, cmd.Stderr = tty, tty, tty
		s := &seen{got: make(chan struct{}, 1)}
		go s.read(user)
		began := time.Now()
		if err := cmd.Start(); err != nil {
			b.Fatal(err)
		}
		s.after(b, "HEALTHY")
		first += time.Since(began)

		press := func(keys, text string) time.Duration {
			if _, err := user.WriteString(keys); err != nil {
				b.Fatal(err)
			}
			return s.after(b, text)
		}
		key += press("3", "Certificate")
		press("2", "STANDBY")
		carryOut(b, n, api.WorkerPause, "i1") // committed when it returns
		event += s.after(b, "paused")
		carryOut(b, n, api.WorkerResume, "i1")

		press("1", "Calls/s") // the costliest page
		before := used(b, cmd.Process.Pid)
		with := nodeFor(b, n, idle)
		own += used(b, cmd.Process.Pid) - before
		extra += with - alone
		press("q", "\x1b[?1049l") // the screen that was there before
		if err := cmd.Wait(); err != nil {
			b.Error(err)
		}
	}
	ms := func(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 / float64(b.N) }
	share := func(d time.Duration) float64 { return 100 * d.Seconds() / idle.Seconds() / float64(b.N) }
	b.ReportMetric(ms(first), "ms-first-screen")
	b.ReportMetric(ms(key), "ms-key")
	b.ReportMetric(ms(event), "ms-event")
	b.ReportMetric(share(own), "%cpu-ui")
	b.ReportMetric(share(extra), "%cpu-more-at-node")
}

// BenchmarkFirstScreenBySSH is the time from the start of OpenSSH until the workers are seen.
func BenchmarkFirstScreenBySSH(b *testing.B) {
	n, p := consoleOf(b)
	if err := os.Rename(p.dir+"/alice.pub", n.DataDir()+"/authorized_keys"); err != nil {
		b.Fatal(err)
	}
	var sum, most time.Duration
	for b.Loop() {
		user, tty := ptytest.Open(b)
		ptytest.Resize(b, tty, 120, 40)
		cmd := exec.Command(p.dir+"/ssh", "-p", "2222", n.Address.String())
		cmd.Env = append(p.env, "TERM=xterm-256color")
		cmd.Stdin, cmd.Stdout, cmd.Stderr = tty, tty, tty
		s := &seen{got: make(chan struct{}, 1)}
		go s.read(user)
		if err := cmd.Start(); err != nil {
			b.Fatal(err)
		}
		took := s.after(b, "s2")
		sum, most = sum+took, max(most, took)
		_, err := user.WriteString("q")
		if err := errors.Join(err, cmd.Wait()); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(sum.Milliseconds())/float64(b.N), "ms-mean")
	b.ReportMetric(float64(most.Milliseconds()), "ms-most")
}

// nodeFor is the CPU that a node uses in a time.
func nodeFor(b *testing.B, n *localcluster.Node, d time.Duration) time.Duration {
	b.Helper()
	before := cpuOf(b, n)
	<-time.After(d)
	return cpuOf(b, n) - before
}
