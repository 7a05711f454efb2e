package app

import (
	"context"
	"errors"
	"sync"
	"time"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/api"
)

const (
	again    = time.Second     // before a node that does not answer is asked again
	patience = 3 * time.Second // for each word of it
)

// newsMsg is what is known of the cluster now.
type newsMsg struct {
	Status  *api.Status // nil: nothing new
	At      time.Time
	History []api.Sample // nil: nothing new
	Lost    string
	Access  api.Access
}

// feed listens to the node and keeps the newest: a slow terminal gets fewer
// pictures and never an old one.
type feed struct {
	ctx    context.Context
	client *api.Client

	mu     sync.Mutex
	newest newsMsg
	wake   chan struct{} // holds one token while newest was not taken
}

func newFeed(ctx context.Context, c *api.Client) *feed {
	return &feed{ctx: ctx, client: c, wake: make(chan struct{}, 1)}
}

// start begins to listen and returns the command that waits for the first news.
func (f *feed) start() tea.Cmd {
	return func() tea.Msg {
		go f.run()
		return f.next()
	}
}

// next waits for news; nil: the UI ends.
func (f *feed) next() tea.Msg {
	select {
	case <-f.ctx.Done():
		return nil
	case <-f.wake:
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	n := f.newest
	f.newest.Status, f.newest.History = nil, nil
	return n
}

func (f *feed) put(change func(*newsMsg)) { f.store(true, change) }

func (f *feed) store(wake bool, change func(*newsMsg)) {
	f.mu.Lock()
	change(&f.newest)
	f.mu.Unlock()
	if !wake {
		return
	}
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

func (f *feed) run() {
	for f.ctx.Err() == nil {
		began := time.Now()
		err := f.listen()
		f.put(func(n *newsMsg) { n.Lost = reason(err) })
		if time.Since(began) > again {
			continue // at once: the client may reach another node
		}
		select {
		case <-f.ctx.Done():
		case <-time.After(again):
		}
	}
}

// listen watches until the node goes away, or is silent for too long.
func (f *feed) listen() error {
	ctx, cancel := context.WithCancelCause(f.ctx)
	defer cancel(nil)
	silent := time.AfterFunc(patience, func() { cancel(errSilent) })
	defer silent.Stop()
	access, err := f.client.Access(ctx)
	var refusal *api.Error
	if errors.As(err, &refusal) && refusal.Code == api.Unsupported {
		access, err = api.Access{Role: api.Administrator}, nil // a node of before there were roles
	}
	if err != nil {
		return errors.Join(context.Cause(ctx), err)
	}
	silent.Reset(patience) // it did answer
	go f.followHistory(ctx)
	err = f.client.Watch(ctx, func(e api.Event) error {
		silent.Reset(patience)
		f.put(func(n *newsMsg) {
			n.Lost, n.Access = "", access
			if e.Status != nil {
				n.Status, n.At = e.Status, time.Now()
			}
		})
		return nil
	})
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	if err == nil {
		err = errors.New("the node closed the connection")
	}
	return err
}

var errSilent = errors.New("the node does not respond")

// reason is an error in a few words.
func reason(err error) string {
	var e *api.Error
	switch {
	case errors.Is(err, errSilent):
		return errSilent.Error()
	case errors.As(err, &e):
		return e.Message
	}
	return err.Error()
}
