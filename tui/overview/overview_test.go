package overview

import (
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/router"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func text(s view.Screen, c view.Context) string {
	return strings.Join(viewtest.Lines(s, c, viewtest.Size{Width: c.Width, Height: c.Height}), "\n")
}

//test:long
func TestPictures(t *testing.T) {
	troubled := viewtest.Troubled()
	troubled.Events = Changes(viewtest.Small().Status, troubled.Status, viewtest.Now)
	viewtest.Golden(t, "healthy", New(router.New()), viewtest.Small())
	viewtest.Golden(t, "troubled", New(router.New()), troubled)
	viewtest.Golden(t, "large", New(router.New()), viewtest.Large())
	viewtest.Golden(t, "changing", New(router.New()), viewtest.Changing())
}

func TestPanelsFillTheRoom(t *testing.T) {
	for nodes := range 8 {
		c := viewtest.Large()
		c.Status.Nodes = c.Status.Nodes[:nodes]
		for w := 80; w <= 240; w += 7 {
			h := 20 + w*3%38
			lines := New(nil).View(&c, w, h)
			short := slices.IndexFunc(lines, func(l string) bool { return draw.Width(l) != w || !strings.ContainsAny(draw.Plain(l), "│╮╯") })
			if len(lines) != h || short >= 0 {
				t.Fatalf("%d nodes in %dx%d: %d lines, and line %d is short:\n%s", nodes, w, h, len(lines), short, strings.Join(lines, "\n"))
			}
		}
	}
}

//test:long
func TestNamesFromTheWireAreHarmless(t *testing.T) {
	for _, odd := range viewtest.Odd {
		c := viewtest.Troubled()
		s := &c.Status
		s.Nodes[0].Name, s.Nodes[0].Service, s.Nodes[2].Holder = odd, odd, odd
		s.Alarms[0].Text, s.Alarms[0].WhatToDo = odd, odd
		for i := range 3 {
			s.Workers[i] = api.Worker{ID: odd, Kind: odd, Node: odd, Serving: odd, Standby: odd, Mode: odd, Connected: true}
		}
		s.Workers[6].Serving = odd
		c.Events = []view.Event{{Cell: draw.Text(odd)}}
		viewtest.Check(t, New(router.New()), c)
	}
}

func TestKeysAndClicksSelectTheNodeOfAPlan(t *testing.T) {
	for _, tt := range []struct {
		name    string
		cluster view.Context
		steps   []view.Msg
		want    string
	}{
		{"the first node is selected at the start", viewtest.Small(), nil, "n1"},
		{"the selection wraps around", viewtest.Small(), []view.Msg{viewtest.Press("left")}, "n3"},
		{"a click selects a card", viewtest.Small(), []view.Msg{viewtest.Point("192.0.2.102")}, "n2"},
		{"a click selects a row", viewtest.Large(), []view.Msg{viewtest.Point("192.0.2.104")}, "n4"},
		{"a click selects a row of a scrolled table", viewtest.Large(), []view.Msg{viewtest.Press("left"), viewtest.Point("192.0.2.118")}, "n18"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tt.cluster.Height = 24
			_, asks := viewtest.Fold(t, New(nil), &tt.cluster, append(tt.steps, viewtest.Press("F"))...)
			if want := (view.Plan{Request: api.PlanRequest{Kind: api.NodeFailover, Target: tt.want}}); len(asks) != 1 || asks[0] != view.Ask(want) {
				t.Errorf("F asks for %+v, want %+v", asks, want)
			}
		})
	}
}

func TestNoOtherNodeTakesThePlaceOfARemovedOne(t *testing.T) {
	c := viewtest.Small()
	s, _ := viewtest.Fold(t, New(nil), &c, view.News{})
	c.Status.Nodes = c.Status.Nodes[1:]
	s, _ = viewtest.Fold(t, s, &c, view.News{})
	for _, k := range s.Keys(&c) {
		if k.Role != "" && k.Off == "" {
			t.Errorf("%s (%s) is on", k.On, k.Help)
		}
	}
}

func TestTheFailuresAreOpenedFromTheirGraph(t *testing.T) {
	c := viewtest.Small()
	for _, step := range []view.Msg{viewtest.Press("f"), viewtest.Point("Failures/s")} {
		_, asks := viewtest.Fold(t, New(router.New()), &c, step)
		if len(asks) != 1 || asks[0].(view.Open).Screen.Title() != router.New().Title() {
			t.Errorf("%v asks for %+v", step, asks)
		}
	}
}

func TestEventsComeOnceAndInOrder(t *testing.T) {
	c := viewtest.Small()
	entry := func(seq uint64, ago time.Duration, what, target, reason, detail string) api.AuditEntry {
		return api.AuditEntry{Seq: seq, At: c.Now.Add(-ago), What: what, Target: target, Reason: reason, Detail: detail, Result: "done"}
	}
	node := &admintest.Source{AuditTrail: api.AuditLog{Entries: []api.AuditEntry{entry(1, 9*time.Second, "ban add", "192.0.2.9", "", "")}}}
	s, asks := New(nil).Update(&c, view.Opened{})
	s, _ = viewtest.Answer(t, s, &c, admintest.Serve(t, node), asks)
	if _, asks = s.Update(&c, view.News{}); len(asks) > 0 {
		t.Error("the audit log is read again, though nothing has happened")
	}

	troubled := viewtest.Troubled().Status
	c.Events, c.Status = Changes(c.Status, troubled, c.Now.Add(-5*time.Second)), troubled
	node = &admintest.Source{AuditTrail: api.AuditLog{Entries: append(node.AuditTrail.Entries,
		entry(2, 4*time.Second, "takeover", "s3", "silent", "from s3 to s1, epoch 5"),
		entry(3, time.Second, "takeover", "s3", "planned", "from s1 to s3, epoch 6"),
		entry(4, 0, api.NodeGiveback, "n3", "", "a step; another (moves 3 users); outage 8.1 ms"))}}
	s, asks = s.Update(&c, view.News{})
	s, _ = viewtest.Answer(t, s, &c, admintest.Serve(t, node), asks)
	got, last := text(s, c), -1
	for _, want := range []string{"ban add 192.0.2.9", "n3 is down", "192.0.2.103 moved to n1", "s3 failed over to s1 (lease expired)", "s3 is active again", "done, outage 8.1 ms"} {
		if at := strings.Index(got, want); at <= last || strings.Count(got, want) != 1 {
			t.Errorf("%q is missing, repeated or out of order:\n%s", want, got)
		} else {
			last = at
		}
	}
}

func TestAnElectionIsNoLossOfQuorum(t *testing.T) {
	before, now := viewtest.Small().Status, viewtest.Troubled().Status
	now.Quorum, now.Leader = false, ""
	lost := func(e view.Event) bool { return strings.Contains(e.Text, "quorum") }
	if slices.ContainsFunc(Changes(before, now, viewtest.Now), lost) {
		t.Error("the quorum is lost with two of three nodes up")
	}
	if now.Nodes[1].Connected = false; !slices.ContainsFunc(Changes(before, now, viewtest.Now), lost) {
		t.Error("the quorum is not lost with one of three nodes up")
	}
}

func TestANodeThatStartsGivesNoAddressBack(t *testing.T) {
	before, now := viewtest.Troubled().Status, viewtest.Troubled().Status
	now.Nodes[2].Service, now.Nodes[2].Holder = "", ""
	if got := slices.Concat(Changes(before, now, viewtest.Now), Changes(now, before, viewtest.Now)); len(got) > 0 {
		t.Errorf("the events are %v", got)
	}
}

func TestTheCauseComesBeforeTheAlarmsThatFollow(t *testing.T) {
	c := viewtest.Small()
	for _, code := range []string{"unserved:s1", "node_down:n2", "no_quorum"} {
		c.Status.Alarms = append(c.Status.Alarms, api.Alarm{Code: code, Text: code, Severity: "critical"})
	}
	got := text(New(nil), c)
	if quorum, down := strings.Index(got, "no_quorum"), strings.Index(got, "node_down"); quorum < 0 || quorum > down || down > strings.Index(got, "unserved") {
		t.Errorf("the alarms are in another order:\n%s", got)
	}
}

func TestTheProgressOfASpreadIsShown(t *testing.T) {
	c := viewtest.Small()
	c.Status.Spread = &api.Spread{Remaining: 1200, Rate: 100}
	if got := text(New(nil), c); !strings.Contains(got, "users: 1200 to move") {
		t.Errorf("the overview lacks the users that remain:\n%s", got)
	}
}

func TestABacklogIsShown(t *testing.T) {
	c := viewtest.Small()
	c.Width, c.Height = 80, 24
	c.Status.Backlog = (&api.Backlog{Waiting: 1000, LongestMS: 6400}).With(&api.Backlog{Waiting: 200, LongestMS: 1500})
	if got := text(New(nil), c); !strings.Contains(got, "backlog: 1200 wait, up to 6 s") {
		t.Errorf("the overview lacks the backlog:\n%s", got)
	}
}

func TestACardNamesTheFaultOfItsNode(t *testing.T) {
	c := viewtest.Small()
	c.Width, c.Height = 80, 24
	c.Status.Nodes[1].Fitness = &api.Fitness{Level: "failed", Faults: []api.Fault{{Part: "link", Level: "failed", Alarm: "link_down"}}}
	if got := text(New(nil), c); strings.Count(got, "link down") != 1 {
		t.Errorf("one card should say link down:\n%s", got)
	}
}

// troubledAs is the troubled cluster with its nodes renamed, and the default IDs of their workers.
func troubledAs(prefix string) view.Context {
	c := viewtest.Troubled()
	node := func(name *string) { *name = strings.Replace(*name, "n", prefix, 1) }
	worker := func(id *string) {
		if *id != "" {
			*id = prefix + (*id)[1:] + "-" + (*id)[:1]
		}
	}
	for i := range c.Status.Nodes {
		node(&c.Status.Nodes[i].Name)
		node(&c.Status.Nodes[i].Holder)
	}
	for i := range c.Status.Workers {
		w := &c.Status.Workers[i]
		node(&w.Node)
		worker(&w.ID)
		worker(&w.Serving)
		worker(&w.Standby)
	}
	return c
}

func TestACardCutsNoStateOff(t *testing.T) {
	for _, prefix := range []string{"n", "pbx", "pbx-berlin-"} {
		c := troubledAs(prefix)
		for w := minCardWidth; w <= 60; w++ {
			rows := map[string]bool{}
			for _, n := range c.Status.Nodes {
				for _, line := range card(&c, n, w-4, 20)[2:] {
					line = strings.TrimSpace(draw.Plain(line))
					if strings.HasSuffix(line, "…") || line != "" && rows[n.Name+line] {
						t.Errorf("the card of %s in %d columns has %q, cut off or twice", n.Name, w, line)
					}
					rows[n.Name+line] = true
				}
			}
		}
	}
	if c := troubledAs("n"); !strings.Contains(draw.Plain(strings.Join(New(nil).View(&c, 80, 21), "\n")), "n3-p  failed over → n1 ") {
		t.Errorf("80 columns do not say where n3-p is served:\n%s", strings.Join(New(nil).View(&c, 80, 21), "\n"))
	}
}
