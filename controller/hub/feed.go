package hub

import (
	"context"
	"errors"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

// feed sends the cluster state over a link as the feed of a number, in place
// of the feed that there is; 0 ends that.
func (w *Hub) feed(c *link.Conn, pr *peer, m rpc.FollowMsg) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if pr.unfeed != nil {
		pr.unfeed()
		pr.unfeed = nil
	}
	if m.Feed == 0 {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	pr.unfeed = cancel
	f := newFeed(c, m.Feed, partsAhead)
	pr.feeds.Go(func() {
		for at := m.At; ctx.Err() == nil; at = (state.Position{}) {
			_ = w.cfg.Controller.Follow(ctx, at, func(u state.Update) error { return f.send(ctx, u) })
			// The link was full: begin again with a snapshot, unless it is gone.
			select {
			case <-ctx.Done():
			case <-c.Done():
				return
			case <-time.After(restartFollow):
			}
		}
	})
}

// feed is the cluster state on its way over a link.
type feed struct {
	conn   *link.Conn
	number uint64
	half   bool       // a snapshot was begun and is not complete
	ahead  int        // parts of it that may wait
	asked  int        // parts of it that may not have been taken yet
	taken  chan error // one for each of them
}

func newFeed(c *link.Conn, number uint64, ahead int) *feed {
	return &feed{conn: c, number: number, ahead: ahead, taken: make(chan error, ahead+1)}
}

// send sends the next step. A snapshot may be larger than what a link may
// queue, so only some of its parts are under way at a time. Half a
// snapshot cannot be followed by anything but its other half: where that
// fails, the link ends.
func (f *feed) send(ctx context.Context, u state.Update) error {
	err := f.conn.Notify(rpc.StateUpdate, rpc.Encode(rpc.UpdateMsg{Feed: f.number, Update: u}))
	if err == nil && u.Snapshot {
		f.half = u.More
		f.asked++
		go func() {
			within, cancel := context.WithTimeout(ctx, takeWithin)
			defer cancel()
			_, err := f.conn.Call(within, rpc.Await, rpc.Encode(rpc.AwaitMsg{}))
			f.taken <- err
		}()
	}
	for ; f.asked > 0 && (f.asked > f.ahead || !u.More); f.asked-- {
		err = errors.Join(err, <-f.taken)
	}
	if err != nil && f.half && ctx.Err() == nil {
		f.conn.Close()
	}
	return err
}
