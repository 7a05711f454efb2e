package rx

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/cscf/diameter"
	"bellwether/cscf/role"
)

// Role is the diameter.Peer.Role of a PCRF, or of a relay to one.
const Role = "pcrf"

const (
	requestTimeout = 5 * time.Second // the failover from a silent peer fits in
	alarmPeriod    = 10 * time.Minute
)

// Client is the Rx of one worker process. It is safe for concurrent use.
type Client struct {
	cfg     diameter.Config
	cluster string // the Origin-Host without the node
	peers   []string

	node     atomic.Pointer[diameter.Node] // while Serve runs
	sessions sync.Map                      // the *Sessions of each state.GroupID
	failed   atomic.Pointer[role.Refusal]
}

// NewClient returns the client of a node, or nil if no peer is a PCRF. cfg has the cluster's
// identity; without Dial, the process's machine dials. NewClient opens nothing.
func NewClient(node string, cfg diameter.Config) *Client {
	c := &Client{cfg: cfg, cluster: cfg.Host}
	// A PCRF refuses a second connection of one host until it has given up the first.
	c.cfg.Host, c.cfg.Application, c.cfg.Handle, c.cfg.Peers = diameter.MemberHost(node, cfg.Host), Application, c.handle, nil
	for _, p := range cfg.Peers {
		if p.Role == Role {
			p.Commands = []diameter.Command{diameter.AbortSession, diameter.ReAuth}
			c.cfg.Peers, c.peers = append(c.cfg.Peers, p), append(c.peers, p.Host)
		}
	}
	if len(c.peers) == 0 {
		return nil
	}
	return c
}

// Serve is the role.Kind.Serve of the P-CSCF, so a standby is connected before it takes over.
func (c *Client) Serve(ctx context.Context, p role.Process) error {
	cfg := c.cfg
	if cfg.Log = p.Log; cfg.Dial == nil {
		cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			return p.Machine.Dial(ctx, net.Dialer{}, "tcp", address)
		}
	}
	node := diameter.NewNode(cfg)
	c.node.Store(node)
	defer c.node.Store(nil)
	node.Connect(ctx)()
	return nil
}

// Status is the role.Kind.Diameter of the P-CSCF.
func (c *Client) Status() *diameter.Status {
	node := c.node.Load()
	if node == nil {
		return nil
	}
	status := &diameter.Status{Host: c.cluster, Peers: node.Peers()}
	if f := c.failed.Load(); f != nil && time.Since(f.At) < alarmPeriod {
		status.BearerFailure = f.Why
	}
	return status
}

// request sends a request of a session, to the PCRF that has it if that is known. It fails
// with diameter.ErrNoPeer if nothing was sent.
func (c *Client) request(ctx context.Context, command diameter.Command, id string, to diameter.Identity, avps diameter.AVPs, trace func(*diameter.Message)) (*diameter.Message, error) {
	node, peers := c.node.Load(), c.peers
	if node == nil {
		return nil, diameter.ErrNoPeer
	}
	if i := slices.Index(peers, strings.ToLower(to.Host)); i >= 0 {
		peers = peers[i : i+1]
	} else if to.Host != "" { // behind a relay
		avps = append(diameter.AVPs{diameter.DestinationHost.Text(to.Host)}, avps...)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	realm, err := node.Realm(ctx, peers)
	if err != nil {
		return nil, err
	}
	if to.Realm != "" {
		realm = to.Realm
	}
	m := &diameter.Message{
		Flags: diameter.FlagRequest | diameter.FlagProxiable, Command: command, Application: Application,
		AVPs: append(diameter.AVPs{
			diameter.SessionID.Text(id), diameter.AuthApplicationID.Uint32(Application),
			diameter.OriginHost.Text(c.cfg.Host), diameter.OriginRealm.Text(c.cfg.Realm), diameter.DestinationRealm.Text(realm),
		}, avps...),
	}
	trace(m)
	answer, err := node.Request(ctx, peers, m)
	if err == nil {
		trace(answer)
	}
	return answer, err
}

// handle answers an ASR or a RAR.
func (c *Client) handle(_ context.Context, _ string, m *diameter.Message) *diameter.Message {
	answer := c.cfg.Answer(m, diameter.Success)
	for _, t := range c.sessions.Range {
		if t.(*Sessions).notify(m, answer) {
			return answer
		}
	}
	return c.cfg.Answer(m, diameter.UnknownSessionID)
}
