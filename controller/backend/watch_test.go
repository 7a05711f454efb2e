package backend

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
)

func TestWatchersHearOfAChangeAtOnceAndOfFiguresEachSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st, looks := api.Status{Workers: []api.Worker{{ID: "s1", Serving: "s1"}}}, 0
		p := &Backend{board: newBoard()}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		var m pulse
		var mu sync.Mutex // of all that the test and the others share; it holds it but for its pauses
		mu.Lock()
		defer mu.Unlock()
		pause := func(d time.Duration) {
			mu.Unlock()
			time.Sleep(d)
			synctest.Wait()
			mu.Lock()
		}
		go p.board.run(ctx, func() pulse {
			mu.Lock()
			defer mu.Unlock()
			return m
		}, func() api.Status {
			mu.Lock()
			defer mu.Unlock()
			looks++
			return st
		})
		pause(time.Minute)
		if looks != 0 {
			t.Errorf("nobody watches, and it was looked %d times", looks)
		}
		const watchers = 3
		seen := make([][]api.Status, watchers)
		wctx, leave := context.WithCancel(ctx)
		for i := range seen {
			go p.Watch(wctx, func(e api.Event) error {
				mu.Lock()
				defer mu.Unlock()
				seen[i] = append(seen[i], *e.Status)
				return nil
			})
		}
		heard := func(what string, n int) api.Status {
			t.Helper()
			for i := range seen {
				if len(seen[i]) != n {
					t.Fatalf("%s: watcher %d heard %d times, want %d", what, i, len(seen[i]), n)
				}
			}
			return seen[0][n-1]
		}
		pause(0)
		heard("at first", 1)
		began := looks
		pause(10 * time.Second)
		heard("nothing is new, and each second they hear so", 10)
		if n := looks - began; n > 10 {
			t.Errorf("for %d watchers it was looked %d times in 10 s", watchers, n)
		}
		// The workers' list is another one each time, as it is in truth.
		st.Workers = []api.Worker{{ID: "s1", Serving: "s2"}}
		m.stirs++
		pause(100 * time.Millisecond)
		if got := heard("a takeover", 11); got.Workers[0].Serving != "s2" {
			t.Errorf("they heard %+v", got)
		}
		st.Users, st.Traffic.Calls = 5, 7
		st.Workers = []api.Worker{{ID: "s1", Serving: "s2", Load: 0.5}}
		pause(300 * time.Millisecond)
		heard("other figures", 11)
		m.stirs++
		pause(700 * time.Millisecond)
		if got := heard("other figures, a second later", 12); got.Traffic.Calls != 7 || got.Workers[0].Load != 0.5 {
			t.Errorf("they heard %+v", got)
		}
		leave()
		pause(time.Second)
		began = looks
		pause(time.Minute)
		if looks != began {
			t.Error("it is looked on though nobody watches any more")
		}
	})
}
