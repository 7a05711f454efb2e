//go:build integration || soak

package acceptance

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
)

// The callee's phone is busy, then out of service, then silent. The last two requests are
// counted and listed as failures; the first and an emergency call only among the refusals.
func TestAFailedCallIsFoundFromItsCounter(t *testing.T) {
	t.Parallel()
	// No other test adds to this cluster's counter. A transaction times out after 6.4 s.
	c := start(t, usual, func(s *localcluster.Spec) { s.SIP = append(s.SIP, "t1_ms: 100") })
	node := c.Nodes[2] // neither phone's
	caller, called := pairOf(t, c, "failed", "udp")
	counted := func() uint64 {
		st, err := node.Admin.Status(within(t, time.Minute))
		if err != nil {
			t.Fatal(err)
		}
		return st.Traffic.Failures
	}
	eventually.Empty(t, time.Minute, func() string { // a node counts from a worker's first report on
		u, err := node.Admin.User(within(t, time.Minute), caller.uri())
		if err != nil {
			return err.Error()
		}
		if w, err := node.Admin.Worker(within(t, time.Minute), u.PCSCF.Serving); err != nil || w.Traffic.Messages == 0 {
			return fmt.Sprintf("no report of the caller's P-CSCF %q: %v", u.PCSCF.Serving, err)
		}
		return ""
	})
	before := counted()

	busy := caller.call("INVITE", called.uri())
	called.answer(called.requested("INVITE"), 486)
	caller.refused(busy, 486)
	emergency := caller.call("INVITE", "sip:112@"+domain)
	caller.refused(emergency, 380)
	message := caller.call("MESSAGE", called.uri())
	called.answer(called.requested("MESSAGE"), 503)
	caller.expect(message, 500)
	unanswered := caller.call("INVITE", called.uri())
	resp, ok := caller.within(time.Minute, to(unanswered, 408))
	if !ok {
		t.Fatalf("no 408 to the caller, but %s", caller.received())
	}
	caller.hop("ACK", unanswered, resp.Message)

	eventually.Empty(t, time.Minute, func() string {
		if n := counted() - before; n != 2 {
			return fmt.Sprintf("the counter grew by %d, want 2", n)
		}
		return ""
	})
	list := func(flags ...string) (text string, got []string) {
		text, asJSON := cli(t, node, append([]string{"call", "failures", "--match", caller.user}, flags...)...)
		for _, f := range read[api.FailurePage](t, asJSON).Failures {
			got = append(got, fmt.Sprintf("%s %s %s>%s %d, %d hops to %s: %s", f.CallID, f.Method, f.From, f.To, f.Status, len(f.Hops), f.Peer, f.Cause))
		}
		return text, got
	}
	entry := func(callID, method string, status int, cause string) string {
		return fmt.Sprintf("%s %s %s>%s %d, 5 hops to %s: %s", callID, method, caller.uri(), called.uri(), status, called.local, cause)
	}
	// A reply lacks the records of a node that is slow to answer, so each query is repeated.
	wantList := func(printed string, want []string, flags ...string) {
		t.Helper()
		eventually.Empty(t, time.Minute, func() string {
			if text, got := list(flags...); !slices.Equal(got, want) || !strings.Contains(text, printed) {
				return fmt.Sprintf("the list with %q is\n%q, want\n%q, printed as\n%s", flags, got, want, text)
			}
			return ""
		})
	}
	want := []string{
		entry(unanswered.CallID(), "INVITE", 408, "callee timeout"),
		entry(message.CallID(), "MESSAGE", 500, "callee out of service"),
	}
	wantList("callee timeout", want)
	wantList("callee busy", []string{
		fmt.Sprintf("%s INVITE %s>sip:112@%s 380, 1 hops to : emergency calls are not served", emergency.CallID(), caller.uri(), domain),
		entry(busy.CallID(), "INVITE", 486, "callee busy"),
	}, "--refused")
	var next string
	eventually.Empty(t, time.Minute, func() string {
		_, first := cli(t, node, "call", "failures", "--match", caller.user, "--limit", "1")
		if next = read[api.FailurePage](t, first).Next; next == "" {
			return "no second page after " + first
		}
		return ""
	})
	wantList("callee out of service", want[1:], "--after", next)

	eventually.Empty(t, time.Minute, func() string {
		_, asJSON := cli(t, node, "call", "trace", unanswered.CallID())
		if !slices.ContainsFunc(read[api.Trace](t, asJSON).Messages, func(m api.TraceMessage) bool {
			return strings.HasPrefix(m.Raw, "SIP/2.0 408 ") && m.To.Address == caller.local
		}) {
			return "the trace lacks the 408 to the caller: " + asJSON
		}
		return ""
	})
	if n := counted() - before; n != 2 {
		t.Errorf("the counter grew by %d in the end, want 2", n)
	}
}
