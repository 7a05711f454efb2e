package calls

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/ladder/laddertest"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

// failing is a cluster with two failures and a refusal, and the trace of the refusal.
func failing() *admintest.Source {
	trace := laddertest.Refused()
	src := holding(&trace)
	hops := func(status int, workers ...string) (out []api.FailureHop) {
		for _, w := range workers {
			out = append(out, api.FailureHop{Worker: w, Status: status})
		}
		return out
	}
	const alice, bob = "sip:alice@example.org", "sip:bob@example.org"
	src.Failed = []api.Failure{
		{ID: "2", At: viewtest.Now.Add(-9 * time.Second), CallID: "silent", Method: "INVITE", From: alice, To: bob, Source: "192.0.2.7:5070",
			Status: 408, Reason: "Request Timeout", Cause: "callee timeout", Hops: hops(408, "p1", "s1", "i1", "s2", "p2"), Peer: "198.51.100.20:5060"},
		{ID: "1", At: viewtest.Now.Add(-time.Hour), CallID: "shed", Method: "REGISTER", From: bob, To: bob, Status: 503, Cause: "overload of P-CSCF p2", Hops: hops(503, "p2")},
	}
	src.Refused = []api.Failure{{ID: "3", At: viewtest.Now, CallID: "c0ffee@192.0.2.7", Method: "INVITE", From: alice, To: bob, Source: "192.0.2.7:5070",
		Status: 404, Reason: "Not Found", Cause: "unknown or barred callee", Hops: hops(404, "p1", "s1", "i1")}}
	return src
}

// withDetail opens a screen where its detail is visible.
func withDetail(t *testing.T, src *admintest.Source, s view.Screen, role api.Role) *stage {
	st := &stage{t: t, c: viewtest.Small(), node: admintest.Serve(t, src)}
	st.c.Detail, st.c.Access.Role = true, role
	st.open(s)
	return st
}

// detail is a stage that shows the detail of the top screen.
func (st *stage) detail() *stage {
	return &stage{t: st.t, c: st.c, stack: []view.Screen{viewtest.Detail(st.top())}}
}

func TestFailuresAndRefusalsAreSeparateLists(t *testing.T) {
	st := withDetail(t, failing(), New(), api.Operator)
	st.do(viewtest.Press("f"))
	st.shows("408", "callee timeout", "REGISTER", "overload of P-CSCF p2")
	st.hides("404")
	st.detail().shows("sip:alice@example.org", "408 Request Timeout", "p1 → s1 → i1 → s2 → p2 → 198.51.100.20:5060", "No messages")
	viewtest.Golden(t, "failed", st.top(), st.c)

	st.do(viewtest.Press("f"))
	st.shows("404", "unknown or barred callee")
	st.hides("408")
	viewtest.Golden(t, "failed-detail", st.detail().top(), st.c)
	if got := st.top().(view.Twin).Command(); got != "bellwether call failures --refused" {
		t.Errorf("the command is %q", got)
	}
	st.do(viewtest.Press("enter"))
	st.shows("404 Not Found", "TIME")
}

func TestTheDetailOfACallHasItsLadder(t *testing.T) {
	trace := laddertest.Call(true)
	src := holding(&trace)
	src.CallList = src.CallList[:3]
	st := withDetail(t, src, New(), api.Operator)
	st.detail().shows("sip:bob@example.org", "confirmed", "1:02:05", "p1 → s1 → i1 → s2 → p2", "n1, n2", "180 Ringing")
	viewtest.Golden(t, "call-detail", st.detail().top(), st.c)

	slow, _ := viewtest.Fold(t, st.top(), &st.c, viewtest.Press("down")) // its request is not answered
	waiting := (&stage{t: t, c: st.c, stack: []view.Screen{slow}}).detail()
	if title, _ := slow.(view.Detailer).Detail(&st.c, 40, 20); title != "+4930123 → carol@example.net" {
		t.Errorf("the title is %q", title)
	}
	waiting.shows("tel:+4930123", "loading")
	waiting.hides("180 Ringing", "alice")

	st.do(viewtest.Press("e"))
	st.detail().shows("answered", "by the callee", "Q.850;cause=16", "180 Ringing")
	viewtest.Golden(t, "ended-detail", st.detail().top(), st.c)

	trace = api.Trace{}
	st.c.Now = st.c.Now.Add(12 * time.Second)
	st.do(view.Tick{})
	st.detail().shows("180 Ringing") // which the nodes have forgotten
	st.node = api.New(filepath.Join(t.TempDir(), "down"))
	st.c.Now = st.c.Now.Add(12 * time.Second)
	st.do(view.Tick{})
	st.detail().shows("12 s old: ", "180 Ringing")
}

func TestAViewerRequestsNoTrace(t *testing.T) {
	src := failing()
	src.Traced = func(q api.TraceQuery) api.Trace {
		t.Errorf("the trace %+v is requested", q)
		return api.Trace{}
	}
	st := withDetail(t, src, NewFailed(), api.Viewer)
	st.do(viewtest.Press("down"), view.Tick{})
	st.detail().shows("overload of P-CSCF p2", "require the operator role")
}

//test:long
func TestOddNamesStayInsideTheDetails(t *testing.T) {
	odd := strings.Join(viewtest.Odd, " ")
	trace := laddertest.Call(true)
	for i, m := range trace.Messages {
		name := viewtest.Odd[i%len(viewtest.Odd)]
		trace.Messages[i].Raw = strings.NewReplacer("alice", viewtest.Odd[1], "bob", viewtest.Odd[0], "Ringing", name, "OK", name).Replace(m.Raw)
	}
	src := &admintest.Source{
		Traced:   func(api.TraceQuery) api.Trace { return trace },
		CallList: []api.Call{{CallID: odd, From: odd, To: viewtest.Odd[1], State: odd, POrig: odd}},
		Records:  []api.CallRecord{{ID: "1", CallID: odd, From: odd, To: viewtest.Odd[2], Outcome: odd, Reason: odd, Codec: odd}},
		Failed:   []api.Failure{{ID: "1", CallID: odd, Method: viewtest.Odd[0], From: odd, Status: 200, Reason: odd, Cause: odd, Peer: odd}},
	}
	for _, s := range []view.Screen{New(), newEnded(), NewFailed()} {
		st := withDetail(t, src, s, api.Operator)
		viewtest.Check(t, st.detail().top(), st.c)
		viewtest.Check(t, st.top(), st.c)
	}
}
