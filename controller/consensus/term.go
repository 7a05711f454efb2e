package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/raft"

	"bellwether/controller/state"
)

// enqueueWithin bounds how long CommitHere waits for raft to take an entry: less
// than a leader needs to lose the lead and get it again.
const enqueueWithin = 50 * time.Millisecond

// ErrBusy is an ErrNoLeader of a member that leads, but whose log has taken
// nothing for a moment: what was to be committed was not begun.
var ErrBusy = fmt.Errorf("%w accepting changes: the log is being written", ErrNoLeader)

// ErrNoSuchPath means that the one who was asked, of an earlier version, does not
// know what it was asked for, and has done nothing.
var ErrNoSuchPath = errors.New("it does not support this yet")

// Leadership is a time during which this member leads.
type Leadership struct {
	Term    uint64
	Elected time.Time // no earlier than the votes were given
	Contact time.Time // when the leader before it was heard for the last time; zero: never by this process
	Voters  []string  // at the time of Elected
}

// term is the present leadership of this member. Whoever runs while it lasts
// has ended before it does.
type term struct {
	mu      sync.Mutex
	current *reign
	changed chan struct{} // closed when a leadership begins; nil while nobody waits
}

// reign is a leadership under way.
type reign struct {
	Leadership
	ctx    context.Context
	cancel context.CancelFunc
	users  sync.WaitGroup
}

func (t *term) begin(l Leadership) { t.beginIf(l, func() bool { return true }) }

func (t *term) beginIf(l Leadership, ok func() bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.current != nil || !ok() {
		return
	}
	t.current = &reign{Leadership: l}
	t.current.ctx, t.current.cancel = context.WithCancel(context.Background())
	if t.changed != nil {
		close(t.changed)
		t.changed = nil
	}
}

// end ends the leadership and returns once nobody acts for it any more.
func (t *term) end() (Leadership, bool) {
	t.mu.Lock()
	r := t.current
	t.current = nil
	t.mu.Unlock()
	if r == nil {
		return Leadership{}, false
	}
	r.cancel()
	r.users.Wait()
	return r.Leadership, true
}

// join returns the present leadership, with its user counted, or a channel
// that is closed when one begins.
func (t *term) join() (*reign, <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.current; r != nil {
		r.users.Add(1)
		return r, nil
	}
	if t.changed == nil {
		t.changed = make(chan struct{})
	}
	return nil, t.changed
}

// WhileLeading calls fn whenever this member leads and has applied all that was
// committed before, until ctx ends. fn's context ends with the leadership; fn
// must return soon then, since a leader that hands over waits for it. It is
// called again only if the leadership ended; one that returns by itself is not
// called again in the same leadership.
func (c *Controller) WhileLeading(ctx context.Context, fn func(ctx context.Context, l Leadership)) {
	ctx, cancel := c.bound(ctx)
	defer cancel()
	for ctx.Err() == nil {
		r, began := c.leader.term.join()
		if r == nil {
			select {
			case <-began:
			case <-ctx.Done():
			}
			continue
		}
		within, stop := context.WithCancel(ctx)
		unhook := context.AfterFunc(r.ctx, stop)
		fn(within, r.Leadership)
		unhook()
		stop()
		r.users.Done()
		select {
		case <-r.ctx.Done():
		case <-ctx.Done():
		}
	}
}

// CommitHere has this member commit commands, as one log entry, in its present
// leadership or not at all: unlike Propose it never asks another leader. The
// results are in the order of the commands. With an error they may or may not
// take effect, unless it is ErrNoLeader or ErrUpgradePending.
func (c *Controller) CommitHere(ctx context.Context, cmds []state.Command) ([]state.Result, error) {
	for i := range cmds {
		if _, err := c.checkVersion(ctx, &cmds[i]); err != nil {
			return nil, fmt.Errorf("commit: %w", err)
		}
	}
	data, err := state.EncodeBatch(cmds)
	if err != nil {
		return nil, fmt.Errorf("commit: %w", err)
	}
	if !c.leader.serving.Load() {
		return nil, fmt.Errorf("commit: %w", ErrNoLeader)
	}
	if err := c.Writable(); err != nil {
		return nil, fmt.Errorf("commit: %w accepting changes: %w", ErrNoLeader, err)
	}
	// Raft does not notice that it is deposed while it waits for the disk.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	_, changed := c.leader.leader()
	defer cancelOn(changed, func() {
		if c.leader.unstored() != nil {
			cancel()
		}
	})()
	f := c.raft.Apply(data, enqueueWithin)
	switch err := await(ctx, f); {
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return nil, fmt.Errorf("commit: %w", ErrBusy)
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return nil, fmt.Errorf("commit: %w: %w", ErrNoLeader, err)
	case err != nil:
		return nil, fmt.Errorf("commit: outcome unknown: %w", err)
	}
	done, ok := f.Response().(*applied)
	if !ok {
		return nil, fmt.Errorf("commit: unexpected response %T", f.Response())
	}
	return done.results, done.err
}

// AskLeader sends a request, in CBOR, to a path of the leader's Mux, and reads
// the answer. It fails with ErrNoLeader if no leader is known, or if it is this
// member. However many proposals and reservations wait for their answers, it does
// not wait behind them.
func (c *Controller) AskLeader(ctx context.Context, path string, request, reply any) error {
	return c.askLeader(ctx, request, func(ctx context.Context, leader string, body []byte) error {
		return c.askBy(ctx, c.urgent, leader, path, body, reply)
	})
}

// FollowLeader is AskLeader where the answer is a sequence of replies, at most 8 MB
// in all: each is handed to next, encoded, as soon as it is there. Without an error
// the leader has ended the sequence, or next has, with io.EOF.
func (c *Controller) FollowLeader(ctx context.Context, path string, request any, next func(reply []byte) error) error {
	return c.askLeader(ctx, request, func(ctx context.Context, leader string, body []byte) error {
		resp, err := c.post(ctx, c.urgent, leader, path, body)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		replies := replyMode.NewDecoder(io.LimitReader(resp.Body, maxReply))
		for err == nil {
			var reply cbor.RawMessage
			if err = replies.Decode(&reply); err == nil {
				err = next(reply)
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		return fmt.Errorf("follow controller %s: %w", leader, err)
	})
}

func (c *Controller) askLeader(ctx context.Context, request any, ask func(ctx context.Context, leader string, body []byte) error) error {
	leader, ok := c.Leader()
	if !ok || leader == c.cfg.Node {
		return ErrNoLeader
	}
	body, err := cbor.Marshal(request)
	if err != nil {
		return fmt.Errorf("ask the leader: %w", err)
	}
	ctx, cancel := c.bound(ctx)
	defer cancel()
	return c.reason(ask(ctx, leader, body))
}
