package vip

import (
	"context"
	"errors"
	"slices"
	"time"

	"bellwether/controller/front/stale"
	"bellwether/controller/hub"
	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
)

const (
	// announcePause bounds the rate of changes, however many connections come. The first one leaves at once.
	announcePause = 50 * time.Millisecond
	// perNotification is how many opened connections, and how many closed ones, go in one.
	perNotification = 200
	// rosterBacklog bounds the bytes that a roster queues at a link, since calls between fronts wait behind them.
	rosterBacklog = 256 << 10
)

// exchangeRosters has the front hear of the others' connections, and announceConnections of new links.
func (a *Addresses) exchangeRosters() {
	hub.Subscribe(a.cfg.Hub, hub.FrontProcess, rpc.Roster, func(from hub.Peer, change stale.Change) {
		a.cfg.Front.NoteChange(from.Node, change)
	})
	a.cfg.Hub.Handle(rpc.Roster, func(context.Context, hub.Peer, []byte) ([]byte, error) { return nil, nil })
	a.linked = make(chan *link.Conn)
	a.cfg.Hub.OnFrontLink(func(ctx context.Context, c *link.Conn) {
		if _, err := c.Call(ctx, rpc.Roster, nil); err != nil {
			return // a front closes the link at a notification that it does not know
		}
		select {
		case a.linked <- c:
		case <-c.Done():
		}
	})
}

// announceConnections keeps the other fronts informed of this one's connections, until ctx ends.
func (a *Addresses) announceConnections(ctx context.Context) {
	var links []*link.Conn
	for {
		links = slices.DeleteFunc(links, hasEnded)
		select {
		case <-ctx.Done():
			return
		case c := <-a.linked:
			sendChange(c, a.cfg.Front.Announced())
			links = append(links, c)
			continue
		case <-a.cfg.Front.ConnectionOpened():
		}
		change := a.cfg.Front.AnnounceChange()
		for _, c := range links {
			sendChange(c, change)
		}
		select {
		case <-ctx.Done():
		case <-time.After(announcePause):
		}
	}
}

func hasEnded(c *link.Conn) bool {
	select {
	case <-c.Done():
		return true
	default:
		return false
	}
}

// sendChange sends a change in parts. It waits while the link is full, and ends with it.
func sendChange(c *link.Conn, left stale.Change) {
	for left.Anew || len(left.Opened)+len(left.Closed) > 0 {
		opened, closed := min(len(left.Opened), perNotification), min(len(left.Closed), perNotification)
		part := rpc.Encode(stale.Change{Anew: left.Anew, Opened: left.Opened[:opened], Closed: left.Closed[:closed]})
		left = stale.Change{Opened: left.Opened[opened:], Closed: left.Closed[closed:]}
		for c.Queued() > rosterBacklog || errors.Is(c.Notify(rpc.Roster, part), link.ErrFull) {
			select {
			case <-c.Done():
				return
			case <-time.After(announcePause):
			}
		}
	}
}
