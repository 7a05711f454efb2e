// Package gateway gives the cluster one face on Cx: one Origin-Host, and one
// connection to each peer. A peer that refuses that Origin-Host is offered the node's own.
//
// Every worker process with an I-CSCF has a Diameter node, which accepts the listed
// CSCFs. Only the process that serves the oldest I-CSCF group connects. The roles of all
// processes send it their requests as queries, and it takes the HSS's RTR and PPR.
// The procedures are those of the packages client and server.
//
// Invariant: a process holds outgoing connections only while its lease for that group
// lasts, checked every 50 ms.
//
// Failure modes: after a failover of the group its new process connects, and the
// queries in progress are repeated there.
package gateway

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/cx/client"
	"bellwether/cscf/cx/server"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
	"bellwether/cscf/role"
)

// requestTimeout bounds a request in either direction. The failover from a silent
// peer fits in.
const requestTimeout = 6 * time.Second

// The values of diameter.Peer.Role.
const (
	RoleHSS  = "hss"  // an outside HSS, or a relay to one
	RoleCSCF = "cscf" // a CSCF of another core, or a relay from one
)

var commandsOf = map[string][]diameter.Command{
	RoleHSS:  {diameter.RegistrationTermination, diameter.PushProfile},
	RoleCSCF: {diameter.UserAuthorization, diameter.LocationInfo, diameter.MultimediaAuth, diameter.ServerAssignment},
}

// Config describes a Gateway.
type Config struct {
	// Node lacks Application, Handle, Log and the peers' Commands.
	Node       diameter.Config
	Listen     func() (net.Listener, error) // nil: no peer is accepted
	HSSRealm   string                       // "": that of the peer
	ServerName string
	Embedded   hss.Config // without State and Propose
}

// Gateway is the Diameter of one worker process. It is safe for concurrent use.
type Gateway struct {
	cfg      Config
	route    cx.Route
	hssPeers []string
	queries  chan struct{} // slots, maxQueries

	node       atomic.Pointer[diameter.Node] // while serve runs
	server     atomic.Pointer[server.Server] // set before node
	active     atomic.Pointer[client.Client] // while this process connects to peers
	roles      sync.Map                      // the role.Env of the last I-CSCF of each state.GroupID
	duplicates diameter.Duplicates           // of queries
}

// New returns a Gateway. It opens nothing.
func New(cfg Config) *Gateway {
	cfg.Node.Application, cfg.Node.Peers = cx.Application, slices.Clone(cfg.Node.Peers)
	cfg.Node.Peers = slices.DeleteFunc(cfg.Node.Peers, func(p diameter.Peer) bool { return commandsOf[p.Role] == nil }) // a PCRF
	g := &Gateway{cfg: cfg, queries: make(chan struct{}, maxQueries), route: cx.Route{From: cfg.Node.Identity, To: diameter.Identity{Realm: cfg.HSSRealm}}}
	for i, p := range cfg.Node.Peers {
		cfg.Node.Peers[i].Commands = commandsOf[p.Role]
		if p.Role == RoleHSS {
			g.hssPeers = append(g.hssPeers, p.Host)
		}
	}
	return g
}

// serve is the role.Kind.Serve of the I-CSCF.
func (g *Gateway) serve(ctx context.Context, p role.Process) error {
	embedded, cfg := g.cfg.Embedded, g.cfg.Node
	embedded.State = p.State
	var hssServer *server.Server
	cfg.Log, cfg.Handle = p.Log, func(ctx context.Context, peer string, m *diameter.Message) *diameter.Message {
		return g.handle(ctx, p, hssServer, peer, m)
	}
	if cfg.Dial == nil {
		cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			return p.Machine.Dial(ctx, net.Dialer{}, "tcp", address)
		}
	}
	node := diameter.NewNode(cfg)
	hssServer = server.New(server.Config{
		Identity: cfg.Identity, HSS: hss.NewEmbedded(embedded), State: p.State, Log: p.Log,
		Connected: func() []string { return connectedCSCFs(node) },
		Commit: func(ctx context.Context, cmd state.Command) error {
			r, err := p.Propose(ctx, cmd)
			if err != nil {
				return err
			}
			return r.Check()
		},
		Request: func(ctx context.Context, peers []string, m *diameter.Message) (*diameter.Message, error) {
			traceAnswer := traceRequest(p.Trace, p.State(), m.Text(diameter.DestinationHost), "", m)
			answer, err := node.Request(ctx, peers, m)
			traceAnswer(answer)
			return answer, err
		},
	})
	g.server.Store(hssServer)
	g.node.Store(node) // also if the listener fails: the peers then show as down
	var wg sync.WaitGroup
	if g.cfg.Listen != nil {
		l, err := g.cfg.Listen()
		if err != nil {
			return fmt.Errorf("listen for Diameter: %w", err)
		}
		wg.Go(func() { node.Serve(ctx, l) })
	}
	if len(g.hssPeers) < len(cfg.Peers) {
		wg.Go(func() { hssServer.Push(ctx) })
	}
	if slices.ContainsFunc(cfg.Peers, func(p diameter.Peer) bool { return len(p.Connect) > 0 }) {
		wg.Go(func() { g.followLease(ctx, p, node) })
	}
	wg.Wait()
	g.node.Store(nil)
	return nil
}

func (g *Gateway) handle(ctx context.Context, p role.Process, hssServer *server.Server, peer string, m *diameter.Message) (answer *diameter.Message) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	st, cscf := p.State(), m.Printable(diameter.OriginHost)
	if fromHSS(m) {
		cscf = st.DiameterGroup().Serving
	}
	traceAnswer := traceRequest(p.Trace, st, cscf, "", m)
	switch c := g.active.Load(); {
	case !fromHSS(m):
		answer = hssServer.Handle(ctx, peer, m)
	case c != nil:
		answer = c.Handle(ctx, m)
	default:
		answer = cx.Answer(g.route.From, m, diameter.TooBusy)
	}
	traceAnswer(answer)
	return answer
}

func fromHSS(m *diameter.Message) bool { return slices.Contains(commandsOf[RoleHSS], m.Command) }

func connectedCSCFs(node *diameter.Node) (hosts []string) {
	for _, p := range node.Peers() {
		if p.Role == RoleCSCF && p.State == diameter.Up {
			hosts = append(hosts, p.Host)
		}
	}
	return hosts
}

// status returns the peers of this process, nil if it has no Diameter node.
func (g *Gateway) status() *diameter.Status {
	node := g.node.Load()
	if node == nil {
		return nil
	}
	return &diameter.Status{Host: g.route.From.Host, Connecting: g.active.Load() != nil, Peers: node.Peers(), Refused: node.Refused()}
}
