package pn

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/ha"
	"bellwether/media/relay"
	"bellwether/media/relay/control"
	"bellwether/media/relay/sound"
	"bellwether/media/stream"
)

const (
	// relayGroup has the relay's sessions in the PN's journal.
	relayGroup = 3
	// nodeName is that of the only node in a PN's state.
	nodeName = "pn"
)

func initialState(cfg Config) (*state.State, error) {
	commands := []state.Command{
		{RaiseSchema: &state.RaiseSchema{To: state.Version}},
		{PutNode: &state.Node{Name: nodeName, Service: cfg.SIP.Addr().Unmap(), P: cfg.SIP.Port(), Domain: cfg.Home.Domain}},
		{PutWorker: &state.Worker{ID: nodeName, Kind: state.PCSCF, Node: nodeName}},
		{Set: &state.Set{Name: state.MediaPortsSetting, Value: fmt.Sprintf("%d-%d", stream.RingRelayPorts.Low, stream.RingRelayPorts.High)}},
	}
	if pair := cfg.SIP.Addr().String() + "=" + cfg.Public.String(); cfg.Public != cfg.SIP.Addr() && state.CheckMediaSetting(state.MediaPublicSetting, pair) == nil {
		commands = append(commands, state.Command{Set: &state.Set{Name: state.MediaPublicSetting, Value: pair}})
	}
	st, results := state.New().Apply(1, commands)
	for _, r := range results {
		if err := r.Check(); err != nil {
			return nil, fmt.Errorf("use the PN's address and domain: %w", err)
		}
	}
	return st, nil
}

// loadRelay makes the ALG with the sessions of the journal.
func (p *PN) loadRelay() {
	p.alg = alg.New(alg.Config{Group: relayGroup, State: p.Directory.State, Store: p.cfg.Ring.Store, Log: p.cfg.Log, Site: relaySite{p}})
	p.cfg.Ring.Store.Range(relayGroup, func(r ha.Record) bool {
		p.alg.Load(r)
		return true
	})
	p.alg.Restarted()
	d := stream.NewDestinations(p.cfg.SIP.Addr(), p.cfg.Public, p.Directory.State, p.cfg.Log)
	d.IsRTP = func(port uint16) bool { // other PNs, or a node of the ring's cluster, may share the machine
		return stream.IsRingRTP(port) || p.cfg.besideCluster() && stream.NodePorts.Contains(port)
	}
	p.relay = relay.New(relay.Config{
		Log: p.cfg.Log, Machine: p.cfg.Machine, Allow: d.Allow, AllowSource: d.AllowSource, Sounds: sound.New(sound.MusicDir, p.cfg.Log).Frames,
		DSCP: func() int { return p.Directory.State().Number(state.MediaDSCPSetting, state.DefaultDSCP) },
	})
}

// runRelay relays the sessions until the PN stops. They stay in the journal for its next start.
func (p *PN) runRelay() {
	defer p.relay.Close()
	defer p.alg.Stop()
	defer time.AfterFunc(relay.CodecCheckDelay, p.relay.CheckCodecs).Stop()
	control.Run(p.ctx, control.Config{
		Node: nodeName, Gateway: p.relay, State: p.Directory.State, Query: p.pollALG, Log: p.cfg.Log,
		Bound: func() []netip.AddrPort { return nil }, // see relaySite.Free
		Wait: func(ctx context.Context, _ func(*state.State) bool) (*state.State, error) {
			<-ctx.Done() // the sessions never move
			return nil, ctx.Err()
		},
	})
}

// pollALG is a role.Sender for the ALG of this PN.
func (p *PN) pollALG(ctx context.Context, _ state.GroupID, query []byte) ([]byte, error) {
	var reply []byte
	done := make(chan error, 1)
	p.wg.Go(func() {
		var err error
		reply, err = p.alg.Queries().Respond(context.Background(), query)
		done <- err
	})
	select {
	case err := <-done:
		return reply, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// relaySite is the alg.Site of a PN. Unlike the nodes of a cluster, other PNs are outside its NAT.
type relaySite struct{ *PN }

func (relaySite) Holder() string                { return nodeName }
func (relaySite) Share() (rank, of int)         { return 0, 1 }
func (s relaySite) Local(netip.Addr) netip.Addr { return s.cfg.SIP.Addr().Unmap() }

// Isolates holds behind a NAT, and for a private network of a PN that other PNs reach at a public address.
func (s relaySite) Isolates(peer netip.Addr) bool {
	return s.cfg.reached() != s.cfg.SIP || s.Peers.Masqueraded() || state.IsPrivate(peer) && !state.IsPrivate(s.cfg.reached().Addr())
}

func (s relaySite) Masqueraded(peer netip.Addr) bool { return s.sockets.LAN.MappedFor(peer).IsValid() }

// Free tries the port, since all PNs at one address have the same range.
func (s relaySite) Free(port uint16) bool {
	c, err := s.cfg.Machine.BindUDP(netip.AddrPortFrom(s.cfg.SIP.Addr(), port))
	return err == nil && c.Close() == nil
}

func (s relaySite) Public(side alg.Direction, _, peer netip.Addr) netip.Addr {
	if side == alg.FromAccess && s.sockets.LAN.Has(peer) {
		return s.sockets.LAN.MappedFor(peer)
	}
	return s.cfg.Public
}
