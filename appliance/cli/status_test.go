package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"bellwether/appliance/cli/ptytest"
	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
)

func TestAWatchPrintsALineForEachChange(t *testing.T) {
	src := cluster()
	changed := src.State
	changed.Leader, changed.Quorum, changed.Calls, changed.Alarms = "", false, 2, nil
	again := changed
	again.Term = 7
	src.WatchFrom = func(send func(api.Event) bool) {
		for _, s := range []*api.Status{&changed, nil, &again} {
			send(api.Event{Type: "status", Time: at(5), Status: s})
		}
	}
	socket := node(t, src)
	r := watchOf(t, "status", "--watch", "--socket", socket)
	lines := strings.Split(r.out, "\n")
	want := []string{
		"UTC: n2, term 7, quorum held, nodes 1 of 2, workers 1 of 2, users 1, calls 1, alarms 1",
		alarmText(src.State.Alarms[0]),
		"2026-11-30 12:00:05 UTC: no leader, term 7, NO QUORUM, nodes 1 of 2, workers 1 of 2, users 0, calls 2, alarms 0",
		"2026-11-30 12:00:05 UTC: cleared: " + src.State.Alarms[0].Text,
	}
	if len(lines) < len(want) {
		t.Fatalf("printed %q", r.out)
	}
	for i, w := range want {
		if !strings.HasSuffix(lines[i], w) {
			t.Errorf("line %d is %q, want %q at its end", i, lines[i], w)
		}
	}
	if r.err != "bellwether: the node stopped or restarted; waiting for it\n" || r.code != OK {
		t.Errorf("ended as %+v", r)
	}

	r = watchOf(t, "status", "-w", "--json", "--socket", socket)
	var got []api.Status
	for dec := json.NewDecoder(strings.NewReader(r.out)); dec.More(); {
		var s api.Status
		if err := dec.Decode(&s); err != nil {
			t.Fatalf("%q: %v", r.out, err)
		}
		got = append(got, s)
	}
	if len(got) < 3 || got[0].Leader != "n2" || got[2].Calls != 2 {
		t.Errorf("printed %q", r.out)
	}
}

func TestAWatchTellsAlarmsOfTwoNodesApart(t *testing.T) {
	var out strings.Builder
	a := &app{out: bufio.NewWriter(&out)}
	line := a.lines()
	both := []api.Alarm{
		{Code: "child_crashed:worker", Key: "child_crashed:worker@n1", Text: "that of n1 ended"},
		{Code: "child_crashed:worker", Key: "child_crashed:worker@n2", Text: "that of n2 ended"},
	}
	for _, alarms := range [][]api.Alarm{both[:1], both, both[1:]} {
		if err := errors.Join(line(api.Event{Status: &api.Status{Alarms: alarms}}), a.out.Flush()); err != nil {
			t.Fatal(err)
		}
	}
	if !strings.Contains(out.String(), ": that of n2 ended") || !strings.Contains(out.String(), "cleared: that of n1 ended") {
		t.Errorf("printed %s", &out)
	}
}

// watchOf interrupts a watch once it has lost its node.
func watchOf(t *testing.T, args ...string) result {
	t.Helper()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var out, said strings.Builder
	code := Run(ctx, args, IO{strings.NewReader(""), &out, writerFunc(func(b []byte) (int, error) {
		interrupt()
		return said.Write(b)
	})}, Hooks{})
	return result{out.String(), said.String(), code}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

func TestAWatchGoesOnWhenItsNodeIsRestarted(t *testing.T) {
	src := cluster()
	src.WatchFrom = func(func(api.Event) bool) {} // it ends after the first status
	ctx, interrupt := context.WithCancel(t.Context())
	shown := 0
	out := writerFunc(func(b []byte) (int, error) {
		if shown++; shown == 2 {
			interrupt()
		}
		return len(b), nil
	})
	if code := Run(ctx, []string{"status", "-w", "--json", "--socket", node(t, src)}, IO{strings.NewReader(""), out, io.Discard}, Hooks{}); code != OK || shown != 2 {
		t.Errorf("code %d after %d states", code, shown)
	}
}

func TestAWatchFitsItsTerminal(t *testing.T) {
	_, tty := ptytest.Open(t)
	if err := unix.IoctlSetWinsize(int(tty.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Col: 60, Row: 12}); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	a := &app{out: bufio.NewWriter(&out), direct: tty}
	s := cluster().State
	if err := a.redraw(tty, api.Event{Time: at(5), Status: &s}); err != nil {
		t.Fatal(err)
	}
	_ = a.out.Flush()
	lines := strings.Split(strings.TrimPrefix(out.String(), "\x1b[H\x1b[2J"), "\n")
	if len(lines) != 12 || !strings.HasPrefix(lines[1], "Cluster ") || !strings.Contains(lines[10], "more lines") {
		t.Errorf("%d lines: %q", len(lines), lines)
	}
	for _, l := range lines {
		if utf8.RuneCountInString(l) > 60 {
			t.Errorf("%q is wider than 60 columns", l)
		}
	}
}

// large is a cluster whose tables are wider than most terminals.
func large() *admintest.Source {
	src := cluster()
	src.State.Workers = nil
	src.State.Alarms = append(src.State.Alarms, src.State.Alarms[0], src.State.Alarms[0])
	for _, id := range []string{"p1", "p2", "i1", "i2", "s1", "s2"} {
		src.State.Workers = append(src.State.Workers, api.Worker{ID: id, Kind: id[:1] + "-cscf", Node: "n" + id[1:], Serving: id, Calls: new(int), Standby: id[:1] + "9", Synced: true, Sync: "synced", Mode: "drained"})
	}
	for n := range 3 {
		to := fmt.Sprintf("sip:somebody-%d@example.test", n)
		src.CallList = append(src.CallList, api.Call{CallID: fmt.Sprintf("%026d", n), From: src.Registered[0].Identity, To: to, State: "confirmed", Started: at(n), POrig: "p1", SOrig: "s1", I: "i1", STerm: "s1", PTerm: "p1"})
		src.Records = append(src.Records, api.CallRecord{CallID: fmt.Sprintf("%026d", 10+n), From: src.Registered[0].Identity, To: to, Start: at(n), Status: 200, Outcome: "answered", EndedBy: "callee", Workers: []string{"s1", "s2"}})
		src.AuditTrail.Entries = append(src.AuditTrail.Entries, api.AuditEntry{Seq: 1, At: at(n), Who: "root@n1", What: "worker drain", Target: "p1", Detail: strings.Repeat("moves users ", 9), Result: "done"})
	}
	return src
}

// shown is what a command line writes on a terminal of 80 by 24.
func shown(t *testing.T, args ...string) []string {
	t.Helper()
	user, tty := ptytest.Open(t)
	if err := unix.IoctlSetWinsize(int(tty.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Col: 80, Row: 24}); err != nil {
		t.Fatal(err)
	}
	if code := Run(t.Context(), args, IO{strings.NewReader(""), tty, io.Discard}, Hooks{}); code != OK {
		t.Fatalf("%v: code %d", args, code)
	}
	return strings.Split(strings.TrimSuffix(echoed(t, user, tty), "\r\nEND"), "\r\n")
}

func TestNoRowOfATableIsWiderThanTheTerminal(t *testing.T) {
	src := large()
	src.Traced = func(api.TraceQuery) (t api.Trace) {
		for i, c := range src.CallList[len(src.CallList)-3:] {
			t.Messages = append(t.Messages, api.TraceMessage{At: at(i), Raw: "INVITE " + c.To + " SIP/2.0\r\nFrom: " + c.From + "\r\nTo: " + c.To + "\r\nCall-ID: " + c.CallID + "@192.0.2.7\r\nCSeq: 1 INVITE\r\n\r\n"})
		}
		return t
	}
	socket := node(t, src)
	for command, want := range map[string]struct {
		rows int
		has  string
	}{
		"worker list": {8, "p9 in sync"},
		"node list":   {3, "leader"},
		"call list":   {5, "11-30 12:00:01"},
		"cdr list":    {4, "answered"},
		"audit":       {5, "moves"},
		// What the next command needs is whole.
		"call trace --user alice": {5, "  " + src.CallList[2].CallID + "@192.0.2.7"},
		"worker show p1":          {12, "STANDBY  p9 in sync"}, // whole, a line for each column
	} {
		lines := shown(t, append(strings.Fields(command), "--socket", socket)...)
		if len(lines) != want.rows || !strings.Contains(strings.Join(lines, "\n"), want.has) {
			t.Errorf("%s: %d lines, want %d with %q:\n%s", command, len(lines), want.rows, want.has, strings.Join(lines, "\n"))
		}
		for _, l := range lines {
			if utf8.RuneCountInString(l) > 80 {
				t.Errorf("%s: %q is wider than 80 columns", command, l)
			}
		}
	}
}

func TestAWatchShowsEveryWorkerOnASmallTerminal(t *testing.T) {
	_, tty := ptytest.Open(t)
	if err := unix.IoctlSetWinsize(int(tty.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Col: 80, Row: 24}); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	a := &app{out: bufio.NewWriter(&out), direct: tty}
	s := large().State
	if err := errors.Join(a.redraw(tty, api.Event{Time: at(5), Status: &s}), a.out.Flush()); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(out.String(), "more lines") || !strings.Contains(out.String(), "\ns2 ") {
		t.Errorf("shown is\n%s", &out)
	}
}

func TestAStatusBeforeTheClusterBegan(t *testing.T) {
	src := cluster()
	src.State.Cluster, src.State.Name = "", ""
	r := run(t, Hooks{}, "", "status", "--socket", node(t, src))
	if !strings.HasPrefix(r.out, "Cluster      not formed yet, domain example.test\n") {
		t.Errorf("printed %q", r.out)
	}
}

func TestAWatchRedrawsATerminalUntilItIsInterrupted(t *testing.T) {
	user, tty := ptytest.Open(t)
	socket := node(t, cluster())
	ctx, interrupt := context.WithCancel(t.Context())
	done := make(chan int)
	go func() {
		done <- Run(ctx, []string{"status", "-w", "--socket", socket}, IO{strings.NewReader(""), tty, io.Discard}, Hooks{})
	}()
	in := bufio.NewReader(user)
	var screen strings.Builder
	for !strings.Contains(screen.String(), "see its log") {
		line, err := in.ReadString('\n')
		if err != nil {
			t.Fatal(err)
		}
		screen.WriteString(line)
	}
	interrupt()
	if code := <-done; code != OK {
		t.Errorf("code %d, want %d", code, OK)
	}
	if s := screen.String(); !strings.HasPrefix(s, "\x1b[H\x1b[2J") || !strings.Contains(s, "(Ctrl+C ends)\r\n\r\nCluster      lab (k7), domain example.test\r\n") {
		t.Errorf("the screen is %q", s)
	}
}

func TestANodeThatHangsIsGivenUp(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "admin.sock")
	l, err := net.Listen("unix", socket) // connections wait to be accepted
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	commands := []string{"status", "status --watch", "subscriber list"}
	results := make(chan result, len(commands))
	for _, c := range commands {
		go func() { results <- run(t, Hooks{}, "", append(strings.Fields(c), "--socket", socket)...) }()
	}
	for range commands {
		r := <-results
		r.is(t, "", "bellwether: the node did not answer within 3s; check its log, then try again\n", Failed)
	}
}
