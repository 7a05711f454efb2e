//go:build !race || soak

package sim

import (
	"fmt"
	"time"
)

// disturbance is a fault in the middle of a change of the membership.
type disturbance struct {
	victim       *node
	kind         string
	trigger      string // in a log line; "": the start of the change
	delay, lasts time.Duration
}

// drawFault returns nil in an undisturbed scene.
func (s *scene) drawFault(victims []*node, triggers ...string) *disturbance {
	if !s.disturbed {
		return nil
	}
	return &disturbance{
		victim: pick(s.cluster, victims...), kind: pick(s.cluster, "power cut", "power cut", "front killed", "worker killed", "isolated"),
		trigger: pick(s.cluster, triggers...), delay: s.upTo(pick(s.cluster, 5*ms, 100*ms)), lasts: s.upTo(2 * time.Second),
	}
}

func pick[T any](c *cluster, from ...T) T { return from[c.random.IntN(len(from))] }

// operate repeats each of an operator's commands until it succeeds, under calls and a fault.
// If the trigger is never logged, the fault follows the last command.
func (s *scene) operate(step string, f *disturbance, commands ...func() error) {
	s.t.Helper()
	bound := detour
	if f != nil {
		// The fault may hit a voter that the quorum needs, or a group whose new standby is not yet in sync.
		step, bound = step+", "+f.kind, f.lasts+restart
		s.everyCopy = true
		defer func() { s.everyCopy = false }()
	}
	s.judge(step, bound, func() {
		var triggered <-chan struct{}
		if f != nil {
			triggered = s.story.expect(f.trigger)
		}
		var err error
		done := make(chan struct{})
		s.running.Go(func() {
			defer close(done)
			for i := 0; i < len(commands) && err == nil; i++ {
				err = poll(commands[i])
			}
		})
		if f != nil {
			select {
			case <-triggered:
			case <-done:
			}
			s.strike(f)
		}
		if <-done; err != nil {
			s.must(fmt.Errorf("%s: %s: %w", s.name, step, err))
		}
	})
}

func (s *scene) strike(f *disturbance) {
	n := f.victim
	s.must(poll(func() error { // a new machine starts when it has joined
		if n.process(worker) == nil || n.process(front) == nil {
			return fmt.Errorf("%v has not started", n)
		}
		return nil
	}))
	time.Sleep(f.delay)
	s.story.tell("  %v: %s, after %q", n, f.kind, f.trigger)
	switch f.kind {
	case "power cut":
		n.powerOff()
		time.Sleep(f.lasts)
		n.boot()
	case "front killed":
		n.kill(front)
	case "worker killed":
		n.kill(worker)
	case "isolated":
		for _, other := range s.machines {
			if other != n {
				s.cut(n.host, other.host)
			}
		}
		time.Sleep(f.lasts)
		s.net.Restore()
	}
}
