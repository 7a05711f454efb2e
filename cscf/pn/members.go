package pn

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"bellwether/controller/api"
	"bellwether/ha/chord"
)

// position returns where an ID is on the circle, from 0 to 1.
func position(id chord.ID) float64 {
	return math.Ldexp(float64(binary.BigEndian.Uint64(id[:])>>11), -53)
}

// describe returns this PN, and the ordinary nodes that are attached to it.
func (p *PN) describe() (api.PN, []chord.Peer) {
	s := p.ring.Status()
	m := api.PN{
		Address: string(p.self), Up: true, Tier: api.SuperNode, Cluster: p.cfg.Charge != nil, SIP: p.public, TLS: p.cfg.TLS != nil,
		Users: s.Owned, Replicas: s.Replicated, Storage: new(p.AudioUsage()),
	}
	_, m.CallRecords = p.calls.count()
	if s.Ordinary {
		m.Tier, m.AttachedTo = api.OrdinaryNode, string(s.Super)
	}
	for _, v := range s.VNodes {
		m.Share += v.Share()
		m.Positions = append(m.Positions, position(v.ID))
	}
	return m, s.Attached
}

func (p *PN) virtualNodes() (all []api.VirtualNode) {
	for _, v := range p.ring.Status().VNodes {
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

// Ring is that of api.RingSource. It lists the super nodes that this PN knows, in a ring of
// up to some dozens all, and the ordinary nodes.
func (p *PN) Ring(ctx context.Context) (api.Ring, error) {
	s := p.ring.Status()
	var mu sync.Mutex
	var wg sync.WaitGroup
	found, reports := map[chord.Peer]api.PN{}, map[chord.Peer]linkReport{}
	var visit func([]chord.Peer)
	visit = func(peers []chord.Peer) { // with mu held
		for _, peer := range peers {
			if _, seen := found[peer]; seen {
				continue
			}
			if found[peer] = (api.PN{Address: string(peer)}); slices.Contains(s.Down, peer) || p.ring.IsDown(peer) {
				continue
			}
			wg.Go(func() {
				if r, err := p.ask(ctx, peer, query{Op: describeOp}); err == nil {
					mu.Lock()
					defer mu.Unlock()
					found[peer], reports[peer] = r.PN, r.Reach
					if visit(r.Attached); s.Ordinary { // which learns of the super nodes only by and by
						visit(r.Up)
					}
				}
			})
		}
	}
	mu.Lock()
	visit(slices.Concat(s.Peers, s.Down, []chord.Peer{p.self}, p.ordinaryNodes()))
	mu.Unlock()
	wg.Wait()
	ring := api.Ring{Domain: p.cfg.Home.Domain, Self: string(p.self), Cuts: cutsOf(reports)}
	st, sites := p.DialPlan()
	for _, m := range found {
		for _, t := range st.Trunks() {
			if sites.Trunks[t.Name].PN == m.Address {
				m.Trunks = append(m.Trunks, t.Name)
			}
		}
		ring.PNs = append(ring.PNs, m)
	}
	slices.SortFunc(ring.PNs, func(a, b api.PN) int { return cmp.Compare(a.Address, b.Address) })
	return ring, ctx.Err()
}

// superNodes returns those that are up.
func (p *PN) superNodes(ctx context.Context) ([]api.PN, error) {
	ring, err := p.Ring(ctx)
	return slices.DeleteFunc(ring.PNs, func(m api.PN) bool { return m.Tier != api.SuperNode }), err
}

// askMember sends a query to a PN that an operator has named.
func (p *PN) askMember(ctx context.Context, pn string, q query) (reply, error) {
	ring, err := p.Ring(ctx)
	if err != nil {
		return reply{}, err
	}
	if !slices.ContainsFunc(ring.PNs, func(m api.PN) bool { return m.Address == pn && m.Up }) {
		return reply{}, fmt.Errorf("%.100q is not a PN that is up; see bellwether pn list", pn)
	}
	return p.ask(ctx, chord.Peer(pn), q)
}

// VirtualNodes is that of api.RingSource.
func (p *PN) VirtualNodes(ctx context.Context, pn string) ([]api.VirtualNode, error) {
	r, err := p.askMember(ctx, pn, query{Op: virtualNodesOp})
	return r.VirtualNodes, err
}

// Promote is that of api.RingSource.
func (p *PN) Promote(ctx context.Context, pn string) error {
	_, err := p.askMember(ctx, pn, query{Op: promoteOp})
	return err
}

// Forget has the PNs that are up stop waiting for one that is down.
func (p *PN) Forget(ctx context.Context, pn string) error {
	ring, err := p.Ring(ctx)
	if err == nil && !slices.ContainsFunc(ring.PNs, func(m api.PN) bool { return m.Address == pn && !m.Up }) {
		return fmt.Errorf("%.100q is not a PN that is down; see bellwether pn list", pn)
	}
	for _, m := range ring.PNs {
		if m.Up {
			_, errAsk := p.ask(ctx, chord.Peer(m.Address), query{Op: forgetOp, Peer: chord.Peer(pn)})
			err = errors.Join(err, errAsk)
		}
	}
	return errors.Join(err, p.listOrdinary(ctx, chord.Peer(pn), false))
}
