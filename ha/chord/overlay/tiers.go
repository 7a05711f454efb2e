package overlay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"bellwether/ha/chord"
)

// attachTimeout is how long a starting ordinary node waits for one super node.
const attachTimeout = handshakeTimeout

func (o *Overlay) awaitAttachment(ctx context.Context) error {
	since := time.Now()
	return o.await(ctx, func(now time.Time) (bool, error) {
		switch {
		case o.node.Super() != "" || now.Sub(since) <= attachTimeout:
			return o.node.Super() != "", nil
		case o.declined:
			return true, errors.New("it accepts no ordinary nodes")
		}
		return true, errSilent
	})
}

// Promote makes an ordinary node a super node, and returns when it serves its keys. Its
// links and lookups go on meanwhile. If ctx ends before, the peer may go on joining. Promote
// fails with chord.ErrNoSuper while the peer is not attached, and does nothing at a super node.
func (o *Overlay) Promote(ctx context.Context) error {
	err := o.beginPromotion(ctx)
	if err == nil {
		err = o.await(ctx, func(time.Time) (bool, error) {
			if o.node.Left() {
				return true, chord.ErrLeft
			}
			return o.node.Joined() && o.node.Super() == "", nil
		})
	}
	if err != nil {
		return fmt.Errorf("promote this node: %w", err)
	}
	return nil
}

// beginPromotion has the tier on disk before the ring counts on this peer.
func (o *Overlay) beginPromotion(ctx context.Context) error {
	if err := o.checkWayBack(ctx); err != nil {
		return err
	}
	result := make(chan error, 1)
	running := o.step(func(time.Time) {
		switch {
		case !o.node.Ordinary():
			result <- nil
		case o.node.Super() == "":
			result <- chord.ErrNoSuper
		default:
			o.journal.setSuper(true)
			o.journal.afterWrite(func(err error) {
				o.step(func(time.Time) {
					if err == nil {
						o.node.Promote()
					}
					o.journal.setSuper(!o.node.Ordinary())
				})
				result <- err
			})
		}
	})
	if !running {
		return net.ErrClosed
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// checkWayBack fails at an ordinary node that none of a few super nodes can dial.
func (o *Overlay) checkWayBack(ctx context.Context) (err error) {
	var supers []chord.Peer
	o.step(func(time.Time) {
		if o.node.Ordinary() {
			supers = o.node.Peers()
		}
	})
	supers = slices.DeleteFunc(supers, func(p chord.Peer) bool { return !o.Direct(p) })
	for _, p := range supers[:min(len(supers), maxTries)] {
		if _, err = o.greet(ctx, string(p), true); err == nil {
			break
		}
	}
	return err
}

// promoteFor carries out an automatic promotion.
func (o *Overlay) promoteFor(why chord.Overload) {
	log := o.cfg.Log.With("peer", why.Peer, "users", why.Users, "limit", why.Limit)
	if err := o.beginPromotion(o.ctx); err == nil {
		log.Info("this node is promoted to a super node, because a peer owns too many users")
	} else if o.ctx.Err() == nil {
		log.Error("a peer owns too many users, but this node cannot be promoted", "err", err)
	}
}

// reportSuper logs a change of an ordinary node's attachment. o.mu is held.
func (o *Overlay) reportSuper() {
	switch super := o.node.Super(); {
	case !o.node.Ordinary() || super == o.super:
	case super == "":
		o.cfg.Log.Warn("this node has lost its super node, and tries the others", "peer", o.super)
	default:
		o.cfg.Log.Info("this node is attached to a super node", "peer", super)
	}
	o.super = o.node.Super()
}
