package people

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/controller/admin"
	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

// stage does what the app does for screens: it holds them on a stack and asks a
// node, here one whose cluster is in memory.
type stage struct {
	t      *testing.T
	c      view.Context
	node   *api.Client
	stack  []view.Screen
	said   string
	opened view.Ask // the last that was neither a call nor a screen
}

func newStage(t *testing.T, src *admintest.Source, s view.Screen) *stage {
	t.Helper()
	path := filepath.Join(t.TempDir(), "admin.sock")
	l, err := admin.Listen(path)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- admin.Serve(ctx, l, admin.Handler(src), slog.New(slog.DiscardHandler)) }()
	st := &stage{t: t, c: viewtest.Small(), node: api.New(path)}
	t.Cleanup(func() {
		st.node.Close()
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	st.open(s)
	return st
}

func (st *stage) top() view.Screen { return st.stack[len(st.stack)-1] }

func (st *stage) open(s view.Screen) {
	st.stack = append(st.stack, s)
	st.do(view.Opened{})
}

// do gives the top screen messages and carries out what it asks for.
func (st *stage) do(messages ...view.Msg) {
	st.t.Helper()
	for _, m := range messages {
		if text, ok := m.(viewtest.Type); ok {
			for _, r := range string(text) {
				st.do(viewtest.Press(string(r)))
			}
			continue
		}
		at := len(st.stack) - 1
		next, asks := viewtest.Fold(st.t, st.top(), &st.c, m)
		st.stack[at] = next
		for _, a := range asks {
			st.ask(at, a)
		}
	}
}

func (st *stage) ask(at int, a view.Ask) {
	st.t.Helper()
	switch a := a.(type) {
	case view.Call:
		v, err := a.Do(st.t.Context(), st.node, func(any) {})
		next, asks := st.stack[at].Update(&st.c, view.Answer{Name: a.Name, Value: v, Err: err})
		st.stack[at] = next
		for _, a := range asks {
			st.ask(at, a)
		}
	case view.Open:
		st.open(a.Screen)
	case view.Close:
		st.stack = st.stack[:at]
		st.do(view.Opened{})
	case view.Say:
		st.said = a.Text
	default:
		st.opened = a
	}
}

func (st *stage) text() string {
	return strings.Join(viewtest.Lines(st.top(), st.c, viewtest.Size{Width: 116, Height: 37}), "\n")
}

func (st *stage) shows(want ...string) {
	st.t.Helper()
	text := st.text()
	for _, w := range want {
		if !strings.Contains(text, w) {
			st.t.Errorf("%q is not shown:\n%s", w, text)
		}
	}
}

func (st *stage) hides(unwanted ...string) {
	st.t.Helper()
	text := st.text()
	for _, w := range unwanted {
		if strings.Contains(text, w) {
			st.t.Errorf("%q is shown:\n%s", w, text)
		}
	}
}

// cluster has 300 registered users; the first one calls the second, and is served
// by another worker than his own.
func cluster(t *testing.T) *admintest.Source {
	src := &admintest.Source{}
	for i := range 300 {
		name := fmt.Sprintf("user%03d", i)
		u := api.User{
			Identity: "sip:" + name + "@example.org", IMPI: name + "@example.org", Identities: []string{"sip:" + name + "@example.org", fmt.Sprintf("tel:+49%03d", i)},
			PCSCF: api.Serving{Home: "p1", Serving: "p1"}, SCSCF: api.Serving{Home: "s1", Serving: "s1"},
			Contacts:     []api.Contact{{URI: "sip:" + name + "@198.51.100.7:5060", Flow: "udp 192.0.2.101:5060 198.51.100.7:5060", Q: 1, Expires: viewtest.Now.Add(9 * time.Minute)}},
			Path:         []string{"<sip:4t0k3n@192.0.2.101;lr>"},
			ServiceRoute: []string{"<sip:5t0k3n@192.0.2.101;lr>"}, Expires: viewtest.Now.Add(9 * time.Minute),
		}
		src.Registered = append(src.Registered, u)
		if err := src.AddSubscriber(t.Context(), provisioned(name, fmt.Sprintf("tel:+49%03d", i)), false); err != nil {
			t.Fatal(err)
		}
	}
	src.Registered[0].SCSCF.Serving = "s2"
	src.CallList = []api.Call{
		{CallID: "5be07d31c9f248", From: "sip:user000@example.org", To: "sip:user001@example.org", State: "confirmed", Started: viewtest.Now.Add(-3 * time.Minute)},
		{CallID: "other", From: "sip:user002@example.org", To: "sip:user003@example.org", State: "ringing", Started: viewtest.Now},
	}
	return src
}

func provisioned(name string, more ...string) api.NewSubscriber {
	s := api.NewSubscriber{IMPI: name + "@example.org", Realm: "example.org", HA1: api.Credentials{MD5: strings.Repeat("0a", 16)}}
	for _, id := range append([]string{"sip:" + name + "@example.org"}, more...) {
		s.Identities = append(s.Identities, api.Identity{URI: id})
	}
	return s
}
