//go:build soak

package chaos

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"bellwether/appliance/test/e2e/sipp"
	"bellwether/controller/api"
	"bellwether/cscf/hss/digest"
	"bellwether/packaging/eventually"
)

// pairExpires is the lifetime of a pair's bindings, in seconds. It is short, because a
// phone changes its P-CSCF again only after its binding at the previous one has expired.
const pairExpires = 15

// sippPair is a caller and a callee. Each has a process and a port, because users behind
// one port share a P-CSCF. Every two seconds both register, and a call of three seconds begins.
type sippPair struct {
	id             int
	caller, callee *sipp.Run
}

func (p *sippPair) users() (caller, callee string) {
	return fmt.Sprint("caller", p.id), fmt.Sprint("callee", p.id)
}

func (p *sippPair) subscribers() (all []api.NewSubscriber) {
	caller, callee := p.users()
	for _, impi := range []string{caller + "@" + domain, callee + "@" + domain} {
		all = append(all, api.NewSubscriber{
			IMPI: impi, Realm: domain, Identities: []api.Identity{{URI: "sip:" + impi}},
			HA1: api.Credentials{MD5: digest.HA1(digest.MD5, impi, domain, password)},
		})
	}
	return all
}

func (b *bed) startPair(p *sippPair, proxy netip.Addr) {
	caller, callee := p.users()
	// sipp ignores what precedes /// when it matches a Call-ID.
	register := strings.ReplaceAll(b.scenario("register.xml"), "[call_id]", "register///[call_id]")
	call := strings.NewReplacer("[field1]", callee, `milliseconds="200"`, `milliseconds="3000"`).Replace(b.scenario("answer_uac.xml"))
	_, call, _ = strings.Cut(call, "<send")
	answer := filepath.Join(b.TempDir(), "answer.xml")
	b.must(os.WriteFile(answer, []byte(b.scenario("answer_uas.xml")), 0o600))

	run := func(user, scenario string, port int, args ...string) *sipp.Run {
		row := fmt.Sprintf("%s;[authentication username=%[1]s@%s password=%s];%d", user, domain, password, pairExpires)
		return b.sippAt(proxy, scenario, port, []string{row}, append(args, "-mp", fmt.Sprint(4*port))...)
	}
	// sipp has no transactions, and would take a retransmission for an error.
	const repeat = "-r 1 -rp 2000 -l 100 -default_behaviors all,-abortunexp -trace_msg -message_file messages"
	port := 5100 + 2*p.id
	b.finish(run(callee, register, port, "-m", "1"), "the first registration of "+callee, false)
	p.callee = run(callee, register, port, append(strings.Fields(repeat), "-oocsf", answer)...)
	p.caller = run(caller, strings.Replace(register, "</scenario>", "<send"+call, 1), port+1, strings.Fields(repeat)...)
}

// finishPair ends a pair and checks its counters.
func (b *bed) finishPair(p *sippPair) {
	caller, callee := p.users()
	b.finish(p.caller, "registrations and calls of "+caller, true)
	// The messages are checked first: at its exit the callee sends a BYE in each ended call.
	b.eachOnce(p.callee)
	b.noRefusal(p)
	b.finish(p.callee, "registrations of "+callee, true)
}

// noRefusal allows no failure response but a challenge.
func (b *bed) noRefusal(p *sippPair) {
	for _, r := range []*sipp.Run{p.caller, p.callee} {
		text, err := os.ReadFile(filepath.Join(r.Dir, "messages"))
		b.must(err)
		for _, m := range timedFailure.FindAllSubmatch(text, -1) {
			if string(m[1]) != "401" {
				b.Errorf("a failure response at %s", m[0])
				break
			}
		}
	}
}

var timedFailure = regexp.MustCompile(`[\d:.]+\n.*\n\nSIP/2.0 ([3-6]\d\d)(?s:.*?)\r\n\r\n`)

// waitForCalls waits until each pair has completed another call.
func (b *bed) waitForCalls(pairs []*sippPair) {
	before := map[*sippPair]sipp.Stats{}
	for _, p := range pairs {
		before[p], _ = p.caller.Stats() // none in the first second
	}
	for _, p := range pairs {
		b.noRefusal(p)
		eventually.NoError(b, sippEnds, func() error {
			now, err := p.caller.Stats()
			if err == nil && now.Successful == before[p].Successful {
				err = fmt.Errorf("pair %d completes no call after %d", p.id, now.Successful)
			}
			return err
		})
	}
}

func (b *bed) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}
