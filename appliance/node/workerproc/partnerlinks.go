package workerproc

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"bellwether/appliance/config"
	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

const (
	partnerProtocol = "bw-pair/1"
	// directPath names a partner link among the paths, which otherwise have the names of nodes.
	directPath = "*"
	// pairData is the method for the usual rpc.PairMsg, see onlyData. Its payload is the Data.
	pairData = "data"
)

var heardDirectly = []string{directPath}

func onlyData(m rpc.PairMsg) bool {
	return slices.Equal(m.Via, heardDirectly) && m.Promise == nil && !m.Idle
}

// partnerLinks connect this process with the worker processes of its partners. A link is
// one more path for rpc.Pair, and the preferred one; without it the fronts relay. Of two
// nodes, the one whose name sorts first dials.
type partnerLinks struct {
	p    *Process
	mesh *mesh.Mesh // nil: there are no links
	up   sync.Map   // node to *front, of which only control and node are set
}

// partnerAddr is where the worker process of a node listens: one above its cluster port,
// unless the configuration has another use for that port.
func partnerAddr(cfg *config.Config, members state.Membership, cluster netip.AddrPort) (netip.AddrPort, bool) {
	addr := netip.AddrPortFrom(cluster.Addr(), cluster.Port()+1)
	used := slices.ContainsFunc(members.Members, func(m state.Member) bool { return m.Addr == addr.String() })
	return addr, !used && !slices.Contains([]uint16{0, cfg.Metrics.Listen.Port(), cfg.Console.Listen.Port()}, addr.Port())
}

// run keeps the links until ctx ends.
func (l *partnerLinks) run(ctx context.Context) {
	if l.mesh == nil {
		return
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	cfg, members := l.p.cfg, l.p.members
	wg.Go(func() {
		members.Each(ctx, cfg.Node.Name, func(ctx context.Context, m mesh.Member) {
			cluster, err := netip.ParseAddrPort(m.Addr)
			if addr, ok := partnerAddr(cfg, members.Get(), cluster); err == nil && ok && m.Name > cfg.Node.Name {
				l.dial(ctx, m.Name, addr)
			}
		})
	})
	if members.Wait(ctx, func(m state.Membership) bool { return m.Members[0].Name < cfg.Node.Name }) != nil {
		return
	}
	addr, ok := partnerAddr(cfg, members.Get(), cfg.Cluster.Address)
	if !ok {
		return
	}
	port, err := l.mesh.ListenAt(addr.String())
	if err != nil {
		l.p.log.Warn("open the replication port; replicating through the fronts", "err", err)
		return
	}
	wg.Go(func() {
		<-ctx.Done()
		_ = port.Close()
	})
	for listener := port.Handle(partnerProtocol); ; {
		nc, err := listener.Accept()
		if err != nil {
			return
		}
		wg.Go(func() { l.serve(ctx, nc) })
	}
}

// dial links a node whenever that node is a partner and is heard through a front.
func (l *partnerLinks) dial(ctx context.Context, node string, addr netip.AddrPort) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(dialAtMost):
		}
		if time.Since(l.p.store.Heard(node)) > dialAtMost {
			continue
		}
		if nc, err := l.mesh.Dial(ctx, addr.String(), node, partnerProtocol); err == nil {
			l.serve(ctx, nc)
		}
	}
}

// serve runs a link until it ends. A new link takes the place of an older one.
func (l *partnerLinks) serve(ctx context.Context, nc net.Conn) {
	node := mesh.PeerNode(nc)
	if l.p.links.refuses(node) {
		_ = nc.Close()
		return
	}
	path := &front{node: directPath, control: link.New(nc, partnerHandler{l.p, node}, link.Options{ReusePayload: true})}
	defer context.AfterFunc(ctx, path.control.Close)()
	l.up.Store(node, path)
	defer l.up.CompareAndDelete(node, path)
	l.p.log.Info("link to the partner is up", "partner", node)
	if err := path.control.Run(); ctx.Err() == nil {
		l.p.log.Info("link to the partner ended; replicating through the fronts", "partner", node, "err", err)
		if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) {
			l.p.store.PeerClosed(node)
		}
	}
}

// paths lists the paths to a partner, the best one first.
func (l *partnerLinks) paths(node string) []*front {
	fronts := l.p.links.near()
	if path, ok := l.up.Load(node); ok {
		return slices.Insert(fronts, 0, path.(*front))
	}
	return fronts
}

// partnerHandler is the link.Handler for the node that a certificate names.
type partnerHandler struct {
	p    *Process
	node string
}

func (partnerHandler) SIP(c *link.Conn, _ *link.SIP) { c.Close() }

func (partnerHandler) Call(*link.Conn, string, []byte) ([]byte, error) {
	return nil, errors.ErrUnsupported
}

func (h partnerHandler) Notify(c *link.Conn, method string, payload []byte) {
	if method == pairData {
		h.p.fromPartner(directPath, rpc.PairMsg{From: h.node, Data: payload, Via: heardDirectly})
		return
	}
	var m rpc.PairMsg
	if method != rpc.Pair || rpc.Decode(payload, &m) != nil {
		c.Close()
		return
	}
	m.From = h.node
	h.p.fromPartner(directPath, m)
}
