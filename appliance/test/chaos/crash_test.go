//go:build soak

package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"bellwether/controller/api"
)

// again waits until a node has another process of a kind than those.
func (b *bed) again(ctx context.Context, i int, kind string, than []int) ([]int, error) {
	ctx, cancel := context.WithTimeout(ctx, backWithin)
	defer cancel()
	for {
		if pids := b.Nodes[i].Processes(kind); len(pids) > 0 && !slices.Equal(pids, than) {
			return pids, nil
		}
		if err := wait(ctx, 5*time.Millisecond); err != nil {
			return nil, fmt.Errorf("the %s process of %s is not started again: %w", kind, b.Nodes[i].Name, err)
		}
	}
}

// killAgain kills a worker process, and what is started in its place as often as
// there are delays: while it reads its journal, or catches up with its partners.
func (b *bed) killAgain(i int, delays ...time.Duration) fault {
	return one("worker process killed while it catches up", fmt.Sprintf("worker process of %s killed, and again after %v", b.Nodes[i].Name, delays), func(ctx context.Context) error {
		pids := b.Nodes[i].Processes("worker")
		err := signal(pids, syscall.SIGKILL)
		for _, d := range delays {
			if err == nil {
				pids, err = b.again(ctx, i, "worker", pids)
			}
			if err == nil {
				err = wait(ctx, d)
			}
			if err == nil {
				err = signal(pids, syscall.SIGKILL)
			}
		}
		return err
	}, nil)
}

// killBoth kills the worker process of a node, and that of another one so soon
// that it is still taking over.
func (b *bed) killBoth(i, j int, delay time.Duration) fault {
	first, second := b.Nodes[i], b.Nodes[j]
	return one("worker process killed in a takeover", fmt.Sprintf("worker process of %s killed, that of %s after %v", first.Name, second.Name, delay), func(ctx context.Context) error {
		if err := signal(first.Processes("worker"), syscall.SIGKILL); err != nil {
			return err
		}
		return errors.Join(wait(ctx, delay), signal(second.Processes("worker"), syscall.SIGKILL))
	}, nil)
}

// killInSwitch kills the worker process that serves a group, of which it is the
// home or not, while the group is being moved to the other one by plan.
func (b *bed) killInSwitch(worker string, home bool, delay time.Duration) fault {
	there, kind := api.WorkerGiveback, api.WorkerFailover
	name := fmt.Sprintf("group of %s: its server killed %v after a failover began", worker, delay)
	if !home {
		there, kind = kind, there
		name = fmt.Sprintf("group of %s: its server killed %v after a give-back began", worker, delay)
	}
	return one("worker process killed in a planned switch", name, func(ctx context.Context) error {
		admin := b.Nodes[b.home(worker)].Admin
		w, err := admin.Worker(ctx, worker)
		if err == nil && (w.Serving == worker) != home {
			if err = b.move(ctx, worker, there); err == nil {
				err = b.whole(ctx)
			}
			if err == nil {
				w, err = admin.Worker(ctx, worker)
			}
		}
		if err != nil {
			return err
		}
		done := make(chan struct{})
		go func() {
			defer close(done)
			_ = b.move(ctx, worker, kind) // it may fail: who takes part is killed
		}()
		err = errors.Join(wait(ctx, delay), signal(b.Nodes[b.home(w.Serving)].Processes("worker"), syscall.SIGKILL))
		<-done
		return err
	}, nil)
}

// home is the number of a worker's node.
func (b *bed) home(worker string) int { return int(worker[1] - '1') }

// move carries out a plan about a worker.
func (b *bed) move(ctx context.Context, worker, kind string) error {
	admin := b.Nodes[b.home(worker)].Admin
	p, err := admin.Plan(ctx, api.PlanRequest{Kind: kind, Target: worker})
	if err != nil {
		return err
	}
	res, err := admin.RunPlan(ctx, api.PlanRun{Request: p.Request, Basis: p.Basis}, nil)
	if err == nil && res.Result != api.Done {
		err = fmt.Errorf("%s of %s: %s: %s", kind, worker, res.Result, res.Error)
	}
	return err
}

// onlyOnTheDead kills the worker process of a node and, before that has caught
// up again, that of another one, which stays away for some time: what only that
// one knew is out until it is back.
func (b *bed) onlyOnTheDead(i, j int, away time.Duration) fault {
	second := b.Nodes[j]
	back := func(context.Context) error { return syscall.Kill(second.PID(), syscall.SIGCONT) }
	return one("partner killed before the other caught up", fmt.Sprintf("worker process of %s killed, that of %s for %v before the first caught up", b.Nodes[i].Name, second.Name, away), func(ctx context.Context) error {
		pids := b.Nodes[i].Processes("worker")
		if err := signal(pids, syscall.SIGKILL); err != nil {
			return err
		}
		if _, err := b.again(ctx, i, "worker", pids); err != nil {
			return err
		}
		// Without its supervisor nobody starts it again.
		if err := errors.Join(syscall.Kill(second.PID(), syscall.SIGSTOP), signal(second.Processes("worker"), syscall.SIGKILL)); err != nil {
			return err
		}
		return errors.Join(wait(ctx, away), back(ctx))
	}, back)
}

// givenBack kills a node, starts it again and waits until everything that is its
// own went back to it by itself.
func (b *bed) givenBack(i int) fault {
	n := b.Nodes[i]
	f := b.killNode(i)
	restart := f.heal
	f.kind, f.name = "node killed and started again", "node "+n.Name
	f.parts[0].name = "killed"
	f.parts = append(f.parts, part{"started again, and given back what is its own", func(ctx context.Context) error {
		if err := restart(ctx); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, settleWithin)
		defer cancel()
		for {
			workers, err := b.Nodes[(i+1)%nodes].Admin.Workers(ctx)
			if err == nil && !slices.ContainsFunc(workers, func(w api.Worker) bool { return w.Serving != w.ID }) {
				return nil
			}
			if err := wait(ctx, 100*time.Millisecond); err != nil {
				return fmt.Errorf("groups are not given back: %w", err)
			}
		}
	}})
	f.heal = func(ctx context.Context) error {
		if len(n.Processes("")) > 0 {
			return nil
		}
		return restart(ctx)
	}
	return f
}

// TestEachCrashInBetween kills a process while a takeover or a catch-up is in progress.
func TestEachCrashInBetween(t *testing.T) {
	b := startFull(t, small)
	b.each(t, []named{
		{"a worker process is killed while it catches up", func() fault { return b.killAgain(0, 0, 30*time.Millisecond, 120*time.Millisecond) }},
		{"one is killed with the other", func() fault { return b.killBoth(0, 1, 0) }},
		{"one is killed in the midst of a takeover", func() fault { return b.killBoth(1, 2, 20*time.Millisecond) }},
		{"one is killed soon after a takeover", func() fault { return b.killBoth(2, 0, 80*time.Millisecond) }},
		{"the server is killed in a planned failover", func() fault { return b.killInSwitch("s1", true, 5*time.Millisecond) }},
		{"the server is killed in a give-back", func() fault { return b.killInSwitch("s2", false, 5*time.Millisecond) }},
		{"the server is killed in a give-back, a little later", func() fault { return b.killInSwitch("p3", false, 15*time.Millisecond) }},
		{"the other one is killed before the first has caught up", func() fault { return b.onlyOnTheDead(0, 1, 3*time.Second) }},
		{"a node is killed and given back what is its own", func() fault { return b.givenBack(2) }},
	})
}
