package directory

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
	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
)

// Position returns where an ID is on the circle, from 0 to 1.
func Position(id chord.ID) float64 {
	return math.Ldexp(float64(binary.BigEndian.Uint64(id[:])>>11), -53)
}

// Ring is that of api.RingSource. It lists the super nodes that this PN knows, in a ring of
// up to some dozens all, and the ordinary nodes.
func (dir *Directory) Ring(ctx context.Context) (api.Ring, error) {
	dir.forgetDeparted()
	s := dir.peers.Ring.Status()
	var mu sync.Mutex
	var wg sync.WaitGroup
	found, reports := map[chord.Peer]api.PN{}, map[chord.Peer]peers.LinkReport{}
	var visit func([]chord.Peer)
	visit = func(pns []chord.Peer) { // with mu held
		for _, peer := range pns {
			if _, seen := found[peer]; seen {
				continue
			}
			if found[peer] = (api.PN{Address: string(peer)}); slices.Contains(s.Down, peer) || dir.peers.Ring.IsDown(peer) {
				continue
			}
			wg.Go(func() {
				if r, err := dir.peers.Query(ctx, peer, peers.Query{Op: peers.DescribeOp}); err == nil {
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
	visit(slices.Concat(s.Peers, s.Down, []chord.Peer{dir.self}, dir.ordinaryNodes()))
	mu.Unlock()
	wg.Wait()
	ring := api.Ring{Domain: dir.cfg.Home.Domain, Self: string(dir.self), Cuts: peers.CutsOf(reports)}
	st, sites := dir.DialPlan()
	for _, m := range found {
		l := sites.LocationOf(m.Address)
		m.Name, m.Site, m.AreaCode, m.EmergencyCallerID = l.Name, l.Site, l.AreaCode, l.EmergencyCallerID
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
func (dir *Directory) superNodes(ctx context.Context) ([]api.PN, error) {
	ring, err := dir.Ring(ctx)
	return slices.DeleteFunc(ring.PNs, func(m api.PN) bool { return m.Tier != api.SuperNode }), err
}

// AskMember sends a query to a PN that an operator has named.
func (dir *Directory) AskMember(ctx context.Context, pn string, q peers.Query) (peers.Reply, error) {
	ring, err := dir.Ring(ctx)
	if err != nil {
		return peers.Reply{}, err
	}
	if !slices.ContainsFunc(ring.PNs, func(m api.PN) bool { return m.Address == pn && m.Up }) {
		return peers.Reply{}, fmt.Errorf("%.100q is not a PN that is up; see bellwether pn list", pn)
	}
	return dir.peers.Query(ctx, chord.Peer(pn), q)
}

// VirtualNodes is that of api.RingSource.
func (dir *Directory) VirtualNodes(ctx context.Context, pn string) ([]api.VirtualNode, error) {
	r, err := dir.AskMember(ctx, pn, peers.Query{Op: peers.VirtualNodesOp})
	return r.VirtualNodes, err
}

// Promote is that of api.RingSource.
func (dir *Directory) Promote(ctx context.Context, pn string) error {
	_, err := dir.AskMember(ctx, pn, peers.Query{Op: peers.PromoteOp})
	return err
}

// Forget has the PNs that are up stop waiting for one that is down.
func (dir *Directory) Forget(ctx context.Context, pn string) error {
	ring, err := dir.Ring(ctx)
	if err == nil && !slices.ContainsFunc(ring.PNs, func(m api.PN) bool { return m.Address == pn && !m.Up }) {
		return fmt.Errorf("%.100q is not a PN that is down; see bellwether pn list", pn)
	}
	for _, m := range ring.PNs {
		if m.Up {
			_, errAsk := dir.peers.Query(ctx, chord.Peer(m.Address), peers.Query{Op: peers.ForgetOp, Peer: chord.Peer(pn)})
			err = errors.Join(err, errAsk)
		}
	}
	return errors.Join(err, dir.listDeparted(ctx, chord.Peer(pn)))
}

// CheckTrunkPN returns an error unless a PN can be given a trunk.
func (dir *Directory) CheckTrunkPN(ctx context.Context, pn string) error {
	if !slices.Contains(dir.peers.Survey(ctx), chord.Peer(pn)) {
		return errors.Join(ctx.Err(), fmt.Errorf("%.100q is not a PN that is up; see bellwether pn list", pn))
	}
	return nil
}

// ReachesAll reports whether no PN of the ring is known to be down.
func (dir *Directory) ReachesAll() bool {
	up, down := dir.peers.All()
	return len(down) == 0 && !dir.peers.Ring.Copy("").CutOff &&
		!slices.ContainsFunc(dir.ordinaryNodes(), func(pn chord.Peer) bool { return !slices.Contains(up, pn) })
}
