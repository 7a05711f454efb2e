package console

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"charm.land/cvt"
	"go.uber.org/goleak"
	"golang.org/x/crypto/ssh"

	"bellwether/appliance/trust/sshkey"
	"bellwether/controller/admin"
	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/testport"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// patience is for what must happen soon.
const patience = 20 * time.Second

// place is a console before an admin API.
type place struct {
	t    *testing.T
	at   string // address
	keys string
	log  *text
	stop func()      // ends it and waits
	seen chan string // who wanted a plan done, and with which role
}

// text is written and read at the same time.
type text struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (t *text) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.b.Write(p)
}

func (t *text) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.b.String()
}

// has waits for text.
func (t *text) has(tb testing.TB, want string) {
	tb.Helper()
	eventually.True(tb, patience, "it shows "+want, func() bool { return strings.Contains(t.String(), want) }, func() any { return strconv.Quote(t.String()) })
}

func open(t *testing.T, idle time.Duration) *place {
	t.Helper()
	dir := t.TempDir()
	p := &place{t: t, keys: filepath.Join(dir, "authorized_keys"), log: &text{}, seen: make(chan string, 10)}
	socket := filepath.Join(dir, "admin.sock")
	l, err := admin.Listen(socket)
	if err != nil {
		t.Fatal(err)
	}
	src := &admintest.Source{
		State: api.Status{Cluster: "c1", Domain: "example.test", Node: "n1", Leader: "n1", Quorum: true,
			Nodes:   []api.Node{{Name: "n1", Connected: true, Leader: true}},
			Workers: []api.Worker{{ID: "p1", Kind: "p-cscf", Node: "n1", Connected: true}}},
		Planned: func(r api.PlanRequest) (api.Plan, error) {
			return api.Plan{Request: r, Steps: []api.PlanStep{{Text: "p2 takes over"}}}, nil
		},
		Ran: func(r api.PlanRun) (api.PlanResult, error) { return api.PlanResult{Result: api.Done}, nil },
		Traced: func(api.TraceQuery) api.Trace {
			return api.Trace{Messages: []api.TraceMessage{{From: api.Party{Worker: "p1"}, To: api.Party{Worker: "s1"}, Raw: "BYE sip:b@h SIP/2.0\r\nCall-ID: c@1\r\n\r\n"}}}
		},
	}
	ctx, end := context.WithCancel(context.Background())
	log := slog.New(slog.NewTextHandler(p.log, nil))
	var running sync.WaitGroup
	running.Go(func() {
		handler := admin.Handler(src)
		if err := admin.Serve(ctx, l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == api.PathRunPlan {
				p.seen <- r.Header.Get(api.HeaderWho) + " as " + r.Header.Get(api.HeaderRole)
			}
			handler.ServeHTTP(w, r)
		}), slog.New(slog.DiscardHandler)); err != nil {
			t.Errorf("the admin API: %v", err)
		}
	})
	p.at = testport.At(t, "127.0.0.1").String()
	ready := make(chan struct{})
	running.Go(func() {
		err := Run(ctx, Config{Listen: netip.MustParseAddrPort(p.at), Keys: p.keys, DataDir: dir, Idle: idle,
			Socket: socket, Version: "1.3", Log: log, Ready: func() { close(ready) }})
		if err != nil {
			t.Errorf("Run = %v", err)
		}
	})
	p.stop = func() { end(); running.Wait() }
	t.Cleanup(p.stop)
	select {
	case <-ready:
	case <-time.After(patience):
		t.Fatalf("it does not listen: %s", p.log)
	}
	return p
}

// key makes a key.
func key(t *testing.T) ssh.Signer {
	t.Helper()
	_, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	s, err := ssh.NewSignerFromKey(private)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// let writes who may log in.
func (p *place) let(lines ...string) {
	p.t.Helper()
	if err := os.WriteFile(p.keys, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		p.t.Fatal(err)
	}
}

func line(s ssh.Signer, role api.Role, name string) string {
	return fmt.Sprintf("environment=\"ROLE=%s\" %s %s", role, bytes.TrimSpace(ssh.MarshalAuthorizedKey(s.PublicKey())), name)
}

func (p *place) dial(auth ...ssh.AuthMethod) (*ssh.Client, error) {
	return ssh.Dial("tcp", p.at, &ssh.ClientConfig{User: "console", Auth: auth, HostKeyCallback: ssh.InsecureIgnoreHostKey(), Timeout: patience})
}

// login logs somebody in with a key of the role.
func (p *place) login(role api.Role) *ssh.Client {
	p.t.Helper()
	k := key(p.t)
	p.let(line(k, role, "alice"))
	c, err := p.dial(ssh.PublicKeys(k))
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { c.Close() })
	return c
}

// session is one with a terminal that shows the screens.
type session struct {
	*ssh.Session
	keys   io.Writer
	screen *text
}

func screens(t *testing.T, c *ssh.Client, w, h int) *session {
	t.Helper()
	s, err := c.NewSession()
	if err != nil {
		t.Fatal(err)
	}
	out := &session{Session: s, screen: &text{}}
	s.Stdout, s.Stderr = out.screen, out.screen
	if out.keys, err = s.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.Setenv("LANG", "C.UTF-8"), s.RequestPty("xterm-256color", h, w, ssh.TerminalModes{}), s.Shell()); err != nil {
		t.Fatal(err)
	}
	out.screen.has(t, "No alarms")
	return out
}

// ended waits for the end of a session, which leaves the terminal as it was.
func (s *session) ended(t *testing.T) {
	t.Helper()
	done := make(chan error, 1)
	go func() { done <- s.Wait() }()
	select {
	case err := <-done:
		var missing *ssh.ExitMissingError
		if errors.As(err, &missing) {
			t.Errorf("the session ended without a status: %v", err)
		}
	case <-time.After(patience):
		t.Fatal("the session does not end")
	}
	const normalScreen, cursor = "\x1b[?1049l", "\x1b[?25h"
	text := s.screen.String()
	if strings.LastIndex(text, normalScreen) < strings.LastIndex(text, "\x1b[?1049h") || !strings.Contains(text, cursor) {
		t.Errorf("the terminal is not as it was: %q", text[max(0, len(text)-200):])
	}
}

// run runs a command and returns what it said and its exit code.
func run(t *testing.T, c *ssh.Client, command string) (out, errs string, code int) {
	t.Helper()
	s, err := c.NewSession()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var o, e bytes.Buffer
	s.Stdout, s.Stderr = &o, &e
	if command == "" {
		if err = s.Shell(); err == nil {
			err = s.Wait()
		}
	} else {
		err = s.Run(command)
	}
	var exit *ssh.ExitError
	if errors.As(err, &exit) {
		return o.String(), e.String(), exit.ExitStatus()
	}
	if err != nil {
		t.Fatal(err)
	}
	return o.String(), e.String(), 0
}

func TestTheScreensFollowTheWindowAndLeaveTheTerminalAsItWas(t *testing.T) {
	p := open(t, 0)
	s := screens(t, p.login(api.Operator), 80, 24)
	if err := s.WindowChange(50, 200); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(patience); ; <-time.After(5 * time.Millisecond) {
		terminal := cvt.NewEmulator(200, 50)
		_, shown, _ := strings.Cut(s.screen.String(), "\x1b[2J") // what comes before asks the terminal questions
		_, _ = terminal.WriteString(shown)
		if lines := strings.Split(terminal.String(), "\n"); len(lines) == 50 && strings.Contains(lines[49], "q quit") {
			break
		} else if time.Now().After(end) {
			t.Fatalf("the fiftieth line has no keys:\n%s", terminal)
		}
	}
	if err := s.WindowChange(1<<30, 1<<31-1); err != nil { // would need more memory than there is
		t.Fatal(err)
	}
	if _, err := io.WriteString(s.keys, "q"); err != nil {
		t.Fatal(err)
	}
	s.ended(t)
	p.log.has(t, "console session ended")
}

func TestAStopEndsSessionsCleanly(t *testing.T) {
	p := open(t, 0)
	s := screens(t, p.login(api.Viewer), 80, 24)
	go p.stop()
	s.ended(t)
	s.screen.has(t, "the console of this node is stopping")
}

func TestASessionWithoutAKeyPressEnds(t *testing.T) {
	p := open(t, 2*time.Second)
	s := screens(t, p.login(api.Viewer), 80, 24)
	s.ended(t)
	s.screen.has(t, "no key was pressed for 2s")
}

// goleak finds what a client that goes away leaves.
func TestAClientThatGoesAwayLeavesNothing(t *testing.T) {
	p := open(t, 0)
	c := p.login(api.Viewer)
	screens(t, c, 80, 24)
	second := screens(t, c, 80, 24)
	if err := second.Close(); err != nil && !errors.Is(err, io.EOF) { // while the connection goes on
		t.Fatal(err)
	}
	p.log.has(t, `why="the client left"`)
	c.Close()
	p.log.has(t, "ended")
}

func TestOnlyAKeyInTheFileLetsIn(t *testing.T) {
	p := open(t, 0)
	k, other := key(t), key(t)
	refused := func(why string, auth ...ssh.AuthMethod) {
		t.Helper()
		c, err := p.dial(auth...)
		if err == nil {
			c.Close()
			t.Errorf("%s: let in", why)
			return
		}
		p.log.has(t, why)
	}
	refused("there is no "+p.keys, ssh.PublicKeys(k))
	p.let(line(k, api.Viewer, "alice"))
	refused("the key is not in the file", ssh.PublicKeys(other))
	refused("", ssh.Password("bellwether"))
	refused("", ssh.KeyboardInteractive(func(_, _ string, q []string, _ []bool) ([]string, error) { return make([]string, len(q)), nil }))
	refused("")

	// Also somebody who offers another key first, and is the one whose key it is.
	c, err := p.dial(ssh.PublicKeys(other, k))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, errs, code := run(t, c, "status"); code != 0 {
		t.Errorf("status: %d, %s", code, errs)
	}
	p.let(line(other, api.Viewer, "bob"))
	refused("the key is not in the file", ssh.PublicKeys(k))
	if _, err := c.NewSession(); err == nil || !strings.Contains(err.Error(), "is no longer authorized") {
		t.Errorf("a session of a removed key over its old connection: %v", err)
	}
	if err := os.Chmod(p.keys, 0o666); err != nil {
		t.Fatal(err)
	}
	refused("run 'chmod go-w", ssh.PublicKeys(other))
}

// TestATerminalThatHasLinesOnlyGetsLines and nothing that moves a cursor.
func TestATerminalThatHasLinesOnlyGetsLines(t *testing.T) {
	s, err := open(t, 0).login(api.Viewer).NewSession()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var out bytes.Buffer
	s.Stdout = &out
	if err := errors.Join(s.RequestPty("dumb", 24, 80, nil), s.Shell(), s.Wait()); err != nil {
		t.Fatal(err)
	}
	if text := out.String(); !strings.Contains(text, "domain example.test") || strings.Contains(text, "\x1b") {
		t.Errorf("it gets %q", text)
	}
}

// TestALadderIsFetched runs the command that the screens offer in place of files.
func TestALadderIsFetched(t *testing.T) {
	p := open(t, 0)
	c := p.login(api.Operator)
	s := screens(t, c, 80, 24)
	if _, err := io.WriteString(s.keys, ":call trace c@1\r"); err != nil {
		t.Fatal(err)
	}
	s.screen.has(t, "BYE sip:b@h") // the palette has a BYE, too
	if _, err := io.WriteString(s.keys, "x"); err != nil {
		t.Fatal(err)
	}
	const command = "call trace --pcap - c@1"
	_, port, _ := net.SplitHostPort(p.at)
	s.screen.has(t, "ssh -p "+port+" console@127.0.0.1")
	s.screen.has(t, "'"+command+"'")
	if out, errs, code := run(t, c, command); code != 0 || errs != "" || !strings.HasPrefix(out, "M<\xb2\xa1") || !strings.Contains(out, "Call-ID: c@1\r\n") {
		t.Errorf("code %d, %q, %q", code, out, errs)
	}
	if _, err := io.WriteString(s.keys, "q"); err != nil {
		t.Fatal(err)
	}
	s.ended(t)
}

func TestACommandRunsWithTheRoleOfThePerson(t *testing.T) {
	p := open(t, 0)
	c := p.login(api.Viewer)
	for _, tt := range []struct {
		command, out, errs string
		code               int
	}{
		{"", "Cluster      c1, domain example.test", "", 0},
		{"status --json", `"domain": "example.test"`, "", 0},
		{"bellwether worker list", "p1", "", 0},
		{"version", "bellwether 1.3", "", 0},
		{"worker show nobody", "", "nobody", 1},
		{"backup create /tmp/x", "", "works on the machine itself", 2},
		{"call trace c@1 --pcap /tmp/x", "", "no file is written on the node", 2},
		{"subscriber import /etc/passwd", "", "works on the machine itself", 2},
		{"node", "", "works on the machine itself", 2},
		{"front-process", "", "works on the machine itself", 2},
		{"config check", "", "works on the machine itself", 2},
		{"status --socket /tmp/other.sock", "", "no flag --socket", 2},
		{"status -c /etc/passwd", "", "no flag -c", 2},
		{`"`, "", "check its quoting", 2},
		{"sh", "", "there is no command", 2},
	} {
		out, errs, code := run(t, c, tt.command)
		if !strings.Contains(out, tt.out) || !strings.Contains(errs, tt.errs) || code != tt.code || tt.errs == "" && errs != "" {
			t.Errorf("%q: code %d, %q, %q", tt.command, code, out, errs)
		}
	}
	for _, role := range api.Roles {
		out, errs, code := run(t, p.login(role), "worker failover p1 --yes")
		if (code == 0) != role.Includes(api.Operator) {
			t.Errorf("the plan of a %s: code %d, %q, %q", role, code, out, errs)
		}
		if got := <-p.seen; got != "alice as "+string(role) {
			t.Errorf("the node was asked by %s", got)
		}
	}
}

func TestAWatchAtATerminalEndsWithCtrlC(t *testing.T) {
	p := open(t, 0)
	s, err := p.login(api.Viewer).NewSession()
	if err != nil {
		t.Fatal(err)
	}
	out := &text{}
	s.Stdout = out
	in, err := s.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.RequestPty("xterm", 24, 80, nil), s.Start("status -w")); err != nil {
		t.Fatal(err)
	}
	for i := range 5 { // nobody reads them there
		if err := s.WindowChange(24+i, 80); err != nil {
			t.Fatal(err)
		}
	}
	out.has(t, "quorum held")
	if _, err := io.WriteString(in, "\x03"); err != nil {
		t.Fatal(err)
	}
	if err := s.Wait(); err != nil {
		t.Errorf("it ended with %v", err)
	}
}

func TestNothingBesideSessionsIsServed(t *testing.T) {
	p := open(t, 0)
	c := p.login(api.Administrator)
	if conn, err := c.Dial("tcp", p.at); err == nil {
		conn.Close()
		t.Error("a port was forwarded")
	}
	if l, err := c.Listen("tcp", "127.0.0.1:0"); err == nil {
		l.Close()
		t.Error("a port listens for the client")
	}
	s, err := c.NewSession()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.RequestSubsystem("sftp"); err == nil {
		t.Error("there is a subsystem")
	}
	if err := s.Setenv("LD_PRELOAD", "x"); err == nil {
		t.Error("any variable is taken")
	}
	for _, request := range []string{"auth-agent-req@openssh.com", "x11-req"} {
		if ok, err := s.SendRequest(request, true, nil); ok || err != nil {
			t.Errorf("%s: %v, %v", request, ok, err)
		}
	}
}

func TestThereIsRoomForSoManySessions(t *testing.T) {
	p := open(t, 0)
	c := p.login(api.Viewer)
	var last *ssh.Session
	for range maxSessions {
		s, err := c.NewSession()
		if err != nil {
			t.Fatal(err)
		}
		last = s
	}
	if _, err := c.NewSession(); err == nil || !strings.Contains(err.Error(), "16 sessions are already open") {
		t.Errorf("one more: %v", err)
	}
	last.Close()
	for end := time.Now().Add(patience); ; <-time.After(5 * time.Millisecond) {
		if _, err := c.NewSession(); err == nil {
			break
		} else if time.Now().After(end) {
			t.Fatalf("after one has ended: %v", err)
		}
	}
}

func TestGarbageAndSilenceKeepNobodyOut(t *testing.T) {
	p := open(t, 0)
	connect := func() net.Conn {
		t.Helper()
		conn, err := net.DialTimeout("tcp", p.at, patience)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		if err := conn.SetDeadline(time.Now().Add(patience)); err != nil {
			t.Fatal(err)
		}
		return conn
	}
	for _, garbage := range []string{"GET / HTTP/1.0\r\n\r\n" + strings.Repeat("x", 1<<16), "SSH-2.0-x\r\n\xff\xff\xff\xff" + strings.Repeat("\xff", 1<<16), "\x00"} {
		conn := connect()
		_, _ = io.WriteString(conn, garbage) // it may close before it has all
		_ = conn.(*net.TCPConn).CloseWrite()
		_, _ = io.Copy(io.Discard, conn)
	}
	// One source may have so many connections that say nothing.
	var silent []net.Conn
	for end := time.Now().Add(patience); len(silent) < maxStrangers; {
		conn := connect()
		if _, err := io.ReadFull(conn, make([]byte, 4)); err == nil {
			silent = append(silent, conn)
		} else if time.Now().After(end) { // those before may not be gone at once
			t.Fatalf("connection %d: %v", len(silent), err)
		}
	}
	if n, err := connect().Read(make([]byte, 4)); err == nil {
		t.Errorf("one more: %d bytes", n)
	}
	silent[0].Close()
	k := key(t)
	p.let(line(k, api.Viewer, "alice"))
	for end := time.Now().Add(patience); ; <-time.After(5 * time.Millisecond) {
		c, err := p.dial(ssh.PublicKeys(k))
		if err == nil {
			c.Close()
			break
		}
		if time.Now().After(end) {
			t.Fatalf("somebody with a key: %v", err)
		}
	}
}

func TestATakenPortAndADamagedHostKeyAreSaid(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	cfg := Config{Listen: netip.MustParseAddrPort(l.Addr().String()), DataDir: t.TempDir(), Log: slog.New(slog.DiscardHandler)}
	if err := Run(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), "free the address and port, or write others") {
		t.Errorf("Run = %v", err)
	}
	if err := os.WriteFile(sshkey.HostFile(cfg.DataDir), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Run(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), "is not a private key") {
		t.Errorf("Run = %v", err)
	}
}
