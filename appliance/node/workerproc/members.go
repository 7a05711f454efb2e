package workerproc

import (
	"context"
	"errors"
	"slices"
	"sync"

	"bellwether/controller/failover/membership"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

// setMembers makes the process link to the nodes of m, and to no others.
func (p *Process) setMembers(m state.Membership) {
	order := []string{p.cfg.Node.Name}
	for _, member := range m.Members {
		if member.Name != p.cfg.Node.Name {
			order = append(order, member.Name)
		}
	}
	p.links.mu.Lock()
	p.links.order = order
	p.links.mu.Unlock()
	p.partnerLinks.mesh.SetMembers(membership.MeshMembers(m), m.Revoked)
	p.members.Set(m)
}

var errFenced = errors.New("the node has not rejoined since the takeover, restore or recovery")

// refuses reports whether a node must get no link, because its state and records are outdated.
func (l *links) refuses(node string) bool { return l.fenced != nil && l.fenced(node) }

// nodes lists the nodes with a front, the own one first.
func (l *links) nodes() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.order
}

// run keeps a link to the front of every member until ctx ends.
func (l *links) run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	own := l.p.cfg.Node.Name
	wg.Go(func() { l.keep(ctx, own) })
	l.p.members.Each(ctx, own, func(ctx context.Context, m mesh.Member) { l.keep(ctx, m.Name) })
}

// use notes that SIP is sent to the node of f, which may be nil.
func (f *front) use() {
	if f != nil && !f.used.Load() {
		f.used.Store(true)
	}
}

// takeUsed lists the nodes to which SIP was sent since the last call, and if there are any,
// the nodes of the standbys: SIP waits for replication.
func (l *links) takeUsed() (nodes []string) {
	for _, f := range l.near() {
		if f.used.Swap(false) {
			nodes = append(nodes, f.node)
		}
	}
	st := l.p.State()
	for id := range *l.p.engines.Load() {
		g, _ := st.Group(id)
		if standby, ok := st.Worker(g.Standby()); ok && len(nodes) > 0 && !slices.Contains(nodes, standby.Node) {
			nodes = append(nodes, standby.Node)
		}
	}
	return nodes
}

// mayIdle is link.Options.MayIdle of the links to a node's front.
func (l *links) mayIdle(node string) bool {
	return node != l.p.cfg.Node.Name && len(l.nodes()) > mesh.SmallCluster
}
