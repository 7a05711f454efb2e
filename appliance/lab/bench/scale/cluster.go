package scale

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"bellwether/appliance/config"
	"bellwether/appliance/kinds"
	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/icscf"
	"bellwether/cscf/pcscf"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/scscf"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

const (
	domain    = "ims.example.org"
	clusterID = "scale"
	self      = "n1" // node that serves
	partner   = "n2"
)

var secret = []byte("0123456789abcdef0123456789abcdef")

// cluster is a node's three roles over their real store and cluster state,
// without sockets and without Raft.
type cluster struct {
	sealer *token.Sealer
	store  *ha.Replicated
	wire   *wire // to its partner
	home   hss.HSS
	groups map[state.Kind]state.GroupID

	p *pcscf.CSCF
	i *icscf.CSCF
	s *scscf.CSCF

	state atomic.Pointer[state.State]

	mu       sync.Mutex // of what is proposed
	proposed []proposal
	wake     chan struct{} // capacity 1
	done     sync.WaitGroup
	stop     chan struct{}
}

type proposal struct {
	cmd  state.Command
	done func(state.Result, error)
}

// newState is a cluster of one node that serves and one that stands by.
func newState() (*state.State, error) {
	cmds := []state.Command{
		{Init: &state.Init{ClusterID: clusterID, Name: clusterID, Secret: secret}},
	}
	for i, name := range []string{self, partner} {
		cmds = append(cmds, state.Command{PutNode: &state.Node{
			Name: name, Service: netip.AddrFrom4([4]byte{192, 0, 2, byte(1 + i)}), P: 5060, I: 4060, S: 6060, Domain: domain,
		}})
	}
	for _, k := range state.KindsWith(state.Default) {
		cmds = append(cmds, state.Command{PutWorker: &state.Worker{ID: string(k.Entry()) + "1", Kind: k, Node: self}})
	}
	st, results := state.New().Apply(1, cmds)
	for _, r := range results {
		if err := r.Check(); err != nil {
			return nil, fmt.Errorf("make the cluster state: %w", err)
		}
	}
	return st, nil
}

// open makes a cluster of what is in dir, as a worker process does when it starts:
// it reads its store while the state comes, and all groups at a time.
func open(dir string, read func() (*state.State, error)) (*cluster, error) {
	c := &cluster{groups: map[state.Kind]state.GroupID{}, wire: newWire(self), wake: make(chan struct{}, 1), stop: make(chan struct{})}
	var unopened error
	c.done.Go(func() { c.store, unopened = openStore(dir, self, c.wire.send) })
	st, err := read()
	c.done.Wait()
	if err == nil && unopened == nil {
		c.sealer, err = token.NewSealer(st.ClusterID(), st.Secret())
	}
	if err != nil || unopened != nil {
		if unopened == nil {
			unopened = c.store.Close()
		}
		return nil, errors.Join(err, unopened)
	}
	c.state.Store(st)
	for g := range st.Groups() {
		c.groups[g.Kind] = g.ID
	}
	c.store.SetGroups(c.roles(ha.Serving, ""))
	c.done.Go(c.apply)
	if err := c.play(); err != nil {
		close(c.stop)
		c.done.Wait()
		return nil, errors.Join(err, c.store.Close())
	}
	return c, nil
}

// openStore opens the store of a node.
func openStore(dir, node string, send func(node string, msg []byte) bool) (*ha.Replicated, error) {
	quiet := slog.New(slog.NewTextHandler(io.Discard, nil))
	j, err := ha.OpenJournal(filepath.Join(dir, node), ha.Options{Identity: clusterID + "/" + node, Log: quiet, MaxBytes: 1 << 40})
	if err != nil {
		return nil, err
	}
	return ha.NewReplicated(j, ha.PairOptions{
		Self: node, Cluster: clusterID, Send: send, Log: quiet,
		Commit: func(_ uint32, _ uint64, _ string, _ uint64, done func(error)) { done(nil) },
	}), nil
}

// roles is what a node is to the groups that have users.
func (c *cluster) roles(role ha.Role, peer string) []ha.GroupRole {
	var out []ha.GroupRole
	for kind, id := range c.groups {
		if kind.Is(state.Replicated) {
			out = append(out, ha.GroupRole{Group: id, Epoch: 1, Role: role, Peer: peer})
		}
	}
	return out
}

// play makes the roles, with what the store holds.
func (c *cluster) play() error {
	c.home = hss.NewEmbedded(hss.Config{State: c.State, Realm: domain, Node: self, Propose: c.Propose})
	all := kinds.All(func() *config.Config {
		return &config.Config{Node: config.Node{Name: self}, SIP: config.SIP{Domain: domain}}
	})
	roles := make([]role.Role, len(all))
	var starts errgroup.Group
	for i, k := range all {
		g, ok := c.State().Group(c.groups[k.Name])
		if !ok {
			continue
		}
		at, _ := c.State().ServiceAddr(g.ID)
		addr := func(netip.Addr) netip.AddrPort { return at }
		starts.Go(func() (err error) {
			roles[i], err = k.Start(role.Env{Host: c, Group: g, Sealer: c.sealer, Store: c.store, ServiceAddr: addr, RouteAddr: addr})
			return err
		})
	}
	err := starts.Wait()
	for _, r := range roles {
		switch r := r.(type) {
		case *pcscf.CSCF:
			c.p = r
		case *icscf.CSCF:
			c.i = r
		case *scscf.CSCF:
			c.s = r
		}
	}
	return err
}

// close ends everything and leaves the files.
func (c *cluster) close() error {
	c.p.Stop()
	c.s.Stop()
	close(c.stop)
	c.done.Wait()
	return c.store.Close()
}

// user is the role of a group.
func (c *cluster) user(group state.GroupID) transaction.User {
	switch group {
	case c.groups[state.PCSCF]:
		return c.p
	case c.groups[state.ICSCF]:
		return c.i
	}
	return c.s
}

// apply applies what was proposed, many commands at a time as the leader does.
func (c *cluster) apply() {
	for {
		select {
		case <-c.stop:
			return
		case <-c.wake:
		}
		c.mu.Lock()
		batch := c.proposed
		c.proposed = nil
		c.mu.Unlock()
		cmds := make([]state.Command, len(batch))
		for i := range batch {
			cmds[i] = batch[i].cmd
		}
		next, results := c.State().Apply(c.State().Index()+1, cmds)
		c.state.Store(next)
		for i, r := range results {
			if batch[i].done != nil {
				batch[i].done(r, r.Check())
			}
		}
	}
}

// The methods from here on make a cluster the role.Host of all roles.

func (c *cluster) State() *state.State { return c.state.Load() }

func (c *cluster) Propose(cmd state.Command, done func(state.Result, error)) {
	c.mu.Lock()
	c.proposed = append(c.proposed, proposal{cmd, done})
	c.mu.Unlock()
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *cluster) Reserve(kind state.Kind, _ string, done func(state.GroupID, error)) {
	done(c.groups[kind], nil)
}

func (c *cluster) Route(kind state.Kind, m *sipmsg.Message) (transaction.Peer, error) {
	text := ""
	if m.IsRequest() {
		if top, ok := m.TopRoute(); ok {
			if u, err := sipmsg.ParseURI(top.URI); err == nil {
				text = u.User
			}
		}
	} else if via, ok := m.TopVia(); ok {
		text, _ = token.FromBranch(via.Branch())
	}
	if t, ok := c.sealer.Open(text); ok && t.Group != 0 {
		return transaction.Peer{Group: t.Group, InProcess: true}, nil
	}
	return transaction.Peer{Group: c.groups[kind], InProcess: true}, nil
}

func (c *cluster) After(d time.Duration, fn func()) (stop func()) {
	t := time.AfterFunc(d, fn)
	return func() { t.Stop() }
}

func (c *cluster) Contacts(_ state.GroupID, _ string, done func([]byte, error)) {
	done(nil, fmt.Errorf("there is no other group"))
}

func (c *cluster) Bind(sipmsg.Flow, time.Time) {}
func (c *cluster) Unbind(sipmsg.Flow)          {}
func (c *cluster) Reconnected(sipmsg.Flow)     {}
