package journal_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/journal"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func TestAlarmsInPictures(t *testing.T) {
	c := viewtest.Troubled()
	viewtest.Golden(t, "alarms", journal.NewAlarms(), c)
	viewtest.Golden(t, "no-alarms", journal.NewAlarms(), viewtest.Small())
	_, asks := viewtest.Fold(t, journal.NewAlarms(), &c, viewtest.Press("enter"))
	one := asks[0].(view.Open).Screen
	viewtest.Golden(t, "alarm", one, c)
	viewtest.Golden(t, "alarm-over", one, viewtest.Small())
}

func TestACauseIsListedBeforeNewerAlarms(t *testing.T) {
	c := viewtest.Small()
	c.Status.Alarms = []api.Alarm{
		{Key: "a", Code: "out_of_sync:s1", Severity: "critical", Since: c.Now, Text: "standby s1 is out of sync"},
		{Key: "b", Code: "node_down:n1", Severity: "critical", Since: c.Now.AddDate(0, 0, -1), Text: "node n1 is down"},
	}
	if lines := viewtest.Lines(journal.NewAlarms(), c, viewtest.Sizes[0]); !strings.Contains(lines[1], "node n1 is down") {
		t.Errorf("the list is\n%s", strings.Join(lines, "\n"))
	}
}

func TestWhatIsWrongWithAnAlarmIsNeverCutAway(t *testing.T) {
	c := viewtest.Troubled()
	c.Width, c.Height = 40, 6
	c.Status.Alarms = c.Status.Alarms[:1]
	c.Status.Alarms[0].WhatToDo = strings.Repeat("look at it again, then ", 30) + "call for help."
	_, asks := viewtest.Fold(t, journal.NewAlarms(), &c, viewtest.Press("enter"))
	one, _ := viewtest.Fold(t, asks[0].(view.Open).Screen, &c, viewtest.Press("G"))
	if got := strings.Join(viewtest.Lines(one, c, viewtest.Size{Width: 40, Height: 6}), " "); !strings.Contains(got, "then call for help.") {
		t.Errorf("the end of the advice is %q", got)
	}
}

func TestAnAlarmIsAcknowledgedAndThatTakenBack(t *testing.T) {
	c := viewtest.Troubled()
	src := &admintest.Source{State: c.Status}
	client := admintest.Serve(t, src)
	alarms, asks := viewtest.Fold(t, journal.NewAlarms(), &c, viewtest.Press("down"), viewtest.Press("a"))
	if call := asks[0].(view.Call); call.Changes != api.Operator {
		t.Errorf("an alarm is acknowledged by a %q", call.Changes)
	}
	alarms, said := viewtest.Answer(t, alarms, &c, client, asks)
	if said[0] != (view.Say{Text: "no_standby:s3@n1 is acknowledged"}) {
		t.Errorf("it says %v", said)
	}
	c.Status, _ = client.Status(t.Context())
	if known := c.Status.Alarms[1].Known; known == "" || c.Status.Alarms[0].Known != "" {
		t.Fatalf("the second alarm is known to %q", known)
	}
	for _, k := range alarms.Keys(&c) { // as if a colleague had done it just before the key
		if k.On[0] == "a" && k.Off != "already acknowledged by operator" {
			t.Errorf("a second a would do something: %+v", k)
		}
	}
	alarms, asks = viewtest.Fold(t, alarms, &c, viewtest.Press("r"))
	_, said = viewtest.Answer(t, alarms, &c, client, asks)
	if said[0] != (view.Say{Text: "no_standby:s3@n1 is no longer acknowledged"}) {
		t.Errorf("it says %v", said)
	}
}

func TestTheFirstAlarmStaysChosenWhenItMoves(t *testing.T) {
	c := viewtest.Troubled()
	s, _ := viewtest.Fold(t, journal.NewAlarms(), &c, view.Opened{})
	c.Status.Alarms[0].Known = "root@n1" // and stands below the other critical one
	worse := c.Status.Alarms[0]
	worse.Key, worse.Known, worse.Text = "other", "", "everything is worse"
	c.Status.Alarms = append(c.Status.Alarms, worse)
	lines := viewtest.Lines(s, c, viewtest.Sizes[0])
	if !strings.Contains(lines[1], worse.Text) || !strings.HasPrefix(lines[2], "▶ ✗ CRITICAL") {
		t.Errorf("it shows\n%s", strings.Join(lines[:4], "\n"))
	}
}

func entry(seq int) api.AuditEntry {
	return api.AuditEntry{
		Seq: uint64(seq), At: viewtest.Now.Add(time.Duration(seq-12000) * time.Second), Who: []string{"cluster", "root@n1", "alice@n2"}[seq%3],
		What: []string{"group switched", "settings set", "alarm ack"}[seq%3], Target: fmt.Sprintf("s%d", seq%9), Result: []string{"done", "done", "done", "stopped"}[seq%4],
		Detail: fmt.Sprintf("what was done to s%d for the %dth time, in some more words than fit into a narrow window", seq%9, seq), Hash: fmt.Sprintf("%064x", seq),
	}
}

// log is an audit log that ends with an entry.
func log(to int) api.AuditLog {
	l := api.AuditLog{Entries: []api.AuditEntry{}}
	for i := max(1, to-9999); i <= to; i++ {
		l.Entries = append(l.Entries, entry(i))
	}
	return l
}

func TestEventsInPictures(t *testing.T) {
	c := viewtest.Small()
	waiting, _ := viewtest.Fold(t, journal.NewEvents(), &c, view.Opened{})
	viewtest.Golden(t, "events-waiting", waiting, c)
	some, _ := viewtest.Fold(t, waiting, &c, view.Answer{Value: log(60)})
	viewtest.Golden(t, "events", some, c)
	broken := log(60)
	broken.Fault = "entry 17 was changed"
	bad, _ := viewtest.Fold(t, waiting, &c, view.Answer{Value: broken})
	viewtest.Golden(t, "events-broken", bad, c)
	_, asks := viewtest.Fold(t, some, &c, viewtest.Press("down"), viewtest.Press("enter"))
	viewtest.Golden(t, "event", asks[0].(view.Open).Screen, c)
}

func first(s view.Screen, c view.Context) string {
	return strings.Join(viewtest.Lines(s, c, viewtest.Sizes[0])[:2], "\n")
}

func TestEventsAreReadEachSecondWhileTheyAreShown(t *testing.T) {
	c := viewtest.Small()
	src := &admintest.Source{AuditTrail: log(10)}
	client := admintest.Serve(t, src)
	s, asks := viewtest.Fold(t, journal.NewEvents(), &c, view.Opened{})
	if _, more := viewtest.Fold(t, s, &c, view.Tick{}); more != nil {
		t.Errorf("it asks for %v while it waits", more)
	}
	s, _ = viewtest.Answer(t, s, &c, client, asks)
	for _, next := range []int{11, 11, 13} {
		src.AuditTrail = log(next)
		s, asks = viewtest.Fold(t, s, &c, view.Tick{})
		s, _ = viewtest.Answer(t, s, &c, client, asks)
		if got := first(s, c); !strings.Contains(got, fmt.Sprintf("the %dth time", next)) {
			t.Errorf("after entry %d it begins with %s", next, got)
		}
	}
	src.AuditTrail = log(4) // of a backup
	for range 2 {
		s, asks = viewtest.Fold(t, s, &c, view.Tick{})
		s, _ = viewtest.Answer(t, s, &c, client, asks)
	}
	if got := first(s, c); !strings.Contains(got, "the 4th time") {
		t.Errorf("after a backup was brought back it begins with %s", got)
	}
	src.Err = api.Errorf(api.Unavailable, "the node is busy")
	s, asks = viewtest.Fold(t, s, &c, view.Tick{})
	s, _ = viewtest.Answer(t, s, &c, client, asks)
	if got := first(s, c); !strings.Contains(got, "Stale since 03:02:01: the node is busy") {
		t.Errorf("without an answer it begins with %s", got)
	}
	c.Lost = "the node is gone"
	if _, asks = viewtest.Fold(t, s, &c, view.Tick{}); asks != nil {
		t.Errorf("it asks for %v without a connection", asks)
	}
}

// TestTheChosenEventStaysWhenOthersCome, and who went to none goes on to see the newest.
func TestTheChosenEventStaysWhenOthersCome(t *testing.T) {
	c := viewtest.Small()
	s, _ := viewtest.Fold(t, journal.NewEvents(), &c, view.Opened{}, view.Answer{Value: log(2)}, view.Answer{Value: log(3)})
	if _, asks := viewtest.Fold(t, s, &c, viewtest.Press("enter")); asks[0].(view.Open).Screen.Title() != "event 2" {
		t.Errorf("enter opens %s, and event 2 was chosen", asks[0].(view.Open).Screen.Title())
	}
	stayed, _ := viewtest.Fold(t, s, &c, view.Answer{Value: log(80)})
	if got := first(stayed, c); !strings.Contains(got, "the 80th time") {
		t.Errorf("after 77 more it begins with %s", got)
	}
	went, _ := viewtest.Fold(t, s, &c, viewtest.Press("down"), view.Answer{Value: log(80)})
	if _, asks := viewtest.Fold(t, went, &c, viewtest.Press("enter")); asks[0].(view.Open).Screen.Title() != "event 1" {
		t.Errorf("enter opens %s, and he went to event 1", asks[0].(view.Open).Screen.Title())
	}
}

func TestABrokenChainIsShownUntilItIsCheckedAgain(t *testing.T) {
	c := viewtest.Small()
	src := &admintest.Source{AuditTrail: log(10)}
	src.AuditTrail.Fault = "entry 3 was changed"
	client := admintest.Serve(t, src)
	s, asks := viewtest.Fold(t, journal.NewEvents(), &c, view.Opened{})
	s, _ = viewtest.Answer(t, s, &c, client, asks)
	src.AuditTrail.Fault = "" // among the newest
	for _, tt := range []struct {
		view.Msg
		shown bool
	}{{view.Tick{}, true}, {view.Opened{}, false}} {
		s, asks = viewtest.Fold(t, s, &c, tt.Msg)
		s, _ = viewtest.Answer(t, s, &c, client, asks)
		if got := first(s, c); strings.Contains(got, "DAMAGED: entry 3 was changed") != tt.shown {
			t.Errorf("after %T it begins with %s", tt.Msg, got)
		}
	}
}

// The goal is 50 ms for a key.
func BenchmarkAKeyInTenThousandEvents(b *testing.B) {
	c := viewtest.Small()
	s, _ := viewtest.Fold(b, journal.NewEvents(), &c, view.Answer{Value: log(12000)}, viewtest.Press("/"), viewtest.Type("s1"), viewtest.Press("enter"))
	for b.Loop() {
		s, _ = viewtest.Fold(b, s, &c, viewtest.Press("down"))
		s.Keys(&c) // of the footer
		s.View(&c, c.Width, c.Height)
	}
}

func TestOddTextInTheJournal(t *testing.T) {
	c := viewtest.Troubled()
	var l api.AuditLog
	for i, odd := range viewtest.Odd {
		a := &c.Status.Alarms[i%3]
		a.Text, a.WhatToDo, a.Node, a.Known = odd, odd, odd, odd
		l.Entries = append(l.Entries, api.AuditEntry{Seq: uint64(i + 1), Who: odd, What: odd, Target: odd, Result: odd, Reason: odd, Detail: odd, Hash: odd})
		l.Fault = odd
		_, asks := viewtest.Fold(t, journal.NewAlarms(), &c, viewtest.Press("enter"))
		viewtest.Check(t, asks[0].(view.Open).Screen, c)
	}
	viewtest.Check(t, journal.NewAlarms(), c)
	events, _ := viewtest.Fold(t, journal.NewEvents(), &c, view.Answer{Value: l})
	viewtest.Check(t, events, c)
}

func TestTheDetailsShowTheSelectedRow(t *testing.T) {
	c := viewtest.Troubled()
	alarms, _ := viewtest.Fold(t, journal.NewAlarms(), &c, viewtest.Press("down"))
	viewtest.Open(t, viewtest.Detail(alarms), c).Shows("s3 has no standby", "What to do", "bring node n3 back", "no_standby:s3@n1")
	events, _ := viewtest.Fold(t, journal.NewEvents(), &c, view.Answer{Value: log(5)}, viewtest.Press("down"))
	if title, lines := events.(view.Detailer).Detail(&c, 120, 20); title != "event 4" || !strings.Contains(strings.Join(lines, ""), "for the 4th time") {
		t.Errorf("the detail is %q: %q", title, lines)
	}
	for _, empty := range []view.Detailer{journal.NewAlarms(), journal.NewEvents()} {
		if title, _ := empty.Detail(&view.Context{}, 40, 20); title != "" {
			t.Errorf("an empty list has the detail %q", title)
		}
	}
}

func TestOddTextStaysTextInTheDetails(t *testing.T) {
	c, odd := viewtest.Small(), strings.Join(viewtest.Odd[:5], " ")
	c.Status.Alarms = []api.Alarm{{Key: odd, Code: odd, Severity: odd, Node: odd, Text: odd, WhatToDo: odd, Known: odd}}
	viewtest.Check(t, viewtest.Detail(journal.NewAlarms()), c)
	entry := api.AuditEntry{Seq: 1, Who: odd, What: odd, Target: odd, Result: odd, Detail: odd}
	events, _ := viewtest.Fold(t, journal.NewEvents(), &c, view.Answer{Value: api.AuditLog{Entries: []api.AuditEntry{entry}}})
	viewtest.Check(t, viewtest.Detail(events), c)
}

func TestEventsTellFailoversApartAndTheFilterFindsRawFields(t *testing.T) {
	c := viewtest.Small()
	entries := []api.AuditEntry{
		{What: "takeover", Target: "p2", Reason: "planned", Detail: "from p2 to p1, epoch 2"},
		{What: "takeover", Target: "p2", Reason: "planned", Detail: "from p1 to p2, epoch 3"},
		{What: "takeover", Target: "p2", Reason: "silent", Detail: "from p2 to p1, epoch 4"},
		{What: api.NodeGiveback, Target: "n2", Who: "root@n1", Result: "begun"},
		{What: api.NodeGiveback, Target: "n2", Who: "root@n1", Result: "done"},
		{What: "settings set", Target: "ha.giveback", Detail: "ha.giveback is manual", Result: "done"},
	}
	for i := range entries {
		entries[i].Seq, entries[i].At = uint64(i+1), c.Now
	}
	s, _ := viewtest.Fold(t, journal.NewEvents(), &c, view.Answer{Value: api.AuditLog{Entries: entries}})
	beside := viewtest.Size{Width: 65, Height: 20}
	got := strings.Join(viewtest.Lines(s, c, beside), "\n")
	for _, want := range []string{
		"p2 failed over to p1 (planned)", "p2 is active again", "p2 failed over to p1 (lease expired)",
		"n2 by root@n1: begun", "n2 by root@n1: done", "settings set: ha.giveback is manual",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in\n%s", want, got)
		}
	}
	s, _ = viewtest.Fold(t, s, &c, viewtest.Press("/"), viewtest.Type("takeover p2"))
	if got = viewtest.Lines(s, c, beside)[0]; !strings.Contains(got, "3 of 6") {
		t.Errorf("the filter shows %q", got)
	}
}

func TestAnEmptyListSaysWhyItDoesNotMoveOrSort(t *testing.T) {
	c := viewtest.Small()
	off := map[string]string{}
	for _, k := range journal.NewAlarms().Keys(&c) {
		off[k.On[0]] = k.Off
	}
	if off["down"] != "the list is empty" || off["s"] != "the list is empty" {
		t.Errorf("the keys are off for %q", off)
	}
}
