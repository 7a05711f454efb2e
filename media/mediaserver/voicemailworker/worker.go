// Package voicemailworker is the worker kind voicemail: the media server of a
// cluster, with its mailboxes and attendants in the store of a group.
//
// It plays and records nothing; package mediaserver does. Which calls come here is
// the S-CSCF's decision.
//
// Invariants:
//   - One group has all mailboxes: state.State.VoicemailGroup. Other workers of the
//     kind are its partner, or idle.
//   - The media server listens on loopback and hears only this role, which takes
//     requests only from an S-CSCF. So nobody else can assert an identity.
//   - The cluster state lists who has a mailbox or an attendant, as the store says.
//
// Failure modes: a failover keeps mailboxes and messages, and loses the calls with
// the media server, and so what they were recording.
package voicemailworker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/media/mediaserver"
)

const maxQueued = 1024 // messages of the media server that wait for their shard

var loopback = netip.MustParseAddrPort("127.0.0.1:0")

// Config is the part of a node's configuration that is about voicemail.
type Config struct {
	Domain          string
	Address         netip.Addr // of RTP
	PublicAddress   netip.Addr // behind a 1:1 NAT; zero: Address
	RTPLow, RTPHigh uint16
	MaxCalls        int
	MaxBytes        int64 // of all audio
	OutsideHSS      bool  // a user may be no subscriber while not registered
}

// Kind returns the worker kind voicemail for one process.
func Kind(cfg Config) role.Kind { return role.Kind{Name: state.Voicemail, Start: cfg.start} }

// group is the role of one group.
type group struct {
	Relay
	env    role.Env
	store  *store
	lamps  *lamps
	admin  mediaserver.Admin
	server *mediaserver.Server
	socket *net.UDPConn    // the relay's
	ctx    context.Context // ends with the role
	stop   context.CancelFunc

	outsideHSS  bool
	changing    chan struct{} // capacity 1; see exclusively
	unpublished atomic.Bool   // a change of the store has not reached the cluster state
}

var (
	_ transaction.User = (*group)(nil)
	_ role.Transport   = (*group)(nil)
	_ role.Responder   = (*group)(nil)
)

func (cfg Config) start(env role.Env) (role.Role, error) {
	socket, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(loopback))
	if err != nil {
		return nil, fmt.Errorf("open the socket towards the media server: %w", err)
	}
	addr := socket.LocalAddr().(*net.UDPAddr).AddrPort()
	g := &group{env: env, socket: socket, store: loadStore(env, cfg.MaxBytes)}
	g.outsideHSS, g.changing = cfg.OutsideHSS, make(chan struct{}, 1)
	g.admin = mediaserver.Admin{Store: g.store, Domain: cfg.Domain}
	g.server, err = mediaserver.Start(mediaserver.Config{
		SIP: loopback, Proxy: addr.String(), Trusted: func(source netip.AddrPort) bool { return source == addr },
		Domain: cfg.Domain, RTP: cfg.Address, Public: cfg.PublicAddress, RTPLow: cfg.RTPLow, RTPHigh: cfg.RTPHigh,
		DSCP:     func() int { return env.State().Number(state.MediaDSCPSetting, state.DefaultDSCP) },
		MaxCalls: cfg.MaxCalls, State: env.State, Store: ownedStore{g.store, cfg.OutsideHSS}, Log: env.Log.With("role", "voicemail", "group", env.Group.ID),
	})
	if err != nil {
		return nil, errors.Join(err, socket.Close())
	}
	g.Relay = Relay{
		Host: env.Host, Group: env.Group.ID, Sealer: env.Sealer, Addr: addr,
		Server: sipmsg.Flow{Transport: sipmsg.UDP, Local: addr, Remote: g.server.Addr()},
	}
	g.ctx, g.stop = context.WithCancel(context.Background())
	g.lamps = startLamps(g.store, cfg.Domain)
	go g.receive()
	go g.maintain()
	return g, nil
}

// Request implements transaction.User.
func (g *group) Request(r *transaction.Request) {
	if sender, _ := g.env.State().Group(r.From.Group); sender.Kind == state.SCSCF && r.Message.Method() == "SUBSCRIBE" {
		g.lamps.subscribe(r)
	} else {
		g.Relay.Request(r)
	}
}

// SentBy implements role.Transport.
func (g *group) SentBy() string { return g.Addr.String() }

// Send implements role.Transport. A datagram that is lost is retransmitted.
func (g *group) Send(_ sipmsg.Flow, raw []byte) {
	_, _ = g.socket.WriteToUDPAddrPort(raw, g.Server.Remote)
}

// receive hands the media server's messages to the relay until the socket is closed.
func (g *group) receive() {
	queued, buffer := make(chan struct{}, maxQueued), make([]byte, sipmsg.MaxSize)
	for {
		n, from, err := g.socket.ReadFromUDPAddrPort(buffer)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil || from != g.Server.Remote {
			continue
		}
		m, err := sipmsg.Parse(append([]byte(nil), buffer[:n]...))
		if err != nil {
			continue
		}
		select {
		case queued <- struct{}{}:
		default:
			continue
		}
		g.env.Do(m.CallID(), func(l *transaction.Layer, err error) {
			if <-queued; err == nil {
				l.Receive(m, transaction.Peer{Flow: g.Server})
			}
		})
	}
}

// Stats implements role.Role. The calls began, and are listed, at the S-CSCFs.
func (g *group) Stats() role.Stats { return role.Stats{Calls: g.server.Stats().Calls} }

// Stop implements role.Role. Closing the media server takes seconds when nothing answers
// it, and must not delay the group's next role.
func (g *group) Stop() {
	g.stop()
	g.lamps.stop()
	go func() {
		g.server.Close()
		_ = g.socket.Close() // nothing is left to send
	}()
}
