package supervisor

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/machine"
)

// TestOnlyAProcessThatHangsIsRestarted has the probe of a process stand still for a time.
func TestOnlyAProcessThatHangsIsRestarted(t *testing.T) {
	const never = 0
	asleep := func(time.Duration, int) Activity { return Activity{} }
	for _, tt := range []struct {
		name     string
		stands   time.Duration
		activity func(since time.Duration, look int) Activity
		within   time.Duration
	}{
		{"it waits for a lock, or is stopped", time.Hour, asleep, 6 * time.Second},
		{"it waits for a lock, and other work takes a quarter of its time", time.Hour, func(since time.Duration, look int) Activity {
			return Activity{Runnable: look%4 == 0, CPU: since / 4}
		}, 8 * time.Second},
		{"it spins on many processors", time.Hour, func(since time.Duration, _ int) Activity {
			return Activity{Runnable: true, CPU: 32 * since}
		}, 65 * time.Second},
		{"it pauses for four seconds", 4 * time.Second, asleep, never},
		{"it loads a million users on many processors", 55 * time.Second, func(since time.Duration, _ int) Activity {
			return Activity{Runnable: true, CPU: 32 * since}
		}, never},
		{"it gets a hundredth of a processor", time.Hour, func(since time.Duration, _ int) Activity {
			return Activity{Runnable: true, CPU: since / 100}
		}, never},
		{"it waits for its disk or its log", time.Hour, func(time.Duration, int) Activity { return Activity{Blocked: true} }, never},
		{"its machine is paused, together with the supervisor", time.Hour, func(since time.Duration, look int) Activity {
			if look == 1 {
				time.Sleep(time.Hour - since)
			}
			return Activity{}
		}, never},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), tt.stands+time.Minute)
				var wg sync.WaitGroup
				defer wg.Wait()
				defer cancel()
				heart, beats, began := new(machine.Heart), make(chan struct{}, 1), time.Now()
				heart.Watch(ctx, func(ctx context.Context) { wait(ctx, tt.stands-time.Since(began)) })
				wg.Go(func() { Beat(ctx, heart, (&watch{beats: beats}).beat) })
				looks := 0
				_, hung := AwaitHang(ctx, beats, func() Activity {
					looks++
					return tt.activity(time.Since(began), looks)
				})
				if took := time.Since(began); hung != (tt.within != never) || hung && took > tt.within {
					t.Errorf("after %v: hung is %v; want a restart within %v (0s: none)", took, hung, tt.within)
				}
			})
		})
	}
}

// output keeps what children write. While its gate is held it takes nothing.
type output struct {
	gate sync.Mutex
	text bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.gate.Lock()
	defer o.gate.Unlock()
	return o.text.Write(p)
}

// deadlock is a probe that waits for a lock which it has itself.
func deadlock(context.Context) {
	var mu sync.Mutex
	mu.Lock()
	machine.PassLocks(&mu)
}

//test:long
func TestAChildThatHangsIsRestarted(t *testing.T) {
	for _, tt := range []struct {
		role   string
		signal syscall.Signal
		stacks string
	}{
		{"deadlocks", 0, "supervisor.deadlock("},
		{"serves", syscall.SIGSTOP, ""},
	} {
		t.Run(tt.role, func(t *testing.T) {
			t.Parallel()
			s, out, exits, ready := newStage(t), new(output), make(chan Exit, 1), make(chan struct{})
			stop, wait := run(t, Config{
				Children: []Child{s.child("front", tt.role)}, Output: out, Exited: func(e Exit) { exits <- e }, Ready: func() { close(ready) },
			})
			first := s.pid()
			<-ready
			if err := syscall.Kill(first, tt.signal); err != nil {
				t.Fatal(err)
			}
			s.expect("end")
			if e := <-exits; e.PID != first || e.Cause() != HungCause || s.pid() == first {
				t.Errorf("the exit is %+v, want process %d to have hung, and another in its place", e, first)
			}
			stop()
			if err := wait(); err != nil || !strings.Contains(out.text.String(), tt.stacks) {
				t.Errorf("%v; the log lacks %q:\n%s", err, tt.stacks, &out.text)
			}
		})
	}
}

func TestWhatAProcessDoesIsSeen(t *testing.T) {
	if a, stopped := activityOf(os.Getpid()); !a.Runnable || stopped {
		t.Errorf("this process, which runs: %+v, stopped: %v", a, stopped)
	}
	self, err := os.FindProcess(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	w := &watch{process: self, out: new(tail)}
	w.out.out = writer(func() {
		if !w.look().Blocked {
			t.Error("a child whose log takes nothing is not excused")
		}
	})
	_, _ = w.out.Write([]byte("line\n")) // it never fails
}

// writer calls a function during each write.
type writer func()

func (w writer) Write(p []byte) (int, error) {
	w()
	return len(p), nil
}

func TestSystemdIsFedOnlyWhileEachChildIsWatched(t *testing.T) {
	s, err := newSupervisor(Config{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	gone := &os.Process{Pid: -1}
	front, worker := &watch{process: gone, out: new(tail)}, &watch{process: gone, out: new(tail)}
	s.remember(Child{Name: "front"}, front)
	s.remember(Child{Name: "worker"}, worker)
	for _, step := range []struct {
		name string
		do   func()
		fed  bool
	}{
		{"both have started", func() {}, true},
		{"nothing has happened", func() {}, false},
		{"only one has a heartbeat", front.beat, false},
		{"both have", func() { front.beat(); worker.beat() }, true},
		{"one is slow, and is looked at", func() { front.beat(); worker.look() }, true},
		{"one is about to be started again", func() { front.beat(); s.forget(Child{Name: "worker"}) }, true},
	} {
		if step.do(); s.accounted() != step.fed {
			t.Errorf("%s: fed is not %v", step.name, step.fed)
		}
	}
}
