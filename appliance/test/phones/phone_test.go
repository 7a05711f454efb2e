//go:build integration || soak

package phones

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/process"
	"bellwether/packaging/soak"
)

// outputLines is how much of each phone's output a failed test prints.
const outputLines = 600

// timeout guards each step against a hang.
var timeout = soak.Timeout(20 * time.Second)

// account is what the owner of a phone types in.
type account struct {
	user, password, server string
	transport              string // udp, tcp or tls
}

// state is what a phone reports of its registration or of a call.
type state string

const (
	ready        state = "ready" // the program has started
	registered   state = "registered"
	incoming     state = "incoming"
	ringing      state = "ringing"
	established  state = "established"  // also after a hold
	acknowledged state = "acknowledged" // the ACK of its 200 has arrived
	holding      state = "holding"      // its own re-INVITE was answered
	held         state = "held"         // by the peer
	ended        state = "ended"
	released     state = "released" // its BYE was answered with 200
)

// event is a state of the call with a peer, given by its user name.
type event struct {
	state state
	peer  string
}

// driver works the keys of one kind of phone. All but dial act on the call with peer.
type driver interface {
	dial(t *testing.T, peer string)
	answer(t *testing.T, peer string)
	hold(t *testing.T, peer string)
	resume(t *testing.T, peer string)
	transfer(t *testing.T, peer, target string)
	hangUp(t *testing.T, peer string)
}

// phone is a running softphone.
type phone struct {
	driver
	account
	kind string

	mu      sync.Mutex
	events  []event       // reported, and not yet awaited
	output  []string      // of the program
	changed chan struct{} // capacity 1
}

func newPhone(kind string, a account) *phone {
	return &phone{account: a, kind: kind, changed: make(chan struct{}, 1)}
}

func (p *phone) String() string { return p.kind + " " + p.user }

// log keeps a line for the report of a failed test.
func (p *phone) log(line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.output = append(p.output, time.Now().Format("04:05.000 ")+line)
}

func (p *phone) report(s state, peer string) {
	p.log("=> " + string(s) + " " + peer)
	p.mu.Lock()
	p.events = append(p.events, event{s, peer})
	p.mu.Unlock()
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

// await waits until the phone reports a state of its call with peer.
func (p *phone) await(t *testing.T, s state, peer string) {
	t.Helper()
	deadline := time.After(timeout)
	for !p.dequeue(event{s, peer}) {
		select {
		case <-p.changed:
		case <-deadline:
			t.Fatalf("%v did not report %q within %v", p, strings.TrimSpace(string(s)+" "+peer), timeout)
		}
	}
}

func (p *phone) dequeue(e event) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.events, e)
	if i >= 0 {
		p.events = slices.Delete(p.events, i, i+1)
	}
	return i >= 0
}

// forget drops what the phone has reported of its calls with peer.
func (p *phone) forget(peer string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.events = slices.DeleteFunc(p.events, func(e event) bool { return e.peer == peer })
}

// trace reads the SIP messages that a phone prints, for the two things that neither
// phone reports otherwise: a received ACK, and the 200 to its BYE.
type trace struct{ startLine, from, to, cseq string }

var startLine = regexp.MustCompile(`^(SIP/2.0 \d{3} |[A-Z]+ \S+ SIP/2.0$)`)

func (m *trace) parse(p *phone, line string) {
	name, value, _ := strings.Cut(line, ":")
	switch {
	case startLine.MatchString(line):
		*m = trace{startLine: line}
	case name == "From":
		m.from = userOf(value)
	case name == "To":
		m.to = userOf(value)
	case name == "CSeq":
		m.cseq = value
	case line == "":
		if strings.HasPrefix(m.startLine, "ACK ") && m.from != p.user {
			p.report(acknowledged, m.from)
		}
		if strings.HasPrefix(m.startLine, "SIP/2.0 200 ") && strings.HasSuffix(m.cseq, " BYE") && m.from == p.user {
			p.report(released, m.to)
		}
		*m = trace{}
	}
}

// options give each line of the output of the phone's program to parse.
func (p *phone) options(t *testing.T, prefix []string, parse func(line string)) process.Options {
	t.Cleanup(func() {
		if t.Failed() {
			p.mu.Lock()
			defer p.mu.Unlock()
			t.Logf("end of the output of %v:\n%s", p, strings.Join(p.output[max(0, len(p.output)-outputLines):], "\n"))
		}
	})
	var message trace
	return process.Options{Name: p.String(), Prefix: prefix, Quiet: true, OnLine: func(line string) {
		parse(line)
		message.parse(p, line)
	}}
}

// userOf returns the user part of the first SIP URI in s.
func userOf(s string) string {
	_, rest, _ := strings.Cut(s, "sip:")
	user, _, _ := strings.Cut(rest, "@")
	return user
}

func writeFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	file := filepath.Join(dir, name)
	must(t, os.MkdirAll(filepath.Dir(file), 0o700))
	must(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

func run(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
