package frontproc

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/report/trace"
	"bellwether/cscf/sipmsg"
)

// hops answers questions for messages with some, and remembers the question.
func hops(node string, asked *trace.Query, list ...trace.Message) func(context.Context, string, []byte) ([]byte, error) {
	return func(_ context.Context, method string, payload []byte) ([]byte, error) {
		if method != rpc.Trace {
			return nil, nil
		}
		*asked = trace.Query{}
		if err := rpc.Decode(payload, asked); err != nil {
			return nil, err
		}
		return rpc.Encode(rpc.TraceReply{Node: node, Messages: list}), nil
	}
}

func TestATraceIsPutTogetherFromAllNodes(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		w, groups := n.serving()
		n.add(subscriber("alice", "tel:+4930111"))
		second := n.over(n.remote("n2", 2))
		second.hello("n2")
		began := time.Now()
		for _, c := range []state.Command{
			{PutNode: &state.Node{Name: "n2", ClusterAddr: "127.0.0.9:7400", Service: n.host(2), P: 5060, I: 4060, S: 6060}},
			{PutWorker: &state.Worker{ID: "s2", Kind: state.SCSCF, Node: "n2"}},
			{SetPartner: &state.SetPartner{Worker: "s1", Partner: "s2"}},
			{Takeover: &state.Takeover{Group: groups[state.SCSCF], From: "s1", To: "s2", Epoch: 1, Reason: state.Operator, Forced: true, At: began.Add(time.Millisecond).UnixMilli()}},
			{Takeover: &state.Takeover{Group: groups[state.SCSCF], From: "s2", To: "s1", Epoch: 2, Reason: state.Operator, Forced: true, At: began.Add(2 * time.Millisecond).UnixMilli()}},
		} {
			if r := second.propose(c); r.Err != nil {
				t.Fatal(r.Err)
			}
		}
		raw := func(via string) []byte {
			return []byte("MESSAGE sip:b@h SIP/2.0\r\n" + via + "From: <sip:a@h>\r\nTo: <sip:b@h>\r\nCall-ID: c\r\nCSeq: 1 MESSAGE\r\nContent-Length: 2\r\n\r\n\xff!")
		}
		const phone, hop = "Via: SIP/2.0/TLS h;branch=a\r\n", "Via: SIP/2.0/UDP h;branch=b\r\n"
		local, remote := netip.MustParseAddrPort("192.0.2.1:5061"), netip.MustParseAddrPort("[2001:db8::7]:40000")
		var asked, second2 trace.Query
		w.answers(hops("n1", &asked,
			trace.Message{At: began, To: "p1", Transport: sipmsg.TLS, Local: local, Remote: remote, Raw: raw(phone)},
			trace.Message{At: began.Add(time.Millisecond), From: "p1", To: "s2", Raw: raw(hop + phone)},
		))
		// The clock of n2 is late.
		second.answers(hops("n2", &second2, trace.Message{At: began.Add(-time.Second), From: "s2", To: "i1", Raw: raw("Via: SIP/2.0/UDP h;branch=c\r\n" + hop + phone)}))

		got, err := n.admin.Trace(t.Context(), api.TraceQuery{CallID: "c"})
		if err != nil || got.More || got.Silent != 0 {
			t.Fatalf("%+v, %v", got, err)
		}
		var lines []string
		for _, m := range got.Messages {
			lines = append(lines, fmt.Sprint(m.Node, " ", m.Transport, " ", m.From, " > ", m.To))
			if string(m.Wire()[len(m.Wire())-2:]) != "\xff!" || !strings.HasSuffix(m.Raw, "\uFFFD!") {
				t.Errorf("a body that is no text became %q and %q", m.Raw, m.Wire())
			}
		}
		p1 := "p1 p-cscf " + netip.AddrPortFrom(n.host(1), 5060).String()
		want := []string{
			"n1 tls {  " + remote.String() + "} > {p1 p-cscf " + local.String() + "}",
			"n1  {" + p1 + "} > {s2 s-cscf " + netip.AddrPortFrom(n.host(2), 6060).String() + "}",
			"n2  {s2 s-cscf " + netip.AddrPortFrom(n.host(2), 6060).String() + "} > {i1 i-cscf " + netip.AddrPortFrom(n.host(1), 4060).String() + "}",
		}
		if !slices.Equal(lines, want) {
			t.Errorf("the hops are\n%s\nwant\n%s", strings.Join(lines, "\n"), strings.Join(want, "\n"))
		}
		if i := slices.IndexFunc(got.Events, func(e api.TraceEvent) bool { return strings.HasPrefix(e.Text, "group of s1 failed over from s1 to s2") }); i < 0 {
			t.Errorf("the events are %+v", got.Events)
		}
		if !strings.Contains(fmt.Sprint(got.Events), "group of s1 is at its home worker again: from s2 to s1") {
			t.Errorf("the events %+v lack the giveback", got.Events)
		}

		if got, err = n.admin.Trace(t.Context(), api.TraceQuery{User: "alice", Limit: 2}); err != nil || len(got.Messages) != 2 || !got.More || got.Messages[0].From.Worker != "p1" {
			t.Errorf("the newest two are %+v, %v", got, err)
		}
		ids := []string{"sip:alice@ims.test", "tel:+4930111"}
		nodes, _ := n.admin.Nodes(t.Context())
		for _, node := range nodes { // a phone may write a service address for the domain
			ids = append(ids, "sip:alice@"+node.Service)
		}
		if !slices.Equal(asked.Users, ids) || asked.Limit != 2 || asked.CallID != "" {
			t.Errorf("the worker processes are asked for %+v", asked)
		}
		_, err = n.admin.Trace(t.Context(), api.TraceQuery{User: "sip:"})
		refusedWith(t, err, api.Invalid, "not an identity")

		second.answers(never)
		if got, err = n.admin.Trace(t.Context(), api.TraceQuery{CallID: "c"}); err != nil || len(got.Messages) != 2 || got.Silent != 1 {
			t.Errorf("without an answer of n2: %+v, %v", got, err)
		}
		w.answers(never)
		_, err = n.admin.Trace(t.Context(), api.TraceQuery{CallID: "c"})
		refusedWith(t, err, api.Unavailable, "2 worker processes")
	})
}

func TestATraceTellsWhoLed(t *testing.T) {
	simulate(t, func(t *testing.T) {
		before := time.Now()
		n := start(t, Options{})
		w, _ := n.serving()
		w.answers(hops("n1", new(trace.Query), trace.Message{At: before, From: "p1", To: "s1"}, trace.Message{At: time.Now(), From: "s1", To: "p1"}))
		got, err := n.admin.Trace(t.Context(), api.TraceQuery{CallID: "c"})
		if err != nil || !slices.ContainsFunc(got.Events, func(e api.TraceEvent) bool { return strings.HasSuffix(e.Text, "n1 is the leader") }) {
			t.Errorf("the events are %+v, %v", got.Events, err)
		}
	})
}
