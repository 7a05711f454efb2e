package app

import (
	"fmt"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/viewtest"
)

// crowded is a cluster of 64 workers, a million users, 20,000 calls and as many
// entries in its log as it keeps. Of the users only some are there: a screen gets no
// more than pages of them.
func crowded(t testing.TB) *window {
	large := viewtest.Large()
	s := large.Status
	src := &admintest.Source{State: s}
	for i := range 3000 {
		impi := fmt.Sprintf("user%06d@example.org", i)
		p := api.Serving{Home: fmt.Sprintf("p%d", 1+i%20), Serving: "p1"}
		src.Registered = append(src.Registered, api.User{Identity: "sip:" + impi, IMPI: impi, Identities: []string{"sip:" + impi}, PCSCF: p, SCSCF: p})
	}
	for i := range 20_000 {
		src.CallList = append(src.CallList, api.Call{CallID: fmt.Sprintf("%08x-3c26700f1aa2@192.0.2.7", i), From: fmt.Sprintf("sip:user%06d@example.org", i),
			To: fmt.Sprintf("sip:user%06d@example.org", i+1), State: "confirmed", Started: viewtest.Now.Add(-time.Hour), POrig: "p1", SOrig: "s1", STerm: "s2", PTerm: "p2"})
	}
	for i := range 10_000 {
		src.AuditTrail.Entries = append(src.AuditTrail.Entries, api.AuditEntry{Seq: uint64(i + 1), At: viewtest.Now.Add(time.Duration(i-10_000) * time.Minute), Who: "root@n1",
			What: "worker failover", Target: fmt.Sprintf("p%d", 1+i%20), Result: "done", Detail: "outage 3.2 ms, 312 users, 17 calls", Hash: fmt.Sprint(i)})
	}
	for i := range 500 {
		s.Alarms = append(s.Alarms, api.Alarm{Code: "no_standby", Severity: "warning", Node: "n1", Since: viewtest.Now, Key: fmt.Sprint("no_standby:", i),
			Text: fmt.Sprintf("the group of s%d has no standby", i), WhatToDo: "bring its node back, or add a worker of its kind on another node"})
	}
	s.Users, s.Calls = 1_000_000, 20_000
	w := newWindow(t, admintest.Serve(t, src), &s)
	w.m.c.Ring = viewtest.NewRing(20, 0)
	w.tell(tea.WindowSizeMsg{Width: 200, Height: 50}, newsMsg{History: large.History})
	w.answer()
	return w
}

// BenchmarkKey is what a key costs on each page of a crowded cluster, up to the text
// of the window.
func BenchmarkKey(b *testing.B) {
	w := crowded(b)
	for _, t := range tabs() {
		b.Run(t.name(), func(b *testing.B) {
			w.t = b
			w.press("1", t.key)
			w.answer()
			for n := 0; b.Loop(); n++ {
				w.press(map[bool]string{true: "j", false: "k"}[n%400 < 200])
				w.m.View()
			}
		})
	}
	b.Run("filter", func(b *testing.B) {
		w.t = b
		w.press("8")
		w.answer()
		w.press("/")
		for n := 0; b.Loop(); n++ {
			w.press(map[bool]string{true: "p", false: "1"}[n%2 == 0])
			w.m.View()
			if n%2 == 1 {
				w.press("esc", "/")
			}
		}
		w.press("esc")
	})
	b.Run("palette", func(b *testing.B) {
		w.t = b
		w.press("5")
		w.answer()
		w.press(":")
		for n := 0; b.Loop(); n++ {
			w.press("w")
			w.m.View()
			if n%4 == 3 {
				w.press("esc", ":")
			}
		}
		w.press("esc")
	})
}

// BenchmarkSecond is what a second costs in which nobody does anything.
func BenchmarkSecond(b *testing.B) {
	w := crowded(b)
	for _, t := range tabs() {
		b.Run(t.name(), func(b *testing.B) {
			w.t = b
			w.press("1", t.key)
			w.answer()
			s := w.m.c.Status
			for b.Loop() {
				w.wait()
				w.m.View()
				w.tell(newsMsg{Status: &s, At: w.at})
				w.m.View()
			}
		})
	}
}
