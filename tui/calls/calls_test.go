package calls

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func cluster() *admintest.Source {
	src := &admintest.Source{CallList: []api.Call{
		{CallID: "c0ffee@192.0.2.7", From: "sip:alice@example.org", To: "sip:bob@example.org", State: "confirmed", Started: viewtest.Now.Add(-3725 * time.Second), POrig: "p1", SOrig: "s1", I: "i1", STerm: "s2", PTerm: "p2"},
		{CallID: "b", From: "tel:+4930123", To: "sip:carol@example.net", State: "ringing", Started: viewtest.Now.Add(-7 * time.Second), POrig: "p3", SOrig: "s3"},
		{CallID: "c", From: "sip:dave@example.org", To: "sip:alice@example.org", State: "trying", Started: viewtest.Now.Add(time.Second)},
	}}
	for i, odd := range viewtest.Odd {
		src.CallList = append(src.CallList, api.Call{CallID: odd, From: odd, To: odd, State: "ringing", Started: viewtest.Now.Add(time.Duration(-i) * time.Hour), PTerm: odd})
	}
	src.Records = []api.CallRecord{
		{ID: "1", CallID: "c0ffee@192.0.2.7", From: "sip:alice@example.org", To: "sip:bob@example.org", End: viewtest.Now.Add(-time.Minute), Answer: viewtest.Now.Add(-2 * time.Minute), Duration: 61.4, Status: 200, Outcome: "answered", EndedBy: "callee", Reason: "Q.850;cause=16", Workers: []string{"p1", "s1", "s2"}},
		{ID: "2", CallID: "busy", From: "sip:bob@example.org", To: "sip:carol@example.org", End: viewtest.Now.Add(-50 * time.Hour), Status: 486, Outcome: "refused"},
	}
	return src
}

func TestCallsAreListed(t *testing.T) {
	st := newStage(t, cluster(), New())
	st.shows("alice", "bob", "confirmed", "1:02:05", "p1 s1 i1 s2 p2", "carol@example.net", "0:07", "0:00")
	viewtest.Golden(t, "calls", st.top(), st.c)

	st.c.Now = st.c.Now.Add(5 * time.Second)
	st.shows("1:02:10")
}

func TestEndedCallsTellWhy(t *testing.T) {
	st := newStage(t, cluster(), New())
	st.do(viewtest.Press("e"))
	st.shows("answered", "1:01", "callee", "Q.850;cause=16", "refused 486", "2026-05-02 01:02")
	viewtest.Golden(t, "ended", st.top(), st.c)
}

func TestNoCalls(t *testing.T) {
	st := newStage(t, &admintest.Source{}, New())
	st.shows("No calls in progress")
	for _, k := range st.top().Keys(&st.c) {
		if k.On[0] == "enter" && k.Off == "" {
			t.Error("the ladder of no call can be opened")
		}
	}
	st.do(viewtest.Press("e"))
	st.shows("No call records")
}

func TestCommandsOpenLadders(t *testing.T) {
	st := newStage(t, cluster(), New())
	var words []string
	for _, x := range st.top().(Calls).Commands(&st.c) {
		words = append(words, strings.Join(append([]string{x.Words, x.Takes}, x.Names...), " "))
		if x.With == nil {
			continue
		}
		if title := x.With("7").(view.Open).Screen.Title(); title != "call 7" && title != "messages of 7" {
			t.Errorf("%s 7 opens %q", x.Words, title)
		}
	}
	if got := fmt.Sprint(words[:3]); got != "[call trace CALL-ID call trace --user IDENTITY call trace CALL-ID c0ffee@192.0.2.7]" {
		t.Errorf("the commands are %s", got)
	}
}

func TestManyCallsAreWindowed(t *testing.T) {
	src := &admintest.Source{}
	for i := range 2000 {
		src.CallList = append(src.CallList, api.Call{CallID: fmt.Sprintf("id%04d", i), From: fmt.Sprintf("sip:u%04d@example.org", i), To: "sip:bob@example.org", State: "confirmed", Started: viewtest.Now.Add(time.Duration(i) * time.Millisecond)})
	}
	st := newStage(t, src, New())
	st.shows("2000 in all", "u0000")
	st.hides("u0099")
	for range 20 {
		st.do(viewtest.Press("pgdown"))
	}
	st.shows("▶ u0700")
	st.do(viewtest.Press("S"))
	st.shows("DURATION▲", "▶ u1999")
	st.do(viewtest.Press("/"), viewtest.Type("U0042"))
	st.shows("▶ u0042", "1 in all")
}

// TestACallThatEndsCanBeOpened: what is chosen stays until another call is.
func TestACallThatEndsCanBeOpened(t *testing.T) {
	src := cluster()
	src.CallList = src.CallList[:3] // the oldest first: alice, carol, dave
	st := newStage(t, src, New())
	st.do(viewtest.Press("down"))
	st.shows("▶ +4930123")
	src.CallList = slices.Delete(slices.Clone(src.CallList), 1, 2)
	for range 2 {
		st.c.Now = st.c.Now.Add(time.Minute)
		st.do(view.Tick{})
		st.shows("▶ +4930123  carol@example.net  ended", "2 in all")
	}
	viewtest.Golden(t, "hung-up", st.top(), st.c)
	st.do(viewtest.Press("enter"))
	if got := st.top().Title(); got != "call b" {
		t.Errorf("enter opens %q", got)
	}
	st.stack = st.stack[:1]
	st.do(viewtest.Press("down"))
	st.c.Now = st.c.Now.Add(time.Minute)
	st.do(view.Tick{})
	st.shows("▶ dave")
	st.hides("ended")
}

func TestEndedCallsHaveTheirLegsAndFilters(t *testing.T) {
	rang := api.CallRecord{ID: "1", CallID: "c", From: "tel:+4940123", To: "sip:alice@example.org", End: viewtest.Now, Outcome: "cancelled", TrunkIn: "acme", Dialled: "+4930555"}
	talked, missed := rang, rang
	talked.ID, talked.Callee, talked.Outcome, talked.Answer, talked.Duration = "2", "sip:bob@example.org", "answered", viewtest.Now, 75
	missed.ID, missed.Outcome, missed.AnsweredBy = "3", "answered", "mailbox"
	src := cluster()
	src.Recorded = func(q api.CallRecordQuery) api.CallRecordPage {
		calls := []api.EndedCall{{CallRecord: talked, Legs: []api.CallRecord{rang, talked}}, {CallRecord: missed, Missed: true, Legs: []api.CallRecord{missed}}}
		if q.Trunk != "" {
			calls = nil
		} else if q.Missed {
			calls = calls[1:]
		}
		return api.CallRecordPage{Calls: calls, Filtered: true}
	}
	st := newStage(t, src, newEnded())
	viewtest.Golden(t, "legs", st.top(), st.c)
	st.do(viewtest.Press("M"))
	st.shows("missed, mailbox")
	st.hides("bob")
	trunks := view.Answer{Name: trunksCall, Value: []api.Trunk{{}}}
	trunks.Value.([]api.Trunk)[0].Name = "other"
	st.do(trunks)
	st.shows("No missed calls of trunk other.")
	st.do(trunks, viewtest.Press("M"))
	st.shows("bob")
}

func TestACallNamesWhoHasAnsweredForItsNumber(t *testing.T) {
	src := cluster()
	src.CallList = []api.Call{
		{CallID: "a", From: "sip:35@192.0.2.1", To: "sip:60@example.org", Callee: "sip:22@example.org", State: "confirmed"},
		{CallID: "b", From: "sip:conf=70@example.org", To: "sip:21@example.org", Callee: "sip:21@example.org", State: "confirmed"},
		{CallID: "c", From: "tel:+4930123", To: "sip:23@example.org", AnsweredBy: "mailbox", State: "confirmed"},
	}
	for i := range src.CallList {
		src.CallList[i].Started = viewtest.Now.Add(time.Duration(i-3) * time.Minute)
	}
	st := newStage(t, src, New())
	st.shows("60 → 22", "23 → mailbox")
	viewtest.Golden(t, "answered", st.top(), st.c)
}
