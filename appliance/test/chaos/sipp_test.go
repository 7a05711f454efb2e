//go:build soak

package chaos

import (
	"encoding/csv"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/hss/digest"
)

// sippEnds is how long sipp may take to end the calls that it has begun.
const sippEnds = 60 * time.Second

// sipp is a process of sipp: a peer that knows nothing of us. Its scenarios are
// those of the acceptance tests.
type sipp struct {
	*exec.Cmd
	dir   string
	ended chan struct{}
	err   error // valid when ended is closed
}

// amidFaults lets a scenario take what a takeover may bring: a challenge anew,
// since the new server cannot know what the nonce was used for, provisional
// responses once more or not at all (ringing counts those), and a BYE whose
// answer was lost (RFC 3261 §17.2.2).
var amidFaults = strings.NewReplacer("acceptance.test", domain,
	`<recv request="BYE"/>`+"\n<send>", `<label id="9"/><recv request="BYE"/><send next="9">`,
	`<recv response="180"/>`, `<recv response="180" optional="true"/>`,
	`<recv response="200" next="2"/>`, `<recv response="401" optional="true" next="1"/><recv response="200" next="2"/>`,
	`<recv response="200" rrs="true"/>`, `<recv response="100" optional="true"/><recv response="180" optional="true"/><recv response="200" rrs="true"/>`)

// sipp starts a scenario behind a port of the phones. With rows it begins calls,
// so many a second; without it waits for them.
func (b *bed) sipp(scenario string, port int, rows []string, args ...string) *sipp {
	b.Helper()
	return b.sippAt(address(serviceAt+1), b.scenario(scenario), port, rows, args...)
}

func (b *bed) scenario(file string) string {
	b.Helper()
	text, err := os.ReadFile(filepath.Join("..", "acceptance", "testdata", file))
	if err != nil {
		b.Fatal(err)
	}
	return amidFaults.Replace(string(text))
}

// sippAt is sipp with a proxy and the text of a scenario.
func (b *bed) sippAt(proxy netip.Addr, scenario string, port int, rows []string, args ...string) *sipp {
	b.Helper()
	r := &sipp{dir: b.TempDir(), ended: make(chan struct{})}
	for name, text := range map[string]string{
		"scenario.xml": scenario,
		"fields.csv":   "SEQUENTIAL\n" + strings.Join(rows, "\n") + "\n",
	} {
		if err := os.WriteFile(filepath.Join(r.dir, name), []byte(text), 0o600); err != nil {
			b.Fatal(err)
		}
	}
	args = append([]string{
		"-sf", "scenario.xml", "-i", address(phonesAt).String(), "-p", strconv.Itoa(port), "-bind_local", "-nostdin",
		"-trace_stat", "-stf", "figures.csv", "-fd", "1", "-trace_err", "-error_file", "errors",
	}, args...)
	if len(rows) > 0 {
		args = append(args, "-auth_uri", domain, "-inf", "fields.csv", netip.AddrPortFrom(proxy, 5060).String())
	}
	r.Cmd = exec.CommandContext(b.Context(), "sipp", args...)
	r.Dir = r.dir
	r.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := r.Start(); err != nil {
		b.Fatal(err)
	}
	go func() {
		r.err = r.Wait()
		close(r.ended)
	}()
	b.Cleanup(func() {
		_ = r.Process.Kill() // it may have ended
		<-r.ended
	})
	return r
}

// finish lets the calls end that have begun, if now is true, waits for the end
// and reports what did not go as the scenario says.
func (b *bed) finish(r *sipp, what string, now bool) {
	b.Helper()
	if now {
		if err := r.Process.Signal(syscall.SIGUSR1); err != nil {
			b.Errorf("%s: %v", what, err)
		}
	}
	select {
	case <-r.ended:
	case <-time.After(sippEnds):
		_ = r.Process.Kill()
		<-r.ended
		b.Errorf("%s: no end within %v", what, sippEnds)
	}
	made, good, err := r.figures()
	b.Logf("%s: %d of %d went as they should", what, good, made)
	if err != nil || made == 0 || good != made {
		text, _ := os.ReadFile(filepath.Join(r.dir, "errors")) // there is none without a complaint
		b.Errorf("%s: %d of %d, %v, %v\n%.3000s", what, good, made, err, r.err, text)
	}
}

// figures are how many calls sipp made, and how many went as they should.
func (r *sipp) figures() (made, good int, err error) {
	text, err := os.ReadFile(filepath.Join(r.dir, "figures.csv"))
	if err != nil {
		return 0, 0, err
	}
	in := csv.NewReader(strings.NewReader(string(text)))
	in.Comma, in.FieldsPerRecord = ';', -1
	lines, err := in.ReadAll()
	if err != nil || len(lines) < 2 {
		return 0, 0, errors.Join(err, fmt.Errorf("%d lines of statistics", len(lines)))
	}
	last := lines[len(lines)-1]
	for name, to := range map[string]*int{"TotalCallCreated": &made, "SuccessfulCall(C)": &good} {
		i := slices.Index(lines[0], name)
		if i < 0 || i >= len(last) {
			return 0, 0, fmt.Errorf("the statistics have no %s", name)
		}
		if *to, err = strconv.Atoi(last[i]); err != nil {
			return 0, 0, err
		}
	}
	return made, good, nil
}

// TestACallGeneratorNoticesNothing lets sipp register and call at a rate, as
// subscribers who know nothing but MD5, while things break.
func TestACallGeneratorNoticesNothing(t *testing.T) {
	b := startFull(t, small)
	const callerPort, calleePort, registrarPort, registrants = 5090, 5091, 5092, 20
	users := []string{"sippcaller", "sippcallee"}
	for i := range registrants {
		users = append(users, fmt.Sprintf("sipp%02d", i))
	}
	var all []api.NewSubscriber
	row := map[string]string{}
	for _, u := range users {
		impi := u + "@" + domain
		all = append(all, api.NewSubscriber{
			IMPI: impi, Realm: domain, Identities: []api.Identity{{URI: "sip:" + impi}},
			HA1: api.Credentials{MD5: digest.HA1(digest.MD5, impi, domain, password)},
		})
		row[u] = fmt.Sprintf("%s;[authentication username=%s password=%s];3600", u, impi, password)
	}
	if _, err := b.Nodes[0].Admin.ImportSubscribers(t.Context(), all); err != nil {
		t.Fatal(err)
	}
	for u, port := range map[string]int{"sippcaller": callerPort, "sippcallee": calleePort} {
		b.finish(b.sipp("register.xml", port, []string{row[u]}, "-m", "1"), "the registration of "+u, false)
	}
	if t.Failed() {
		return
	}
	var rows []string
	for _, u := range users[2:] {
		rows = append(rows, row[u])
	}
	// sipp has no transactions: it would end a call in which the INVITE, or a response
	// to it, is retransmitted after the 200. Its messages are judged afterwards.
	absorb := []string{"-default_behaviors", "all,-abortunexp", "-trace_msg", "-message_file", "messages"}
	callee := b.sipp("answer_uas.xml", calleePort, nil, absorb...)
	calls := b.sipp("answer_uac.xml", callerPort, []string{"sippcaller;sippcallee"}, append(absorb, "-r", "30", "-m", "100000")...)
	registrations := b.sipp("register.xml", registrarPort, rows, "-r", "5", "-m", "100000")
	b.each(t, []named{
		{"a worker process is killed", func() fault { return b.killProcess(0, "worker") }},
		{"a front process is killed", func() fault { return b.killProcess(0, "front") }},
		{"another worker process is killed", func() fault { return b.killProcess(1, "worker") }},
		{"a node is killed", func() fault { return b.killNode(2) }},
		{"a worker process stands still", func() fault { return b.freezeProcesses(0, "worker") }},
	})
	b.finish(registrations, "registrations by sipp", true)
	b.finish(calls, "calls by sipp", true)
	b.eachOnce(callee)
	b.ringing(calls)
	b.noFailureResponse(calls)
}

var failureResponse = regexp.MustCompile(`(?s)\nSIP/2.0 [3-6].*?\r\n\r\n`)

// noFailureResponse wants no response of 300 or more among the messages of sipp.
func (b *bed) noFailureResponse(r *sipp) {
	text, err := os.ReadFile(filepath.Join(r.dir, "messages"))
	if found := failureResponse.Find(text); err != nil || found != nil {
		b.Errorf("a failure response, or %v:%s", err, found)
	}
}

var ringingResponse = regexp.MustCompile(`(?s)\nSIP/2.0 180 .*?\nCall-ID: (\S+)`)

// ringing wants a 180 for 99 % of the calls. A 180 is not retransmitted (RFC 3261
// §13.3.1.1), so one that is inside a process when that is killed is lost.
func (b *bed) ringing(r *sipp) {
	text, err := os.ReadFile(filepath.Join(r.dir, "messages"))
	made, _, statsErr := r.figures()
	rang := map[string]bool{}
	for _, m := range ringingResponse.FindAllStringSubmatch(string(text), -1) {
		rang[m[1]] = true
	}
	b.Logf("%d of %d calls had a 180", len(rang), made)
	if err := errors.Join(err, statsErr); err != nil || len(rang)*100 < made*99 {
		b.Errorf("%d of %d calls had a 180, want 99 %%: %v", len(rang), made, err)
	}
}

var received = regexp.MustCompile(`(?s)\n(INVITE|BYE) sip:.*?\nVia: ([^\r]+).*?\nCall-ID: (\S+)`)

// eachOnce wants every request that came to sipp twice to be of one transaction
// (RFC 3261 §17.2.3).
func (b *bed) eachOnce(r *sipp) {
	text, err := os.ReadFile(filepath.Join(r.dir, "messages"))
	vias := map[string]string{}
	for _, m := range received.FindAllStringSubmatch(string(text), -1) {
		request := m[1] + " of " + m[3]
		if was, again := vias[request]; again && was != m[2] {
			b.Errorf("the %s came by %s and by %s", request, was, m[2])
		}
		vias[request] = m[2]
	}
	if len(vias) == 0 {
		b.Errorf("no request came to the callee: %v", err)
	}
}
