//go:build !race || soak

package sim

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"bellwether/cscf/sipmsg"
)

const timeFormat = "15:04:05.000"

// story is what happened to a cluster: each fault with its verdict, and the logs of the
// nodes during the last two faults.
type story struct {
	mu           sync.Mutex
	faults       []string
	earlier, log []string
	active       map[[2]string]string // node, by group and epoch
	term         int                  // of the newest leader
	twice        []string             // epochs with two active workers
	expected     string
	seen         chan struct{} // closed when expected is logged; nil afterwards
}

func (s *story) tell(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	line := time.Now().Format(timeFormat) + " " + fmt.Sprintf(format, args...) + "\n"
	s.faults, s.log = append(s.faults, line), append(s.log, "=== "+line)
}

// nextFault forgets the log of the fault before the last one.
func (s *story) nextFault() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.earlier, s.log = s.log, nil
}

func (s *story) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return "faults:\n" + strings.Join(s.faults, "") + "logs:\n" + strings.Join(s.earlier, "") + strings.Join(s.log, "")
}

// trace returns a tap that logs the phones' SIP messages that contain a text.
func (s *story) trace(text string) func(from, to netip.AddrPort, data []byte) {
	return func(from, to netip.AddrPort, data []byte) {
		if !bytes.Contains(data, []byte(text)) {
			return
		}
		m, err := sipmsg.Parse(data)
		if err != nil {
			return // a frame between processes
		}
		first, _, _ := bytes.Cut(data, []byte("\r"))
		n, method := m.CSeq()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.log = append(s.log, fmt.Sprintf("time=%s %v > %v %.8s %d %s: %s\n", time.Now().Format(timeFormat), from, to, m.CallID(), n, method, first))
	}
}

// logger returns the logger of a process, which is silent once ctx has ended.
func (s *story) logger(ctx context.Context) *slog.Logger {
	short := func(_ []string, a slog.Attr) slog.Attr {
		if a.Value.Kind() == slog.KindTime {
			a.Value = slog.StringValue(a.Value.Time().Format(timeFormat))
		}
		return a
	}
	return slog.New(slog.NewTextHandler(logWriter{s, ctx}, &slog.HandlerOptions{ReplaceAttr: short}))
}

type logWriter struct {
	*story
	process context.Context
}

var elected = regexp.MustCompile(`msg="became leader" .*\bterm=(\d+)`)
var served = regexp.MustCompile(`msg="group served" node=(\S+) .*\bgroup=(\d+) .*\bepoch=(\d+)`)

func (w logWriter) Write(line []byte) (int, error) {
	if w.process.Err() != nil {
		return len(line), nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.log = append(w.log, string(line))
	if w.seen != nil && bytes.Contains(line, []byte(w.expected)) {
		close(w.seen)
		w.seen = nil
	}
	if m := elected.FindSubmatch(line); m != nil {
		w.term, _ = strconv.Atoi(string(m[1])) // digits
	}
	if m := served.FindStringSubmatch(string(line)); m != nil {
		node, epoch := m[1], [2]string(m[2:])
		if other, ok := w.active[epoch]; ok && other != node {
			w.twice = append(w.twice, fmt.Sprintf("group %s was served by %s and by %s in epoch %s", m[2], other, node, m[3]))
		}
		w.active[epoch] = node
	}
	return len(line), nil
}

// expect returns a channel that is closed when a node next logs a text.
func (s *story) expect(text string) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	seen := make(chan struct{})
	if s.expected, s.seen = text, seen; text == "" {
		close(seen)
		s.seen = nil
	}
	return seen
}

// logged reports whether a node has logged a text during this fault.
func (s *story) logged(text string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.log, func(line string) bool { return strings.Contains(line, text) })
}

func (s *story) raftTerm() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.term
}

// splitBrains lists the epochs in which a group had two active workers.
func (s *story) splitBrains() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.active) == 0 {
		return []string{"no log says that a group was served"}
	}
	return s.twice
}
