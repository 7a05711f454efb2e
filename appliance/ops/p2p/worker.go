package p2p

import (
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/pn"
	"bellwether/cscf/pn/gateway"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/adminquery"
	"bellwether/cscf/transaction"
	"bellwether/ha/chord"
)

const (
	// maxWorkers is how many PNs may fail at once, as those of a cluster can.
	maxWorkers = 2
	// peerSetting, with a node's name, is the setting that has the address of that node's PN.
	peerSetting = "pn.node."
	// maxCharging bounds the call records that wait for the node's disk.
	maxCharging = 2000
	// respondTimeout ends a query of the admin API.
	respondTimeout = time.Minute
)

// worker is the PN of a cluster's node. It runs whether or not the cluster has a majority.
type worker struct {
	node     string
	dir      string
	settings Settings // without the ring's secret, and without bootstrap peers

	pn       atomic.Pointer[pn.PN] // nil while none runs
	groups   sync.Map              // with each *group that is served here as a key
	gateway  gateway.Gateway
	charging atomic.Int32
	reported recentIDs // of emergency calls: a PN repeats its records until they are written
}

// recentIDs remembers the last maxCharging ids. The zero value is ready.
type recentIDs struct {
	mu  sync.Mutex
	ids []string
}

// first reports whether an id is new.
func (r *recentIDs) first(id string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.Contains(r.ids, id) {
		return false
	}
	r.ids = append(r.ids[max(0, len(r.ids)+1-maxCharging):], id)
	return true
}

// Kind returns the worker kind pn of a node: a PN in dir, of the ring whose secret is
// derived from the cluster's.
func Kind(node, dir string, s Settings) role.Kind {
	w := &worker{node: node, dir: dir, settings: s}
	w.gateway.Home, w.gateway.Serving = home.Network{Domain: s.Ring.Domain, Aliases: s.Ring.Aliases}, w.serving
	return role.Kind{Name: state.PN, Serve: w.serve, Start: func(env role.Env) (role.Role, error) {
		g := &group{worker: w, env: env}
		g.User = gateway.FromCluster{Gateway: &w.gateway, Env: &g.env}
		w.groups.Store(g, nil)
		return g, nil
	}}
}

// group is the role of one group. All groups of a node have the same PN.
type group struct {
	*worker
	transaction.User
	env role.Env
}

// Stats is that of role.Role. The ring's users and calls are not the cluster's.
func (*group) Stats() role.Stats { return role.Stats{} }

// Stop is that of role.Role.
func (g *group) Stop() { g.groups.Delete(g) }

// serving returns the Env of a group that is served here, or nil. Without one the copy of
// the cluster state may be stale.
func (w *worker) serving() *role.Env {
	for key := range w.groups.Range {
		if g := key.(*group); g.env.Serving() {
			return &g.env
		}
	}
	return nil
}

// workerNodes returns the nodes that have workers of the kind, that of the oldest first.
func workerNodes(st *state.State) (nodes []string) {
	for g := range st.Groups() {
		if home, _ := st.Worker(g.Home); g.Kind == state.PN && !slices.Contains(nodes, home.Node) {
			nodes = append(nodes, home.Node)
		}
	}
	return nodes
}

// keepingAddress leaves a worker at its former address if the ring knows it there: the address
// is its place in the ring, and the name in its certificate.
func (s Settings) keepingAddress(published chord.Peer) Settings {
	former := s
	former.Address = s.Former
	if s.Former.IsValid() && former.Peer() == published {
		return former
	}
	return s
}

func (w *worker) serve(ctx context.Context, process role.Process) error {
	st := process.State()
	published, _ := st.Setting(peerSetting + w.node)
	s := w.settings.keepingAddress(chord.Peer(published))
	if nodes := workerNodes(st); slices.Index(nodes, w.node) >= maxWorkers {
		return fmt.Errorf("%s have pn workers already, and a ring survives the loss of two PNs; remove this one", strings.Join(nodes[:maxWorkers], " and "))
	}
	if err := w.foundCA(ctx, process); err != nil {
		return err
	}
	// Of two nodes that start together, the later one finds the address of the other.
	if published != string(s.Peer()) {
		_, err := process.Propose(ctx, state.Command{Set: &state.Set{Name: peerSetting + w.node, Value: string(s.Peer())}})
		return err // the hook is called again
	}
	for _, node := range workerNodes(st) {
		if peer, ok := st.Setting(peerSetting + node); ok && node != w.node {
			s.Bootstrap += peer + " "
		}
	}
	s.NewRing, s.Ring.Cluster, s.CA = true, true, caOf(st).endsDerived()
	s.Ring.Secret, _ = hkdf.Key(sha256.New, st.Secret(), nil, "bellwether ring", secretSize) // fails only for a longer key
	if err := os.MkdirAll(w.dir, 0o700); err != nil {
		return fmt.Errorf("make the PN's directory: %w", err)
	}
	n := Node{Dir: w.dir, DefaultName: w.node, Log: process.Log, worker: w, process: process, Machine: process.Machine}
	n.Ready = func(s Settings) { process.Log.Info("PN is serving", "sip", s.SIP()) }
	return n.serve(ctx, s, func() error { return nil })
}

// run makes a PN the worker's until ctx ends.
func (w *worker) run(ctx context.Context, p *pn.PN) {
	w.pn.Store(p)
	defer w.pn.Store(nil)
	w.gateway.Attach(p)
	defer w.gateway.Attach(nil)
	current := func() *state.State {
		if env := w.serving(); env != nil {
			return env.State()
		}
		return nil
	}
	var wg sync.WaitGroup
	wg.Go(func() { p.Directory.OfferCluster(ctx, current, workerPeers) })
	wg.Go(func() { p.Directory.CopyServices(ctx, current) })
	p.Directory.Provision(ctx, current)
	wg.Wait()
}

// workerPeers returns the PNs of a cluster's workers.
func workerPeers(st *state.State) (peers []chord.Peer) {
	nodes := workerNodes(st)
	for _, node := range nodes[:min(len(nodes), maxWorkers)] {
		if peer, ok := st.Setting(peerSetting + node); ok {
			peers = append(peers, chord.Peer(peer))
		}
	}
	return peers
}

// charge returns when the records are in the node's files.
func (w *worker) charge(ctx context.Context, records []cdr.Record) error {
	env := w.serving()
	for _, r := range records {
		if r.Emergency && env != nil && w.reported.first(r.ID) {
			env.Emergency(r)
		}
	}
	switch {
	case env == nil:
		return errors.New("the worker is not active")
	case env.Charge == nil:
		return errors.New("the node keeps no call records")
	case w.charging.Load() >= maxCharging:
		return errors.New("the node cannot write call records to disk")
	}
	written := make(chan bool, len(records))
	for _, r := range records {
		w.charging.Add(1)
		var attempted atomic.Bool // a full queue reports a record as written without asking for it
		env.Charge(r, func() bool { attempted.Store(true); return true }, func() {
			w.charging.Add(-1)
			written <- attempted.Load()
		})
	}
	for range records {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case ok := <-written:
			if !ok {
				return errors.New("the node's call record queue is full")
			}
		}
	}
	return nil
}

// Queries implements role.Responder.
func (w *worker) Queries() role.Handlers {
	return role.Handlers{role.Handle(adminquery.Ring, w.askRing)}
}

func (w *worker) askRing(_ context.Context, q api.RingQuery) (reply api.RingReply, _ error) {
	p := w.pn.Load()
	if p == nil {
		return reply, fmt.Errorf("the PN of node %s is not running; check its log", w.node)
	}
	ctx, cancel := context.WithTimeout(context.Background(), respondTimeout)
	defer cancel()
	q.PN = p.Directory.Resolve(q.PN)
	if result, err := q.Ask(ctx, p.RingSource()); err != nil {
		reply.Refusal = err.Error()
	} else {
		reply.Result, _ = json.Marshal(result) // its types always encode
	}
	return reply, nil
}
