package app

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"bellwether/controller/admin"
	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/ladder/laddertest"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

// FuzzWindow lets anything happen to the UI: whatever comes, in whatever order, and
// whatever the node answers, no line is wider than the window and no picture higher,
// and nothing panics.
//
//test:long -run ^seed#0$
func FuzzWindow(f *testing.F) {
	f.Add([]byte("\x00\x01F\x02\x03\x04\x05"), "alice")
	f.Add([]byte("\x07w4\x00\x00?\x01:\x01wor\x01\x1b"), "\x1b]8;;http://x\x07click\x1b[31m\u202eevil\t\r\n")
	f.Add([]byte("\x06\x00\x01\x01/\x01x\x00\x05\xff\xff"), "日本語ทดสอบالعربية"+strings.Repeat("e\u0301\u0301\u0301\u0301", 80))
	for page := range byte(9) { // each with its answers, its first row opened, and a paste into what takes text
		f.Add([]byte{0, 5, 1, '1' + page - ' ', 8, 0, 8, 0, 2, 0, 8, 0, 8, 0, 1, '/' - ' ', 6, 0, 2, 0, 1, ':' - ' ', 6, 0}, "sip:\u202ealice@example.org\x1b[2J")
	}
	for i := range uint64(len(viewtest.Odd)) {
		f.Add(hours(rand.New(rand.NewPCG(i, 7))), viewtest.Odd[i])
	}
	f.Fuzz(func(t *testing.T, steps []byte, text string) {
		if len(steps) > 200 || len(text) > 2000 {
			return
		}
		synctest.Test(t, func(t *testing.T) {
			w := &window{t: t, m: New(t.Context(), Config{Client: inMemory(t, admin.Handler(strange(text))), Env: []string{"LANG=C.UTF-8"}, NoFiles: "they would stay"}), at: time.Now()}
			for i := 0; i < len(steps); i += 2 {
				arg := byte(0)
				if i+1 < len(steps) {
					arg = steps[i+1]
				}
				w.at = w.at.Add(time.Duration(arg) * 100 * time.Millisecond)
				w.tell(w.message(steps[i], arg, text)...)
				if len(w.m.layers) > 50 {
					return
				}
				check(t, w.m)
			}
		})
	})
}

// hours are steps as of somebody who works with the UI: mostly keys that do something,
// and answers to them.
func hours(r *rand.Rand) []byte {
	const keys = "12345678990FFBDPRLyaedixcrbwft/!:?sSTt"
	steps := []byte{0, byte(1 + r.IntN(70)), 39, byte(40 + r.IntN(160))} // a cluster, and a window of 39 lines
	for len(steps) < 200 {
		switch r.IntN(8) {
		case 0, 1:
			steps = append(steps, 1, keys[r.IntN(len(keys))]-' ')
		case 2, 3:
			steps = append(steps, 2, byte(r.IntN(256)))
		case 4, 5, 6:
			steps = append(steps, 8, byte(r.IntN(210)))
		case 7:
			steps = append(steps, byte(r.IntN(256)), byte(r.IntN(256)))
		}
	}
	return steps
}

// message makes something of every kind that the UI can get.
func (w *window) message(kind, arg byte, text string) []tea.Msg {
	special := []rune{tea.KeyEnter, tea.KeyEscape, tea.KeyUp, tea.KeyDown, tea.KeyLeft, tea.KeyRight, tea.KeyTab, tea.KeyPgUp, tea.KeyPgDown, tea.KeyHome, tea.KeyEnd, tea.KeyBackspace, tea.KeyDelete, tea.KeySpace}
	one := func(m tea.Msg) []tea.Msg { return []tea.Msg{m} }
	switch kind % 9 {
	case 0:
		return one(newsMsg{Status: crowd(int(arg), text), At: w.at, History: viewtest.Small().History[arg:], Access: api.Access{Role: api.Roles[int(arg)%len(api.Roles)]}})
	case 1:
		return one(tea.KeyPressMsg{Code: rune(arg%95) + ' ', Text: string(rune(arg%95) + ' ')})
	case 2:
		return one(tea.KeyPressMsg{Code: special[int(arg)%len(special)]})
	case 3:
		return one(tea.WindowSizeMsg{Width: int(arg), Height: int(kind)})
	case 4:
		return one(tickMsg(w.at))
	case 5:
		return one(newsMsg{Lost: text})
	case 6:
		return one(tea.PasteMsg{Content: text})
	case 7:
		return one(tea.MouseClickMsg{X: int(arg), Y: int(kind) % 50, Button: tea.MouseLeft})
	}
	all := w.asked()
	if len(all) == 0 {
		return nil
	}
	k := all[int(arg)%len(all)]
	if arg > 200 {
		return one(answerMsg{layer: k.layer, of: w.m.calls.under[k], Answer: view.Answer{Name: k.name, Err: errors.New(text)}})
	}
	var got []tea.Msg
	for _, a := range w.ask(k) {
		got = append(got, a)
	}
	return got
}

// strange is a node that says text wherever it can.
func strange(text string) *admintest.Source {
	now := time.Now()
	serving := api.Serving{Home: text, Serving: "p1"}
	src := &admintest.Source{
		State: *crowd(5, text), Silent: []string{text}, SilentWorkers: 1, TrialEnd: now.Add(time.Minute),
		Banned:     []api.Ban{{Prefix: netip.MustParsePrefix("192.0.2.0/24"), Reason: text, Since: now, Node: text, Automatic: true}},
		SettingOf:  []api.Setting{{Name: text, Value: text, Text: text, Trial: &api.Trial{Old: text, By: text, Until: now}}, {Name: "one", Text: text}},
		AuditTrail: api.AuditLog{Fault: text, Entries: []api.AuditEntry{{Seq: 1, At: now, Who: text, What: text, Target: text, Detail: text, Result: text}, {Seq: 2, At: now}}},
		Steps:      []api.PlanProgress{{Step: 1}, {Step: 70}},
		Planned: func(r api.PlanRequest) (api.Plan, error) {
			if len(text)%5 == 4 {
				return api.Plan{}, api.Errorf(api.Conflict, "%s", text).Advise(text)
			}
			return api.Plan{Request: r, Basis: map[string]string{text: text}, Steps: []api.PlanStep{{Text: text}}, Warnings: []string{text}, Effects: api.Effects{Lost: len(text) % 3, Addresses: []string{text}}}, nil
		},
		Ran: func(r api.PlanRun) (api.PlanResult, error) {
			if len(text)%5 == 3 {
				return api.PlanResult{}, api.Errorf(api.Conflict, "%s", text)
			}
			return api.PlanResult{Result: api.Done, OutageMS: 3, Steps: []api.StepResult{{Text: text, Error: text}}}, nil
		},
		Traced: func(q api.TraceQuery) api.Trace {
			t := laddertest.Call(false)
			for i := range t.Messages {
				t.Messages[i].Raw += text
			}
			return api.Trace{Messages: append(t.Messages, api.TraceMessage{Raw: text, Node: text}), Events: []api.TraceEvent{{At: now, Text: text}}}
		},
	}
	for i := range 3 {
		id := fmt.Sprint(text, i)
		src.Registered = append(src.Registered, api.User{Identity: id, IMPI: id, Identities: []string{id, text}, PCSCF: serving, SCSCF: serving, Contacts: []api.Contact{{URI: text, Flow: text}}, Path: []string{text}})
		src.CallList = append(src.CallList, api.Call{CallID: id, From: text, To: text, State: text, POrig: text, Started: now})
		src.Records = append(src.Records, api.CallRecord{ID: id, CallID: text, From: text, To: text, Outcome: text, Reason: text, Workers: []string{text}, End: now})
		_ = src.AddSubscriber(context.Background(), api.NewSubscriber{IMPI: id, Realm: text, Identities: []api.Identity{{URI: text}}}, true) // it takes anything
	}
	return src
}

// crowd is a cluster with n workers whose names are text.
func crowd(n int, text string) *api.Status {
	s := &api.Status{Cluster: text, Name: text, Domain: text, Node: text, Leader: text, Quorum: n%2 == 0, Users: n * 1000}
	for i := range n % 70 {
		id := fmt.Sprint(text, i)
		s.Workers = append(s.Workers, api.Worker{ID: id, Kind: "p-cscf", Node: text, Serving: id, Standby: text, Users: i, Load: float64(i) / 3, Connected: i%2 == 0})
		if i < n%13 {
			s.Nodes = append(s.Nodes, api.Node{Name: id, Service: text, Controller: true, Connected: i%3 > 0, Holder: text})
			s.Alarms = append(s.Alarms, api.Alarm{Key: id, Severity: "critical", Text: text, WhatToDo: text, Node: text})
		}
	}
	return s
}

func check(t testing.TB, m Model) {
	t.Helper()
	lines := strings.Split(m.View().Content, "\n")
	if len(lines) > max(m.h, 1) {
		t.Fatalf("%d lines in a window of %dx%d", len(lines), m.w, m.h)
	}
	for _, l := range lines {
		if w := max(draw.Width(l), ansi.StringWidthWc(l)); w > m.w { // terminals count in one of these ways
			t.Fatalf("a line of %d columns in a window of %dx%d: %q", w, m.w, m.h, l)
		}
		if i := strings.IndexFunc(draw.Plain(l), func(r rune) bool { return r < ' ' || r == 0x7f || r == '\u202e' }); i >= 0 {
			t.Fatalf("a control character in %q", l)
		}
	}
}
