package app

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	tea "charm.land/bubbletea/v2"
	"charm.land/cvt"

	"bellwether/controller/admin"
	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/viewtest"
)

// TestWhatTheOperatorSeesWhenTheNodeGoes runs the whole program on a terminal:
// there is no node, then a picture, then none again, and time passes.
func TestWhatTheOperatorSeesWhenTheNodeGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := run(t, api.New("/nowhere/admin.sock"))
		s.shows(100*time.Millisecond, "NO CONNECTION: no node is running here")

		s.Send(newsMsg{Status: crowd(3, "x"), At: time.Now(), Access: api.Access{Role: api.Operator}})
		s.shows(200*time.Millisecond, "Overview", "x0", "x2", "next node")
		s.shows(6*time.Second, "LOST 5s ago", "x0", "x2")
		s.Send(tea.KeyPressMsg{Code: '2', Text: "2"})
		s.Send(tea.KeyPressMsg{Code: 'F', Text: "F"})
		s.shows(100*time.Millisecond, "fail over: not connected, so nothing can be changed")
		s.quit()
	})
}

// TestASlowNodeIsNotLost has a node that takes 2 s for each answer.
func TestASlowNodeIsNotLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := admin.Handler(&admintest.Source{State: *crowd(3, "x")})
		s := run(t, inMemory(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(2 * time.Second)
			node.ServeHTTP(w, r)
		})))
		s.shows(5*time.Second, "x0", "x2", "NO QUORUM") // in the place of LOST
		s.quit()
		time.Sleep(2 * time.Second) // the node's last answer
	})
}

// TestTheGraphsAreFullAtOnce, and go on with the node's new samples.
func TestTheGraphsAreFullAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := viewtest.Small()
		next := api.Sample{Time: c.Now.Add(time.Second), SetupP99MS: 77}
		before, after := admin.Handler(&admintest.Source{State: c.Status, Samples: c.History}), admin.Handler(&admintest.Source{Samples: []api.Sample{next}})
		start := time.Now()
		s := run(t, inMemory(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == api.PathHistory && time.Since(start) > 0:
				after.ServeHTTP(w, r)
			case r.URL.Path == api.PathWatch:
				for r.Context().Err() == nil && json.NewEncoder(w).Encode(api.Event{Type: "status", Status: &c.Status}) == nil {
					w.(http.Flusher).Flush()
					time.Sleep(time.Second)
				}
			default:
				before.ServeHTTP(w, r)
			}
		})))
		s.shows(100*time.Millisecond, "5 min", "▲─╯", "2.9 ms")
		s.shows(3*time.Second, "5 min", "▲─╯", "77.0 ms")
		s.quit()
		time.Sleep(time.Second) // the end of the watch
	})
}

// TestNoColoursWhereNoneAreWanted, whatever the variable holds (no-color.org).
func TestNoColoursWhereNoneAreWanted(t *testing.T) {
	coloured := regexp.MustCompile(`\x1b\[([0-9]+;)*(3[0-8]|9[0-7])(;[0-9]+)*m`)
	for value, want := range map[string]bool{"": true, "yes": false, "0": false} {
		synctest.Test(t, func(t *testing.T) {
			var out bytes.Buffer
			ctx, cancel := context.WithCancel(t.Context())
			env := []string{"TERM=xterm-256color", "LANG=C.UTF-8", "TTY_FORCE=1", "NO_COLOR=" + value}
			p := tea.NewProgram(New(ctx, Config{Client: api.New("/nowhere/admin.sock"), Env: env}), append(Options(ctx, env), tea.WithInput(nil), tea.WithOutput(&out), tea.WithWindowSize(80, 24))...)
			time.AfterFunc(time.Second, p.Quit)
			if _, err := p.Run(); err != nil {
				t.Error(err)
			}
			cancel()
			if got := coloured.Match(out.Bytes()); got != want {
				t.Errorf("NO_COLOR=%s: colours %v", value, got)
			}
		})
	}
}

// screen is the whole program on a terminal.
type screen struct {
	*tea.Program
	t     *testing.T
	shown *cvt.SafeEmulator
	end   func()
	ended chan error
}

func run(t *testing.T, node *api.Client) screen {
	ctx, cancel := context.WithCancel(t.Context())
	s := screen{t: t, shown: cvt.NewSafeEmulator(80, 24), end: cancel, ended: make(chan error)}
	env := []string{"TERM=xterm-256color", "LANG=C.UTF-8"}
	s.Program = tea.NewProgram(New(ctx, Config{Client: node, Env: env}),
		append(Options(ctx, env), tea.WithInput(nil), tea.WithOutput(newlines{s.shown}), tea.WithWindowSize(80, 24))...)
	go func() {
		_, err := s.Run()
		s.ended <- err
	}()
	return s
}

// shows waits, and looks for texts then.
func (s screen) shows(after time.Duration, want ...string) {
	s.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	text := draw.Plain(s.shown.Render()) // String is not safe
	for _, w := range want {
		if !strings.Contains(text, w) {
			s.t.Fatalf("%q is not on the screen:\n%s", w, text)
		}
	}
}

// quit ends the program as an operator does; nothing of it may be left (synctest).
func (s screen) quit() {
	s.Send(tea.KeyPressMsg{Code: 'q', Text: "q"})
	if err := <-s.ended; err != nil {
		s.t.Error(err)
	}
	s.end()
}

// newlines is a terminal whose driver begins a new line at its left (ONLCR).
type newlines struct{ io.Writer }

func (n newlines) Write(b []byte) (int, error) {
	_, err := n.Writer.Write(bytes.ReplaceAll(b, []byte("\n"), []byte("\r\n")))
	return len(b), err
}
