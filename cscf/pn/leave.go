package pn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/machine/cadence"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/service/release"
	"bellwether/ha/chord"
)

// LeaveRing is that of api.RingSource. The PN goes on leaving if ctx ends.
func (p *PN) LeaveRing(ctx context.Context, pn string, force bool) error {
	if _, err := p.Directory.AskMember(ctx, pn, peers.Query{Op: peers.LeaveOp, Force: force}); err != nil {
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
	for cadence.Sleep(ctx, peers.RetryDelay) {
		if r, _ := p.Peers.Query(ctx, chord.Peer(pn), peers.Query{Op: peers.DescribeOp}); r.Retry {
			return nil
		}
	}
	return ctx.Err()
}

// beginLeaving refuses a leave that would lose something, unless it is forced.
func (p *PN) beginLeaving(ctx context.Context, force bool) error {
	ring, err := p.Directory.Ring(ctx)
	self, _ := p.describe()
	inProgress := p.Calls.RecordedCalls()
	others := slices.ContainsFunc(ring.PNs, func(m api.PN) bool { return m.Tier == api.SuperNode && m.Address != self.Address })
	switch {
	case err != nil:
		return err
	case self.Cluster:
		return errors.New("the PN is a worker of the cluster; remove the worker, then run bellwether pn remove PN --keep-certificate")
	case !force && !others && self.Tier == api.SuperNode:
		return errors.New("no other super node is up, so the subscribers would be lost; give --force to leave anyway")
	case !force && self.CallRecords > 0:
		return fmt.Errorf("call records are queued there for the cluster (%d); give --force to leave anyway", self.CallRecords)
	case !force && inProgress > 0 && p.cfg.besideCluster():
		return fmt.Errorf("calls are in progress there, whose records would end early (%d); wait, or give --force", inProgress)
	case !force && len(p.Calls.ReleaseCarried(ctx, release.Order{DryRun: true}).Emergency) > 0:
		return errors.New("an emergency call would be cut off; wait, or give --force")
	}
	if p.cfg.Trust != nil {
		if err := p.cfg.Trust.Leaving(ctx, force); err != nil {
			return err
		}
	}
	if err := p.Calls.Records.HandOverRecords(p.ctx); err != nil && (!force || p.ctx.Err() != nil) {
		return fmt.Errorf("%w; give --force to leave anyway", err)
	}
	began := time.Now()
	if err := p.Audio.Node.HandOver(p.ctx, 0); err != nil && (!force || p.ctx.Err() != nil) {
		return fmt.Errorf("%w; give --force to leave anyway", err)
	}
	p.wg.Go(func() {
		p.Calls.RefuseCalls()
		p.media.Close() // which stores its recordings in the ring
		if err := p.Audio.Node.HandOver(p.ctx, time.Since(began)); err != nil {
			p.cfg.Log.Warn("the last recordings may have fewer copies", "err", err)
		}
		if err := p.Calls.CloseCalls(); err != nil {
			p.cfg.Log.Warn("the last call records are only in this PN's directory", "err", err)
		}
		if err := p.Directory.Leave(p.ctx); err != nil {
			p.cfg.Log.Warn("other PNs may list this one as down; run bellwether pn remove there", "err", err)
		}
		if p.Peers.Ring.Leave(p.ctx) == nil {
			p.noteLeft()
		}
	})
	return nil
}

// Left is closed when the PN has left the ring. Close must follow.
func (p *PN) Left() <-chan struct{} { return p.left }

// noteLeft closes left, once. It is not posted, since a PN that is being closed would drop that.
func (p *PN) noteLeft() {
	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	select {
	case <-p.left:
	default:
		close(p.left)
	}
}
