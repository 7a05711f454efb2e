//go:build integration || soak

package acceptance

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e/tshark"
	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
	"bellwether/tui/export"
)

// TestACallIsTracedOverAllHops: from phone to phone, also between workers of other
// nodes, and as a capture that tshark reads.
func TestACallIsTracedOverAllHops(t *testing.T) {
	t.Parallel()
	c := sharedCluster(t)
	users := subscribe(t, c, "traced", 2)
	a := newPhone(t, c.Node("n1"), users[0], nil)
	b := newPhone(t, c.Node("n2"), users[1], func(cfg *phone.Config) { cfg.Transport = sipmsg.TCP })
	ctx := within(t, 40*time.Second)
	var served [2]api.User
	for i, p := range []*phone.Phone{a, b} {
		err := p.Register(ctx)
		if err == nil {
			whereabouts(t, c.Nodes[0], users[i:i+1]) // a follower learns of an assignment after the phone's 200
			served[i], err = c.Nodes[0].Admin.User(ctx, users[i])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	r, err := a.Call(ctx, "sip:"+users[1]+"@"+domain, phone.CallOptions{Hold: 100 * time.Millisecond})
	if err != nil || r.Status != 200 {
		t.Fatalf("call: %+v, %v", r, err)
	}

	// The node that is asked runs no worker.
	traced := func(args ...string) string {
		t.Helper()
		var r ran
		eventually.Empty(t, soak.Timeout(20*time.Second), func() string { // a busy process does not answer in time, and is said to be missing
			r = bellwether(t, "", append([]string{"call", "trace", "--socket", c.Node("n3").AdminSocket()}, args...)...)
			return r.err
		})
		return r.out
	}
	file := filepath.Join(t.TempDir(), "call.pcap")
	trace := read[api.Trace](t, traced(r.CallID, "--json", "--pcap", file))
	hops := map[string][]string{}
	for _, m := range trace.Messages {
		what := export.Summary(m.Raw)
		if _, isRequest := strings.CutSuffix(m.Raw[:strings.Index(m.Raw, "\r\n")], " SIP/2.0"); isRequest {
			what, _, _ = strings.Cut(what, " ")
		}
		end := func(p api.Party) string {
			if p.Kind == "i-cscf" {
				return "an I-CSCF"
			}
			return export.Name(p)
		}
		hop := end(m.From) + " > " + end(m.To) + " " + m.Transport
		if !slices.Contains(hops[what], hop) { // where a machine is slow, some are repeated
			hops[what] = append(hops[what], hop)
		}
	}
	p1, s1, p2, s2 := served[0].PCSCF.Serving, served[0].SCSCF.Serving, served[1].PCSCF.Serving, served[1].SCSCF.Serving
	way := func(ends ...string) (forth, back []string) {
		for i := range len(ends) - 1 {
			transport := ""
			switch i {
			case 0:
				transport = "udp"
			case len(ends) - 2:
				transport = "tcp"
			}
			forth = append(forth, ends[i]+" > "+ends[i+1]+" "+transport)
			back = append([]string{ends[i+1] + " > " + ends[i] + " " + transport}, back...)
		}
		return forth, back
	}
	first, last := phoneEnds(t, trace)
	invite, ok := way(first, p1, s1, "an I-CSCF", s2, p2, last)
	bye, okBye := way(first, p1, s1, s2, p2, last)
	for what, want := range map[string][]string{"INVITE": invite, "200 OK (INVITE)": ok, "ACK": bye, "BYE": bye, "200 OK (BYE)": okBye} {
		if got := hops[what]; !slices.Equal(got, want) {
			t.Errorf("%s went\n%s\nwant\n%s", what, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
	out, err := tshark.Fields(t.Context(), file, "sip && !_ws.malformed", "sip.Method sip.Status-Line sip.Call-ID")
	if err != nil {
		t.Fatal(err)
	}
	var want strings.Builder
	for _, m := range trace.Messages {
		start, _, _ := strings.Cut(m.Raw, "\r\n")
		if method, _, _ := strings.Cut(start, " "); strings.HasPrefix(start, "SIP/2.0 ") {
			fmt.Fprintf(&want, "\t%s\t%s\n", start, r.CallID)
		} else {
			fmt.Fprintf(&want, "%s\t\t%s\n", method, r.CallID)
		}
	}
	if out != want.String() {
		t.Errorf("tshark reads\n%s\nwant\n%s", out, &want)
	}

	all := traced("--user", users[0], "--messages")
	answers := regexp.MustCompile(`[ ,]response="([^"]*)"`).FindAllStringSubmatch(all, -1)
	if !strings.Contains(all, "  INVITE sip:"+users[1]) {
		t.Errorf("the messages of %s lack the call:\n%s", users[0], all)
	}
	masked := 0
	for _, answer := range answers {
		switch {
		case answer[1] == "": // there was no challenge yet
		case strings.Trim(answer[1], "x") != "" || len(answer[1]) < 32:
			t.Errorf("an answer to a challenge is shown as %q", answer[1])
		default:
			masked++
		}
	}
	if masked == 0 {
		t.Error("no answer to a challenge is there")
	}
}

// phoneEnds are the addresses of who began the call and of who was called.
func phoneEnds(t *testing.T, trace api.Trace) (first, last string) {
	t.Helper()
	for _, m := range trace.Messages {
		if strings.HasPrefix(m.Raw, "INVITE ") && m.From.Worker == "" {
			first = m.From.Address
		}
		if strings.HasPrefix(m.Raw, "INVITE ") && m.To.Worker == "" {
			last = m.To.Address
		}
	}
	return first, last
}

//test:soak
func TestATraceHidesTheTextOfAnInstantMessage(t *testing.T) {
	t.Parallel()
	c := sharedCluster(t)
	n, users := c.Node("n1"), subscribe(t, c, "overheard", 2)
	phones := phonesAt(t, users, n)
	register(t, phones...)
	if _, err := phones[0].Message(within(t, 40*time.Second), "sip:"+users[1]+"@"+domain, "strictly private"); err != nil {
		t.Fatal(err)
	}
	out := does(t, "", "call", "trace", "--user", users[0], "--messages", "--json", "--socket", n.AdminSocket())
	if strings.Contains(out, "strictly private") || !strings.Contains(out, "xxxxxxxx xxxxxxx") {
		t.Errorf("the trace is %s", out)
	}
}
