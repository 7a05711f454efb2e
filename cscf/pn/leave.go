package pn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/service/release"
	"bellwether/ha/chord"
)

// LeaveRing is that of api.RingSource. The PN goes on leaving if ctx ends.
func (p *PN) LeaveRing(ctx context.Context, pn string, force bool) error {
	if _, err := p.askMember(ctx, pn, query{Op: leaveOp, Force: force}); err != nil {
		return err
	}
	if chord.Peer(pn) == p.self {
		select {
		case <-p.left:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	// A PN that has left has no links over which it could say so.
	for sleep(ctx, retryDelay) {
		if r, _ := p.ask(ctx, chord.Peer(pn), query{Op: describeOp}); r.Retry {
			return nil
		}
	}
	return ctx.Err()
}

// beginLeaving refuses a leave that would lose something, unless it is forced.
func (p *PN) beginLeaving(ctx context.Context, force bool) error {
	ring, err := p.Ring(ctx)
	self, _ := p.describe()
	inProgress := p.recordedCalls()
	others := slices.ContainsFunc(ring.PNs, func(m api.PN) bool { return m.Tier == api.SuperNode && m.Address != self.Address })
	switch {
	case err != nil:
		return err
	case self.Cluster:
		return errors.New("the PN is a worker of the cluster; remove the worker, then run bellwether pn forget")
	case !force && !others && self.Tier == api.SuperNode:
		return errors.New("no other super node is up, so the subscribers would be lost; give --force to leave anyway")
	case !force && self.CallRecords > 0:
		return fmt.Errorf("call records are queued there for the cluster (%d); give --force to leave anyway", self.CallRecords)
	case !force && inProgress > 0 && p.calls != nil:
		return fmt.Errorf("calls are in progress there, whose records would end early (%d); wait, or give --force", inProgress)
	case !force && len(p.releaseCarried(ctx, release.Order{DryRun: true}).Emergency) > 0:
		return errors.New("an emergency call would be cut off; wait, or give --force")
	}
	if p.cfg.Trust != nil {
		if err := p.cfg.Trust.Leaving(ctx, force); err != nil {
			return err
		}
	}
	if err := p.handOverRecords(p.ctx); err != nil && (!force || p.ctx.Err() != nil) {
		return fmt.Errorf("%w; give --force to leave anyway", err)
	}
	began := time.Now()
	if err := p.audio.node.HandOver(p.ctx, 0); err != nil && (!force || p.ctx.Err() != nil) {
		return fmt.Errorf("%w; give --force to leave anyway", err)
	}
	p.wg.Go(func() {
		p.refuseCalls()
		p.media.Close() // which stores its recordings in the ring
		if err := p.audio.node.HandOver(p.ctx, time.Since(began)); err != nil {
			p.cfg.Log.Warn("the last recordings may have fewer copies", "err", err)
		}
		if err := p.closeCalls(); err != nil {
			p.cfg.Log.Warn("the last call records are only in this PN's directory", "err", err)
		}
		p.copies.leaving.Store(true)
		if err := p.listSelf(p.ctx); err != nil {
			p.cfg.Log.Warn("the other PNs will list this one as down; run bellwether pn forget there", "err", err)
		}
		if p.ring.Leave(p.ctx) == nil {
			p.hasLeft()
		}
	})
	return nil
}

// Left is closed when the PN has left the ring. Close must follow.
func (p *PN) Left() <-chan struct{} { return p.left }
