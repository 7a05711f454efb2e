package workerproc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	icholy "github.com/icholy/digest"

	"bellwether/appliance/config"
	"bellwether/appliance/kinds"
	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
)

// two is a cluster of two nodes with a worker of each kind, and a third one with
// a front only. Fronts relay as the real ones do; leases are granted to every
// process that is not dead.
type two struct {
	t   *testing.T
	dir string

	mu      sync.Mutex
	st      *state.State
	hubs    map[string]*hub
	wire    []*sipmsg.Message        // what went to phones
	dead    map[string]bool          // nodes whose worker process is cut off
	still   map[string]chan struct{} // fronts that answer nothing until that is closed
	renewed map[string]rpc.RenewMsg  // the last one, by node
	calls   map[string]int           // by front and method; nil: they are not counted
	split   bool                     // no majority of the controllers is there
	procs   map[string]*process

	before func() // called before credentials are sent
	lan    *lan

	syncCalls bool // of the processes that begin
}

// hub is a front.
type hub struct {
	c     *two
	node  string
	peers map[*link.Conn]*hubPeer
}

type hubPeer struct {
	node    string
	control bool
	groups  []uint32
	feed    uint64
	fed     uint64
}

// pairOf runs a story in a bubble with both processes up and the pairs in sync, by
// each method of routing.
func pairOf(t *testing.T, story func(t *testing.T, c *two)) {
	t.Helper()
	for _, method := range []string{state.MethodOne, state.MethodTwo} {
		t.Run("method "+method, func(t *testing.T) { pairBy(t, method, story) })
	}
}

// pairBy is pairOf by one method.
func pairBy(t *testing.T, method string, story func(t *testing.T, c *two)) {
	t.Helper()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := newTwo(t, dir, method)
		c.begin("n1")
		sleep(time.Second) // its groups come first, and so get the first users
		c.begin("n2")
		sleep(3 * time.Second)
		for _, k := range state.KindsWith(state.Default) {
			id := string(k)[:1]
			for _, pair := range [][2]string{{id + "1", id + "2"}, {id + "2", id + "1"}} {
				if err := c.commit(state.Command{SetPartner: &state.SetPartner{Worker: pair[0], Partner: pair[1]}}).Check(); err != nil {
					t.Fatal(err)
				}
			}
		}
		c.synced()
		story(t, c)
	})
}

func newTwo(t *testing.T, dir, method string) *two {
	c := &two{t: t, dir: dir, st: state.New(), hubs: map[string]*hub{}, dead: map[string]bool{}, procs: map[string]*process{}, lan: newLAN()}
	c.renewed = map[string]rpc.RenewMsg{}
	c.lan.entry = c.arrives
	for _, n := range []string{"n1", "n2", "n3"} {
		c.hubs[n] = &hub{c: c, node: n, peers: map[*link.Conn]*hubPeer{}}
	}
	c.commit(state.Command{Init: &state.Init{ClusterID: clusterID, Name: "test", Secret: bytes.Repeat([]byte{7}, 32)}})
	c.route(method)
	return c
}

// route has all workers route by a method.
func (c *two) route(method string) {
	for _, k := range state.KindsWith(state.Default) {
		c.commit(state.Command{Set: &state.Set{Name: state.MethodSetting + string(k), Value: method}})
	}
}

// begin starts the worker process of a node.
func (c *two) begin(node string) *process {
	n := node[1:]
	return c.beginWith(node, config.Worker{ID: "p" + n, Kind: config.PCSCF}, config.Worker{ID: "i" + n, Kind: config.ICSCF}, config.Worker{ID: "s" + n, Kind: config.SCSCF})
}

// beginWith starts it with certain workers.
func (c *two) beginWith(node string, workers ...config.Worker) *process {
	c.t.Helper()
	n := node[1:]
	cfg := configuration(c.dir + "/" + node)
	if err := os.MkdirAll(cfg.Node.RunDir, 0o700); err != nil {
		c.t.Fatal(err)
	}
	cfg.Node.Name, cfg.Node.SyncCalls = node, c.syncCalls
	cfg.SIP.Address = netip.MustParseAddr("192.0.2.10" + n)
	cfg.Workers = workers
	ctx, cancel := context.WithCancel(context.Background())
	log := new(bytes.Buffer)
	p, err := open(ctx, cfg, Options{Version: "v1", ClusterID: clusterID, Kinds: kinds.All(func() *config.Config { return cfg }), Log: slog.New(slog.NewTextHandler(log, nil))})
	if err != nil {
		c.t.Fatal(err)
	}
	p.clock = func() time.Duration { return time.Duration(time.Now().UnixNano()) }
	p.links.dial = func(ctx context.Context, to string) (net.Conn, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.dead[node] && c.procs[node].Process == p {
			return nil, errors.New("cut off")
		}
		near, far := net.Pipe()
		h := c.hubs[to]
		l := link.New(far, h, link.Options{})
		h.peers[l] = &hubPeer{}
		go func() {
			_ = l.Run()
			c.mu.Lock()
			delete(h.peers, l)
			c.mu.Unlock()
		}()
		return near, nil
	}
	p.direct.open = c.lan.of(node)
	run := &process{Process: p, log: log, ended: make(chan struct{})}
	go func() { defer close(run.ended); run.err = p.serve(ctx, nil) }()
	run.stop = sync.OnceFunc(func() { cancel(); <-run.ended })
	c.t.Cleanup(run.stop)
	c.mu.Lock()
	c.procs[node], c.dead[node] = run, false
	c.mu.Unlock()
	c.lan.sever(node, false)
	return run
}

// cutOff separates the worker process of a node from everything.
func (c *two) cutOff(node string) {
	c.cut(node)
	sleep(0)
}

func (c *two) cut(node string) {
	c.lan.sever(node, true)
	c.mu.Lock()
	c.dead[node] = true
	var links []*link.Conn
	for _, h := range c.hubs {
		for l, pr := range h.peers {
			if pr.node == node {
				links = append(links, l)
			}
		}
	}
	c.mu.Unlock()
	for _, l := range links {
		l.Close()
	}
}

func (c *two) commit(cmds ...state.Command) state.Result { return c.commitBatch(cmds)[0] }

func (c *two) commitBatch(cmds []state.Command) []state.Result {
	c.mu.Lock()
	defer c.mu.Unlock()
	next, res := c.st.Apply(c.st.Index()+1, cmds)
	var encoded [][]byte
	for _, cmd := range cmds {
		b, err := cmd.Encode()
		if err != nil {
			c.t.Error(err)
			return res
		}
		encoded = append(encoded, b)
	}
	data, err := state.JoinBatch(encoded)
	if err != nil {
		c.t.Error(err)
	}
	c.st = next
	for _, h := range c.hubs {
		for l, pr := range h.peers {
			if pr.feed != 0 {
				_ = l.Notify(rpc.StateUpdate, rpc.Encode(rpc.UpdateMsg{Feed: pr.feed, Update: state.Update{Index: next.Index(), Prev: pr.fed, Data: data}}))
				pr.fed = next.Index()
			}
		}
	}
	return res
}

func (c *two) state() *state.State {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.st
}

// synced waits until every group has a standby that is in sync.
func (c *two) synced() {
	c.t.Helper()
	for range 100 {
		sleep(100 * time.Millisecond)
		out := ""
		for g := range c.state().Groups() {
			if !g.Synced {
				out += fmt.Sprintf(" %d of %s", g.ID, g.Home)
			}
		}
		if out == "" {
			return
		}
	}
	c.t.Fatalf("the pairs are not in sync: %v %v", c.procs["n1"].store.Status(), c.procs["n2"].store.Status())
}

// takeOver commits a takeover of every group of a node by its standby.
func (c *two) takeOver(node string, reason state.Reason) {
	c.t.Helper()
	for g := range c.state().Groups() {
		if w, _ := c.state().Worker(g.Serving); w.Node != node {
			continue
		}
		r := c.commit(state.Command{Takeover: &state.Takeover{Group: g.ID, From: g.Serving, To: g.Standby(), Epoch: g.Epoch, Reason: reason}})
		if err := r.Check(); err != nil {
			c.t.Error(err)
		}
	}
	sleep(0)
}

func (h *hub) SIP(_ *link.Conn, s *link.SIP) {
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	if g, _ := h.c.st.Group(s.From); s.Epoch < g.Epoch {
		return
	}
	if s.To == 0 && link.Sealed(s.Raw) {
		h.c.lan.deliver(s.Flow.Local, s.Flow.Remote, s.Raw)
		return
	}
	if s.To == 0 {
		m, err := sipmsg.Parse(s.Raw)
		if err != nil {
			h.c.t.Error(err)
		}
		h.c.wire = append(h.c.wire, m)
		return
	}
	h.toGroup(s)
}

// toGroup gives a frame to whoever serves its group. mu is held.
func (h *hub) toGroup(s *link.SIP) {
	g, _ := h.c.st.Group(s.To)
	w, _ := h.c.st.Worker(g.Serving)
	for l, pr := range h.peers {
		if pr.node == w.Node && slices.Contains(pr.groups, s.To) {
			_ = l.SendSIP(s)
		}
	}
}

func (h *hub) Notify(l *link.Conn, method string, payload []byte) {
	c := h.c
	c.mu.Lock()
	defer c.mu.Unlock()
	pr := h.peers[l]
	if pr == nil {
		return
	}
	switch method {
	case rpc.Hello:
		m := decoded[rpc.HelloMsg](c.t, payload)
		pr.node, pr.control = m.Node, m.Control
	case rpc.Groups:
		pr.groups = decoded[rpc.GroupsMsg](c.t, payload).Groups
	case rpc.Follow:
		if pr.feed = decoded[rpc.FollowMsg](c.t, payload).Feed; pr.feed == 0 {
			return
		}
		pr.fed = c.st.Index()
		for u, err := range state.SnapshotUpdates(c.st) {
			if err != nil {
				c.t.Error(err)
			}
			_ = l.Notify(rpc.StateUpdate, rpc.Encode(rpc.UpdateMsg{Feed: pr.feed, Update: u}))
		}
	case rpc.Pair:
		m := decoded[rpc.PairMsg](c.t, payload)
		for to, other := range h.peers {
			if other.node == m.To && other.control {
				_ = to.Notify(rpc.Pair, rpc.Encode(rpc.PairMsg{From: pr.node, Data: m.Data, Via: m.Via, Promise: m.Promise, Idle: m.Idle}))
			}
		}
	case rpc.PassOn:
		m := decoded[rpc.PassOnMsg](c.t, payload)
		g, _ := c.st.Group(m.SIP.To)
		m.SIP.Epoch = g.Epoch
		h.toGroup(&m.SIP)
	}
}

func (h *hub) Call(_ *link.Conn, method string, payload []byte) ([]byte, error) {
	h.c.mu.Lock()
	split, still := h.c.split, h.c.still[h.node]
	if h.c.calls != nil {
		h.c.calls[h.node+" "+method]++
	}
	h.c.mu.Unlock()
	if still != nil {
		<-still
	}
	if split {
		return nil, errors.New("there is no leader")
	}
	switch method {
	case rpc.Renew:
		m := decoded[rpc.RenewMsg](h.c.t, payload)
		h.c.mu.Lock()
		h.c.renewed[m.Node] = m
		h.c.mu.Unlock()
		return rpc.Encode(rpc.RenewReply{Granted: true, ValidMS: 800, Index: h.c.state().Index()}), nil
	case rpc.Propose:
		cmd, err := state.DecodeCommand(payload)
		if err != nil {
			return nil, err
		}
		return rpc.Encode(h.c.commit(cmd)), nil
	case rpc.ProposeBatch:
		cmds, err := state.DecodeBatch(payload)
		if err != nil {
			return nil, err
		}
		return rpc.Encode(h.c.commitBatch(cmds)), nil
	case rpc.Reserve:
		m := decoded[rpc.ReserveMsg](h.c.t, payload)
		g, ok := h.c.state().MinUser(state.Kind(m.Kind), nil)
		if !ok {
			return rpc.Encode(rpc.ReserveReply{Err: &state.Error{Code: state.NoWorker}}), nil
		}
		return rpc.Encode(rpc.ReserveReply{Group: g}), nil
	}
	return nil, fmt.Errorf("unknown method %q", method)
}

// send gives a message from the wire to a group, and returns what went to phones
// within some time.
func (c *two) send(group uint32, flow sipmsg.Flow, raw []byte, wait time.Duration) []*sipmsg.Message {
	c.mu.Lock()
	c.wire = nil
	g, _ := c.st.Group(group)
	c.hubs["n3"].toGroup(&link.SIP{To: group, Epoch: g.Epoch, Entry: g.Kind.Entry(), Flow: flow, Raw: raw})
	c.mu.Unlock()
	sleep(wait)
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.wire)
}

// register registers a user at a P-CSCF from a flow.
func (c *two) register(user string, group uint32, flow sipmsg.Flow) error {
	impi := user + "@ims.test"
	c.commit(state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{
		IMPI: impi, Realm: "ims.test", Identities: []state.Identity{{URI: "sip:" + impi}},
		HA1: state.HA1{"MD5": ha1(digest.MD5, impi, "secret")},
	}}}})
	sleep(0)
	raw := func(n int, more ...string) []byte {
		h := append([]string{"Contact: <sip:" + user + "@" + flow.Remote.String() + ">", "Expires: 600", "Supported: path"}, more...)
		return bytes.ReplaceAll(request(flow, "REGISTER", fmt.Sprint(user, n), h...), []byte("alice@"), []byte(user+"@"))
	}
	got := c.send(group, flow, raw(1), time.Second)
	if len(got) == 0 || got[0].Status() != 401 {
		return fmt.Errorf("REGISTER of %s was answered %v", user, statuses(got))
	}
	v, _ := got[0].Value(sipmsg.WWWAuthenticate)
	ch, err := icholy.ParseChallenge(v)
	if err != nil {
		return err
	}
	cred, err := icholy.Digest(ch, icholy.Options{Method: "REGISTER", URI: "sip:ims.test", Username: impi, Password: "secret", Count: 1, Cnonce: "c"})
	if err != nil {
		return err
	}
	if c.before != nil {
		c.before()
	}
	got = c.send(group, flow, raw(2, "Authorization: "+cred.String()), time.Second)
	if len(got) == 0 || got[0].Status() != 200 {
		return fmt.Errorf("REGISTER of %s with credentials was answered %v", user, statuses(got))
	}
	return nil
}

// reached reports whether a MESSAGE of a user reaches another one's phone.
func (c *two) reached(from, to string, group uint32, flow sipmsg.Flow, callID string) bool {
	raw := request(flow, "MESSAGE", callID)
	raw = bytes.Replace(raw, []byte("MESSAGE sip:ims.test"), []byte("MESSAGE sip:"+to+"@ims.test"), 1)
	raw = bytes.Replace(raw, []byte("From: <sip:alice@"), []byte("From: <sip:"+from+"@"), 1)
	for _, m := range c.send(group, flow, raw, 2*time.Second) {
		if m.IsRequest() && m.Method() == "MESSAGE" && m.CallID() == callID {
			return true
		}
	}
	return false
}

func (c *two) group(worker string) uint32 {
	w, _ := c.state().Worker(worker)
	return w.Group
}
