package frontproc

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"charm.land/cvt"

	"bellwether/appliance/cli/ptytest"
	"bellwether/controller/consensus"
	"bellwether/controller/state"
)

// BenchmarkKeysWithAMillionUsers times "bellwether tui" from a key until its terminal shows
// the result, rows from the node included. The front and its cluster state are real, and
// the 64 workers are simulated.
func BenchmarkKeysWithAMillionUsers(b *testing.B) {
	program := filepath.Join(b.TempDir(), "bellwether")
	if out, err := exec.Command("go", "build", "-o", program, "bellwether/appliance/cmd/bellwether").CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
	p := large(b)
	assignUsers(b, p, 1_000_000)
	term := startTerminal(b, exec.Command(program, "tui", "--socket", p.cfg.AdminSocket()))
	b.Logf("first screen: %v", term.press("", `1000000 users`))

	steps := []struct{ name, key, shows string }{
		{"workers", "2", `STANDBY`},
		{"users", "4", `▶ sip:u0000000@`},
		{"next-row", "j", `▶ sip:u0000001@`},
		{"last-row", "G", `▶ sip:u0999999@`},
		{"first-row", "g", `▶ sip:u0000000@`},
		{"subscribers", "6", `▶ u0000000@`},
		{"calls", "5", `▶ u\d+ .*confirmed`},
		{"overview", "1", `Calls/s`},
	}
	took := make([][]time.Duration, len(steps))
	for b.Loop() {
		for i, s := range steps {
			<-time.After(100*time.Millisecond + rand.N(100*time.Millisecond)) // at any phase of a frame
			took[i] = append(took[i], term.press(s.key, s.shows))
		}
	}
	report := func(name string, all []time.Duration, percentile int) {
		slices.Sort(all)
		b.ReportMetric(all[len(all)*percentile/100].Seconds()*1000, "ms-"+name)
	}
	for i, s := range steps {
		report(s.name, took[i], 50)
	}
	report("median", slices.Concat(took...), 50)
	report("p95", slices.Concat(took...), 95)
}

// assignUsers commits subscribers, each assigned to a P- and an S-CSCF.
func assignUsers(b *testing.B, p *Process, users int) {
	groups := map[state.Kind][]state.GroupID{}
	for g := range p.ctl.State().Groups() {
		groups[g.Kind] = append(groups[g.Kind], g.ID)
	}
	for i := 0; i < users; {
		put := new(state.PutSubscribers)
		batch := []state.Command{{PutSubscribers: put}}
		for ; i < users && len(batch)+2 <= state.MaxBatch; i++ {
			impi := fmt.Sprintf("u%07d@ims.test", i)
			put.Subscribers = append(put.Subscribers, state.Subscriber{IMPI: impi, Identities: []state.Identity{{URI: "sip:" + impi}}})
			for kind, user := range map[state.Kind]string{state.SCSCF: impi, state.PCSCF: "sip:" + impi} {
				batch = append(batch, state.Command{Assign: &state.Assign{Kind: kind, User: user, Hint: groups[kind][i%len(groups[kind])]}})
			}
		}
		results, err := p.ctl.CommitHere(b.Context(), batch)
		for errors.Is(err, consensus.ErrBusy) {
			results, err = p.ctl.CommitHere(b.Context(), batch)
		}
		if err != nil {
			b.Fatal(err)
		}
		for _, r := range results {
			if r.Err != nil {
				b.Fatal(r.Err)
			}
		}
	}
}

// terminal emulates the terminal of a program.
type terminal struct {
	b      *testing.B
	keys   io.Writer
	output chan chunk
	screen *cvt.Emulator
}

// chunk is output with its time of arrival, so that the emulator's own time is not measured.
type chunk struct {
	at   time.Time
	data []byte
}

func startTerminal(b *testing.B, cmd *exec.Cmd) *terminal {
	const columns, lines = 120, 40
	user, tty := ptytest.Open(b)
	ptytest.Resize(b, tty, columns, lines)
	cmd.Env = append(os.Environ(), "TERM=xterm-256color", "LANG=C.UTF-8")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = tty, tty, tty
	t := &terminal{b, user, make(chan chunk, 1024), cvt.NewEmulator(columns, lines)}
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _, _, _ = cmd.Process.Kill(), cmd.Wait(), t.screen.Close() })
	go func() { _, _ = io.Copy(user, t.screen) }() // replies to the program's queries
	go func() { _, _ = io.Copy(t, user) }()
	return t
}

func (t *terminal) Write(data []byte) (int, error) {
	t.output <- chunk{time.Now(), slices.Clone(data)}
	return len(data), nil
}

// press returns the time from a key until the screen matches a pattern.
func (t *terminal) press(key, pattern string) time.Duration {
	want, timeout, start := regexp.MustCompile(pattern), time.After(10*time.Second), time.Now()
	if _, err := io.WriteString(t.keys, key); err != nil {
		t.b.Fatal(err)
	}
	for {
		select {
		case c := <-t.output:
			_, _ = t.screen.Write(c.data) // fails only after Close
			if want.MatchString(t.screen.String()) {
				return c.at.Sub(start)
			}
		case <-timeout:
			t.b.Fatalf("after %q the screen lacks %q:\n%s", key, pattern, t.screen.String())
		}
	}
}
