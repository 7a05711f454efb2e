//go:build integration || soak

package ring

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"text/template"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/process"
	"bellwether/appliance/test/e2e/sipp"
	"bellwether/appliance/test/e2e/sites"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// failures are the statuses that the scenarios log. sipp knows no ranges.
var failures = []int{400, 403, 404, 408, 480, 481, 482, 483, 487, 500, 503, 504}

// sippRun is one process, which runs a scenario once for each of its users against one PN.
type sippRun struct {
	*sipp.Run
	at        *sites.Site
	pid       int // of the PN, at the start
	transport string
	address   netip.AddrPort
	users     []string
}

// outcome is how a scenario ended for a user.
type outcome struct {
	user, status string // the final status, or "timeout"
	// Of a call that was answered and ended:
	contact  string
	answered time.Time
}

// startSipp runs a scenario at a rate a second. In a call the next of the users is the caller.
func (b *bed) startSipp(t *testing.T, scenario string, at *sites.Site, transport string, users []string, rate int) *sippRun {
	t.Helper()
	b.ports += 10
	s := &sippRun{at: at, pid: at.PID(), transport: transport, address: netip.AddrPortFrom(b.address, b.ports), users: users}
	var text strings.Builder
	must(t, template.Must(template.ParseFiles(filepath.Join("testdata", scenario))).Execute(&text, failures))
	fields, next, atOnce := "SEQUENTIAL\n", 0, len(users)
	if scenario == "call.xml" {
		next, atOnce = 1, 20 // so a slow machine gets fewer calls a second
	}
	for i, user := range users {
		sender := users[(i+next)%len(users)]
		fields += fmt.Sprintf("%s;[authentication username=%s password=%s];%[2]s\n", user, sender, e2e.Password)
	}
	answer, err := filepath.Abs("testdata/answer.xml")
	must(t, err)
	// sipp has no transactions, so a late retransmission must not end a scenario.
	args := strings.Fields(fmt.Sprintf(
		"-sf %s -inf fields.csv -t %c1 -i %v -p %d -cp %d -mp %d -r %d -m %d -l %d -default_behaviors none -recv_timeout %d "+
			"-trace_logs -log_file outcomes -trace_err -error_file errors %v:5060",
		scenario, strings.ToLower(transport)[0], b.address, b.ports, b.ports+1, b.ports+2, rate, len(users), atOnce, responseTimeout.Milliseconds(), at))
	o := process.Options{Dir: e2e.Dir(t), Prefix: b.phones.Prefix(), Quiet: true}
	s.Run = sipp.Start(b.t, o, process.Files{scenario: text.String(), "fields.csv": fields}, append(args, "-oocsf", answer)...)
	return s
}

func (s *sippRun) String() string { return fmt.Sprintf("sipp at %v over %s", s.at, s.transport) }

func (s *sippRun) contact(user string) string {
	return fmt.Sprintf("sip:%s@%v;transport=%s", user, s.address, s.transport)
}

// outcomes returns those that are logged so far.
func (s *sippRun) outcomes() (all []outcome) {
	for line := range strings.Lines(s.File("outcomes")) {
		var o outcome
		var seconds, microseconds float64
		if n, _ := fmt.Sscan(line, &o.user, &o.status, &o.contact, &seconds, &microseconds); n >= 2 && strings.HasSuffix(line, "\n") {
			o.answered = time.Unix(int64(seconds), int64(microseconds)*1000)
			all = append(all, o)
		}
	}
	return all
}

// acknowledged returns the users that have got a 200.
func (s *sippRun) acknowledged() (users []string) {
	for _, o := range s.outcomes() {
		if o.status == "200" {
			users = append(users, o.user)
		}
	}
	return users
}

// contacts returns the contact of each user that has got a 200.
func (s *sippRun) contacts() map[string]string {
	all := map[string]string{}
	for _, user := range s.acknowledged() {
		all[user] = s.contact(user)
	}
	return all
}

// await waits for a number of outcomes, or for the end of sipp, as after the loss of its connection.
func (s *sippRun) await(t *testing.T, n int) []outcome {
	t.Helper()
	eventually.NoError(t, 2*soak.HangTimeout, func() error {
		if got := len(s.outcomes()); got < n && s.Running() {
			return fmt.Errorf("%v has %d of %d outcomes\n%s", s, got, n, s.Errors())
		}
		return nil
	})
	return s.outcomes()
}
