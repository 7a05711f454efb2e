package app

import (
	"bytes"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/admin"
	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/viewtest"
)

// thinks is a node that takes a while for each change, and leaves it where the one who
// asked for it is gone by then.
func thinks(src *admintest.Source, takes time.Duration) http.Handler {
	node := admin.Handler(src)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(body))
			select {
			case <-time.After(takes):
			case <-r.Context().Done():
				return
			}
		}
		node.ServeHTTP(w, r)
	})
}

// troubled is a cluster with alarms, and a setting on trial.
func troubled() *admintest.Source {
	end := time.Now().Add(time.Minute).Round(0)
	return &admintest.Source{State: viewtest.Troubled().Status, TrialEnd: end, SettingOf: []api.Setting{
		{Name: "ha.giveback", Value: "manual", Otherwise: "auto", Words: []string{"auto", "manual"}, Trial: &api.Trial{Old: "auto", Until: end, By: "root@n1"}},
	}}
}

// TestAChangeIsNeverBrokenOff by what the operator does next, and he is told of it
// wherever he is then.
func TestAChangeIsNeverBrokenOff(t *testing.T) {
	for _, tt := range []struct {
		name  string
		keys  []string
		shows string
		ends  bool
		done  func(*admintest.Source) bool
	}{
		{"another page", []string{"9", "c", "1"}, "ha.giveback stays manual", false, confirmed},
		{"another change", []string{"7", "a", "j", "a"}, "no_standby:s3@n1 is acknowledged", false, func(src *admintest.Source) bool {
			return src.State.Alarms[0].Known != "" && src.State.Alarms[1].Known != ""
		}},
		{"the end", []string{"9", "c", "q"}, "a change is in progress", true, confirmed},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				src := troubled()
				s := run(t, inMemory(t, thinks(src, 300*time.Millisecond)))
				s.shows(time.Second, "leader n1")
				for _, k := range tt.keys {
					s.Send(key(k))
					time.Sleep(50 * time.Millisecond)
				}
				if tt.ends {
					s.shows(0, tt.shows)
					if err := <-s.ended; err != nil {
						t.Error(err)
					}
					s.end()
				} else {
					s.shows(time.Second, tt.shows)
					s.quit()
				}
				if !tt.done(src) {
					t.Error("it was not done")
				}
			})
		})
	}
}

func confirmed(src *admintest.Source) bool { return src.SettingOf[0].Trial == nil }

// TestWhoQuitsTwiceDoesNotWait.
func TestWhoQuitsTwiceDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := run(t, inMemory(t, thinks(troubled(), 4*time.Second)))
		time.Sleep(time.Second)
		for _, k := range []string{"7", "a", "q"} {
			s.Send(key(k))
			time.Sleep(50 * time.Millisecond)
		}
		began := time.Now()
		s.quit()
		if took := time.Since(began); took > time.Second {
			t.Errorf("it ended after %v", took)
		}
	})
}

// TestAChangeWithoutAnAnswerMayBeDone: a node that stands still may do it yet.
func TestAChangeWithoutAnAnswerMayBeDone(t *testing.T) {
	for _, tt := range []struct {
		keys  []string
		shows string
	}{
		{[]string{"7", "a"}, "acknowledge node_away:n3@n1: the node did not answer within 5s"},
		{[]string{"7", "a", "1"}, "acknowledge node_away:n3@n1: the node did not answer within 5s"},
		{[]string{"9", "c", "1"}, "confirm ha.giveback: the node did not answer within 5s"},
		{[]string{"9", "c", "q"}, "confirm ha.giveback: the node did not answer within 5s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := run(t, inMemory(t, thinks(troubled(), time.Minute)))
			time.Sleep(time.Second)
			for _, k := range tt.keys {
				s.Send(key(k))
				time.Sleep(50 * time.Millisecond)
			}
			s.shows(6*time.Second, tt.shows, "the outcome is", "check the events before you try again")
			s.quit()
		})
	}
}
