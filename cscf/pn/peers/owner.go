package peers

import (
	"context"
	"fmt"
	"strings"
	"time"

	"bellwether/controller/machine/cadence"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// ServesAlone reports whether this PN stands in for the owner of a key: it is an ordinary node
// without a super node, or has not rejoined the ring yet, or the owner does not answer. A super
// node that is cut off becomes the owner of every key.
func (p *Peers) ServesAlone(key string) bool {
	c := p.Ring.Copy(key)
	return c.CutOff && (c.Kept || p.Serving.Load() && strings.HasPrefix(key, kv.BlobPrefix))
}

// AskOwner sends a query to the owner of its key, and returns the lookup, too.
func (p *Peers) AskOwner(ctx context.Context, q Query) (Reply, chord.Result, error) {
	<-p.Entered
	for deadline := time.Now().Add(queryTimeout); ; { // audio reaches a new owner later than users do
		if p.ServesAlone(q.Key) {
			r, err := p.Query(ctx, p.self, q)
			if !r.Retry || !cadence.Sleep(ctx, RetryDelay) {
				return r, chord.Result{Owner: chord.VNode{Peer: p.self}}, err
			}
		}
		lookup := make(chan chord.Result, 1)
		p.Ring.Lookup(q.Key, func(r chord.Result) { lookup <- r })
		var found chord.Result
		select {
		case found = <-lookup:
		case <-ctx.Done():
			found.Err = ctx.Err()
		}
		if found.Err != nil && ctx.Err() == nil && time.Now().Before(deadline) && p.ServesAlone(q.Key) { // since the lookup began
			continue
		}
		if found.Err != nil {
			return Reply{}, found, fmt.Errorf("find the owner of %s: %w", q.Key, found.Err)
		}
		r, err := p.Query(ctx, found.Owner.Peer, q)
		if !r.Retry || time.Now().After(deadline) || !cadence.Sleep(ctx, RetryDelay) {
			return r, found, err
		}
	}
}

// While the ring changes, the owner of a user is sought again after retryDelay, and
// maxTries times in all.
const RetryDelay = 50 * time.Millisecond

// Unreachable reports whether the PN at an address is another one that is down, or from which this one is cut off.
func (p *Peers) Unreachable(pn string) bool {
	return chord.Peer(pn) != p.self && (p.Ring.IsDown(chord.Peer(pn)) || p.Ring.Copy("").CutOff)
}
