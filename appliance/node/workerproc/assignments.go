package workerproc

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
)

// A Raft entry costs two disk syncs on every controller, however many commands it has.
const (
	// assignmentDelay lets the two assignments of one registration share a batch.
	assignmentDelay = time.Millisecond
	// commitOffset is when overlapping registrations are committed in a state.RegisterPeriod:
	// after its REGISTERs are handled, and on all nodes at once, so that the leader can merge them.
	commitOffset = 10 * time.Millisecond
)

// assignmentQueue commits the Assign and Unassign commands of this process in batches.
type assignmentQueue struct {
	p *Process

	mu      sync.Mutex
	queued  []queuedCommand
	running bool // a goroutine is in run
}

type queuedCommand struct {
	cmd  state.Command
	done func(state.Result, error)
}

// add queues a command. done runs on another goroutine, and must not block.
func (q *assignmentQueue) add(cmd state.Command, done func(state.Result, error)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.queued = append(q.queued, queuedCommand{cmd, done})
	if !q.running {
		q.running = true
		go q.run()
	}
}

// run starts batches until the queue is empty. A phone that registers alone does not
// wait for company; the interval grows only when registrations overlap.
func (q *assignmentQueue) run() {
	q.pause(assignmentDelay, nil)
	for overlapped := false; ; {
		q.mu.Lock()
		queued := q.queued
		// A busy front passes on authenticated REGISTERs in every second period.
		running := len(queued) > 0 || overlapped
		q.queued, q.running = nil, running
		q.mu.Unlock()
		if !running {
			return
		}
		committed := make(chan struct{}, 1+len(queued)/state.MaxBatch)
		for batch := range slices.Chunk(queued, state.MaxBatch) {
			q.p.background(func(ctx context.Context) {
				q.commit(ctx, batch)
				committed <- struct{}{}
			})
		}
		if period := q.p.State().RegisterPeriod(); len(queued) > 2 || overlapped {
			from := time.Now().Add(-commitOffset)
			q.pause(cadence.Next(from, period).Sub(from), nil)
		} else {
			q.pause(period, committed)
		}
		overlapped = len(queued) > 2
	}
}

// pause returns after d, at a value from early, or when the process ends.
func (q *assignmentQueue) pause(d time.Duration, early <-chan struct{}) {
	select {
	case <-time.After(d):
	case <-early:
	case <-q.p.ctx.Done():
	}
}

func (q *assignmentQueue) commit(ctx context.Context, batch []queuedCommand) {
	// Request ids with one prefix are neighbours in the state's tree, so a batch copies one path of it.
	prefix := rand.Text()
	cmds := make([]state.Command, len(batch))
	for i := range batch {
		cmds[i] = batch[i].cmd
		cmds[i].RequestID = prefix + strconv.Itoa(i)
	}
	results, err := q.p.proposeBatch(ctx, cmds)
	for i, c := range batch {
		if err != nil {
			c.done(state.Result{}, err)
		} else {
			c.done(results[i], results[i].Check())
		}
	}
}

// proposeBatch commits commands, and returns when this process's copy of the state has them.
func (p *Process) proposeBatch(ctx context.Context, cmds []state.Command) (results []state.Result, err error) {
	batch, err := state.EncodeBatch(cmds)
	if err != nil {
		return nil, err
	}
	err = p.tryFronts(ctx, rpc.ProposeBatch, func(ctx context.Context, f *front) error {
		out, err := f.control.Call(ctx, rpc.ProposeBatch, batch)
		if err == nil {
			err = rpc.Decode(out, &results)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if len(results) != len(cmds) {
		return nil, fmt.Errorf("propose a batch: %d results for %d commands", len(results), len(cmds))
	}
	var last uint64
	for _, r := range results {
		last = max(last, r.Index)
	}
	return results, p.state.await(ctx, last)
}
