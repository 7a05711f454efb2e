//go:build soak

package chaos

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/sipp"
	"bellwether/controller/api"
	"bellwether/cscf/hss/digest"
)

// sippEnds is how long sipp may take to end the calls that it has begun.
const sippEnds = 60 * time.Second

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
func (b *bed) sipp(scenario string, port int, rows []string, args ...string) *sipp.Run {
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
func (b *bed) sippAt(proxy netip.Addr, scenario string, port int, rows []string, args ...string) *sipp.Run {
	b.Helper()
	if len(rows) > 0 {
		args = slices.Concat(args, []string{"-auth_uri", domain, netip.AddrPortFrom(proxy, 5060).String()})
	}
	return sipp.Play(b, scenario, netip.AddrPortFrom(address(phonesAt), uint16(port)), rows, args...)
}

// finish lets the calls end that have begun, if now is true, waits for the end
// and reports what did not go as the scenario says.
func (b *bed) finish(r *sipp.Run, what string, now bool) {
	b.Helper()
	if now {
		if err := r.Cmd.Process.Signal(syscall.SIGUSR1); err != nil {
			b.Errorf("%s: %v", what, err)
		}
	}
	if !r.EndsWithin(sippEnds) {
		b.Errorf("%s: no end within %v", what, sippEnds)
	}
	s, err := r.Stats()
	b.Logf("%s: %d of %d went as they should", what, s.Successful, s.Created)
	if err != nil || s.Created == 0 || s.Successful != s.Created {
		b.Errorf("%s: %+v, %v, %v\n%s", what, s, err, r.Wait(), r.Errors())
	}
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
func (b *bed) noFailureResponse(r *sipp.Run) {
	text, err := os.ReadFile(filepath.Join(r.Dir, "messages"))
	if found := failureResponse.Find(text); err != nil || found != nil {
		b.Errorf("a failure response, or %v:%s", err, found)
	}
}

var ringingResponse = regexp.MustCompile(`(?s)\nSIP/2.0 180 .*?\nCall-ID: (\S+)`)

// ringing wants a 180 for 99 % of the calls. A 180 is not retransmitted (RFC 3261
// §13.3.1.1), so one that is inside a process when that is killed is lost.
func (b *bed) ringing(r *sipp.Run) {
	text, err := os.ReadFile(filepath.Join(r.Dir, "messages"))
	stats, statsErr := r.Stats()
	made := stats.Created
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
func (b *bed) eachOnce(r *sipp.Run) {
	text, err := os.ReadFile(filepath.Join(r.Dir, "messages"))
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
