package pn

import (
	"context"

	"bellwether/controller/api"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
)

// answer carries out a query of a PN, which may be this one. It may block.
func (p *PN) answer(ctx context.Context, q peers.Query) (r peers.Reply, err error) {
	switch q.Op {
	case peers.DescribeOp:
		r.PN, r.Attached = p.describe()
		r.Reach = p.Peers.Reach()
		r.Up, _, _ = p.Peers.Ring.Members()
	case peers.VirtualNodesOp:
		r.VirtualNodes = p.virtualNodes()
	case peers.ForgetOp:
		p.Peers.Ring.Forget(q.Peer)
	case peers.LeaveOp:
		err = p.beginLeaving(ctx, q.Force)
	case peers.PromoteOp:
		err = p.Peers.Ring.Promote(ctx)
	case peers.AudioOp:
		r.Audio, err = p.Audio.Node.Answer(ctx, q.Audio)
	case peers.ChargeOp:
		err = p.Calls.Records.Charge(ctx, q.Calls)
	default:
		r, err = p.Directory.Answer(ctx, q)
	}
	return r, err
}

// RingSource is an api.RingSource and a kv.Store: the directory, and the leave of a PN.
type RingSource struct {
	*directory.Directory
	pn *PN
}

// LeaveRing is that of the PN.
func (s RingSource) LeaveRing(ctx context.Context, pn string, force bool) error {
	return s.pn.LeaveRing(ctx, pn, force)
}

// RingSource returns the ring as an operator asks about it.
func (p *PN) RingSource() RingSource { return RingSource{p.Directory, p} }

// describe returns this PN, and the ordinary nodes that are attached to it.
func (p *PN) describe() (api.PN, []chord.Peer) {
	s := p.Peers.Ring.Status()
	m := api.PN{
		Address: string(p.self), Up: true, Tier: api.SuperNode, Cluster: p.cfg.Records.Charge != nil, SIP: p.cfg.reached(), TLS: p.cfg.TLS != nil,
		Users: s.Owned, Replicas: s.Replicated, Storage: new(p.Audio.Usage()), Traffic: s.Traffic,
	}
	if p.cfg.besideCluster() {
		_, m.CallRecords = p.Calls.Records.Queue.Count()
	}
	if s.Ordinary {
		m.Tier, m.AttachedTo = api.OrdinaryNode, string(s.Super)
	}
	for _, v := range s.VNodes {
		m.Share += v.Share()
		m.Positions = append(m.Positions, directory.Position(v.ID))
	}
	return m, s.Attached
}

func (p *PN) virtualNodes() (all []api.VirtualNode) {
	for _, v := range p.Peers.Ring.Status().VNodes {
		n := api.VirtualNode{ID: v.ID.String(), Share: v.Share(), Predecessor: string(v.Predecessor.Peer)}
		for _, s := range v.Successors {
			n.Successors = append(n.Successors, string(s.Peer))
		}
		for _, f := range v.Fingers {
			n.Fingers = append(n.Fingers, api.Finger{Exponent: f.Exponent, ID: f.Node.ID.String(), PN: string(f.Node.Peer)})
		}
		all = append(all, n)
	}
	return all
}
