package frontproc

import (
	"context"
	"net/netip"
	"time"

	"bellwether/appliance/config"
	"bellwether/controller/state"
	"bellwether/media/relay"
	"bellwether/media/relay/control"
	"bellwether/media/relay/sound"
	"bellwether/media/stream"
)

// newRelay returns the node's media gateway, which opens nothing before its first session.
func (p *Process) newRelay() *relay.Gateway {
	within := func(r config.PortRange, port uint16) bool { return port >= r.Low && port <= r.High }
	d := stream.NewDestinations(p.cfg.SIP.Address, netip.Addr{}, func() *state.State { return p.ctl.State() }, p.log)
	d.IsRTP = func(port uint16) bool {
		return within(p.cfg.Voicemail.RTPPorts, port) || within(p.cfg.WebCall.RTPPorts, port) || stream.IsRingRTP(port) && hasRing(p.ctl.State())
	}
	dscp := func() int { return p.ctl.State().Number(state.MediaDSCPSetting, state.DefaultDSCP) }
	lease := func() time.Duration { return p.addresses.MediaLease() }
	return relay.New(relay.Config{
		Log: p.log, DSCP: dscp, Lease: lease, Machine: p.os, Offload: &p.offload.client,
		Allow: d.Allow, AllowSource: d.AllowSource, Sounds: sound.New(sound.MusicDir, p.log).Frames,
	})
}

// hasRing reports whether a PN may share a machine with a node.
func hasRing(st *state.State) bool {
	for g := range st.Groups() {
		if g.Kind == state.PN {
			return true
		}
	}
	return false
}

// runRelay relays the media at the service addresses that the node holds, until ctx ends.
func (p *Process) runRelay(ctx context.Context) {
	defer p.relay.Close()
	defer time.AfterFunc(relay.CodecCheckDelay, p.relay.CheckCodecs).Stop()
	control.Run(ctx, control.Config{
		Node: p.cfg.Node.Name, Gateway: p.relay, State: p.ctl.State, Wait: p.ctl.Wait, Query: p.hub.Query,
		Bound: control.BoundPorts, Log: p.log,
	})
}
