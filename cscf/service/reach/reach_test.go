package reach

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/sipmsg"
)

// office has the users 1 to 9.
func office(t testing.TB, more ...state.Command) *state.State {
	var users []state.Subscriber
	for user := range strings.SplitSeq("123456789", "") {
		users = append(users, state.Subscriber{IMPI: user, Identities: []state.Identity{{URI: uriOf(user, "x")}}})
	}
	st, results := state.New().Apply(1, append([]state.Command{{RaiseSchema: &state.RaiseSchema{To: state.Version}}, {PutSubscribers: &state.PutSubscribers{Subscribers: users}}}, more...))
	for _, r := range results {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	return st
}

func group(number string, members ...state.Target) state.Command {
	return state.Extension{Number: number, Group: &state.RingGroup{Members: members, Strategy: state.RingAll, RingSeconds: 5}}.Put()
}

func TestTheWayOfACallIsBounded(t *testing.T) {
	cmds := []state.Command{group("60", "61"), group("61", "62"), group("62", "9")}
	for user := 1; user < 8; user++ {
		cmds = append(cmds, state.MMTel{IMPI: fmt.Sprint(user), ForwardAlways: state.Target(fmt.Sprint(user + 1))}.Put())
	}
	st := office(t, cmds...)
	for number, want := range map[string]Hop{
		"1":  {MaxDiversions, "at once", "7", "skipped: too many diversions"},
		"3":  {MaxDiversions - 1, "at once", "8", "user"},
		"60": {MaxGroupDepth, "at once", "62", "refused with 480"},
		"61": {1, "at once", "9", "user, for 5 s"},
	} {
		if hops := (Call{State: st, Domain: "x"}).Explain(uriOf(number, "x")); hops[len(hops)-1] != want {
			t.Errorf("%s goes %v, want %v at the end", number, hops, want)
		}
	}
}

func FuzzWhatAPhoneSends(f *testing.F) {
	f.Add("*722", `Diversion: "a, b" <sip:2@x>;counter=99999999999, <tel:1>`)
	f.Add("%2A67%2B49", "Contact: <sip:*721@x>, <sip:2@192.0.2.1>")
	f.Add("*3", "Route: <sip:x;hunt=1-2-3-true>")
	st := office(f, group("60", "1", "2"))
	f.Fuzz(func(t *testing.T, user, header string) {
		m, err := sipmsg.Parse([]byte("INVITE sip:" + user + "@x SIP/2.0\r\nVia: SIP/2.0/UDP a;branch=z9hG4bK1\r\nFrom: <sip:1@x>;tag=1\r\nTo: <sip:2@x>\r\n" +
			"Call-ID: 1\r\nCSeq: 1 INVITE\r\nP-Asserted-Identity: <sip:1@x>\r\n" + header + "\r\n\r\n"))
		if err != nil {
			return
		}
		c, moved := CallOf(st, "x", m, time.Time{}), m.Response(302, "", "2")
		for contact := range m.Values(sipmsg.Contact) {
			moved.Add(sipmsg.Contact, contact)
		}
		c.Redirection(home.Network{Domain: "x"}, c.Caller, moved)
		if code := DialledCode(st, "x", m); code != "" && !WithholdOnce(m, code) {
			if o := c.ApplyCode(m, code); o.Command != nil && o.Command.Validate() != nil {
				t.Errorf("%q gives a command that the state refuses", code)
			}
		}
		showGroup(m, `"Sales" \`)
		if _, err := sipmsg.Parse(m.Bytes()); err != nil || len(c.Diverters) > MaxDiversions {
			t.Errorf("%d diversions, %v:\n%s", len(c.Diverters), err, m.Bytes())
		}
	})
}
