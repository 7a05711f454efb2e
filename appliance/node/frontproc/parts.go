package frontproc

import (
	"context"
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/node/workerproc"
	"bellwether/appliance/ops/configfile"
	"bellwether/appliance/sys/hostaddr"
	"bellwether/controller/api"
	"bellwether/controller/backend"
	"bellwether/controller/coordinator"
	"bellwether/controller/front"
	"bellwether/controller/front/guard"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor"
	"bellwether/controller/monitor/notify"
	"bellwether/controller/vip"
	"bellwether/cscf/ipsec"
	"bellwether/ha/lease"
)

// assemble builds the front and the parts of the controller, each from those
// before it. Nothing runs yet but the front, which the caller closes.
func (p *Process) assemble() (err error) {
	cfg, node := p.cfg, p.cfg.Node.Name
	limits := guard.New(workerproc.Limits(cfg.Flood))
	var addresses atomic.Pointer[vip.Addresses] // the front may ask before they are built
	heard := func() time.Duration {
		if a := addresses.Load(); a != nil {
			return a.Heard()
		}
		return -lease.Length // never
	}
	p.front, err = front.New(front.Config{
		Node: node, Guard: limits, Log: p.log, Gone: hub.FlowGone, Stale: hub.FlowStale, Heard: heard, Clock: p.os.Clock(), Machine: p.os,
		TLS: p.secure(), Trunks: cfg.TLS.Trunks, Home: cfg.Home(), HEP: p.hep,
		WSPort: cfg.WebSocket.WSPort, WSSPort: cfg.WebSocket.WSSPort, Certificate: p.sipCertificate,
	}, p.ctl)
	if err != nil {
		return fmt.Errorf("open the SIP ports: %w", err)
	}
	p.hub = hub.New(hub.Config{
		Node: node, Version: p.version, Members: p.ctl.Membership(), Direct: cfg.Node.Isolation == config.None,
		Controller: p.ctl, Mesh: p.mesh, Front: p.front, Log: p.log, PeerCertificate: peerCertificate, Machine: p.os, Fenced: Fenced(p.cfg),
		Starting: func() bool { return !p.coordinator.Replayed() },
	})
	p.relay = p.newRelay()
	serveFastPath(p.hub, p.front)
	hub.Subscribe(p.hub, hub.WorkerProcess, rpc.Protect, func(_ hub.Peer, u ipsec.Update) { p.front.Protect(u) })
	p.broadcasts = subscribeBroadcasts(p.hub)
	p.coordinator = coordinator.New(coordinator.Config{
		Node: node, Controller: p.ctl, Mesh: p.mesh, Hub: p.hub, Log: p.log, Machine: p.os, Fitness: p.fitness,
	})
	vc := p.machine()
	vc.Front, vc.Hub, vc.State, vc.Wait, vc.LeaseEnds = p.front, p.hub, p.ctl.State, p.ctl.Wait, p.coordinator.LeaseEnds
	p.addresses = vip.New(vc)
	addresses.Store(p.addresses)
	p.coordinator.OnGrant(p.addresses.Leased)
	var probes, streams []netip.AddrPort
	for _, a := range serviceAddrs(cfg) {
		entry := netip.AddrPortFrom(a, cfg.SIP.PCSCF)
		ws, wss := cfg.WebSocket.At(a)
		probes, streams = append(probes, entry), append(streams, entry, cfg.Secured(a), ws, wss)
	}
	p.backups = p.newKeeper()
	p.monitor = monitor.New(monitor.Config{
		Node: node, Probes: probes, Streams: streams, Controller: p.ctl, Mesh: p.mesh, Front: p.front, Guard: limits, Hub: p.hub,
		Addresses: p.addresses, Notify: notify.New(node, append(notify.Targets(p.os, node, cfg.Alarms.Webhook, cfg.Alarms.Syslog), p.targets...), p.log), Log: p.log, Machine: p.os,
		Conditions: func(now time.Time) []api.Alarm { return append(p.backend.Alarms(), p.certificateAlarms(now)...) },

		Fitness: p.fitness, Interfaces: p.interfaces(), Interface: cfg.SIP.Interface, ClusterAddr: cfg.Cluster.Address.Addr(),
		HookFailure: hostaddr.HookFailure, Relay: p.relay, OwnAlarms: p.ownAlarms,
		Upgrading: func() string { return p.backend.Upgrading() }, Renewed: p.coordinator.Renewed, Files: p.historyFiles(),
		MissedOpen: func() *int { return p.backend.MissedOpen() }, OldestMessage: func() time.Time { return p.backend.OldestMessage() },
	})
	p.backend = backend.New(backend.Config{
		Node: node, Version: p.version, Domain: cfg.SIP.Domain, Aliases: cfg.Home().Aliases, Controller: p.ctl,
		Front: p.front, Guard: limits, Hub: p.hub, Coordinator: p.coordinator, Monitor: p.monitor, Log: p.log,
		CertificateEnd: p.certificateEnd, BackUp: p.backups.Automatic, EmergencyNumbers: cfg.SIP.EmergencyNumbers, TLS: cfg.TLS.Certificate != "",
		Offload: p.offloadStatus, SavedConfig: configfile.Saved{Dir: cfg.Node.DataDir}, AtPBX: p.atPBX,
		HasCAKey: func(ctx context.Context, node string) bool { return p.caKey().IsAt(ctx, node) },
	})
	return nil
}

// machine describes the node and its machine to package vip.
func (p *Process) machine() vip.Config {
	vc := vip.Config{
		Node: p.cfg.Node.Name, Own: entries(p.cfg), Interface: p.cfg.SIP.Interface, Host: host{hostaddr.Here()}, Log: p.log, Machine: p.os,
	}
	vc.Prober = hostaddr.ProberHere()
	if v := p.os.Virtual; v != nil {
		vc.Host, vc.Prober = v.(vip.Host), v.(vip.Prober)
	}
	vc.IsClusterAddr, vc.OtherPorts = p.mesh.IsMemberAddr, p.balancerPorts
	return vc
}

// host is this machine as a vip.Host.
type host struct{ hostaddr.Host }

func (host) Find(a netip.Addr, name string) (vip.Place, error) {
	place, err := hostaddr.HelperHook().Find(a, name)
	return vip.Place(place), err
}

func (p *Process) interfaces() monitor.Interfaces {
	if v := p.os.Virtual; v != nil {
		return v.(monitor.Interfaces)
	}
	return interfaces{}
}

// loopbackIndex is the index of that interface on Linux.
const loopbackIndex = 1

// interfaces are those of this machine.
type interfaces struct{}

func (interfaces) Find(a netip.Addr, name string) (vip.Place, error) {
	place, err := hostaddr.Find(a, name)
	if place.Interface == loopbackIndex {
		return vip.Place{Present: place.Present}, err // it is routed here
	}
	return vip.Place(place), err
}

func (interfaces) Carrier(index int) (string, bool)  { return hostaddr.Carrier(index) }
func (interfaces) Neighbours(index int) []netip.Addr { return hostaddr.Neighbours(index) }

func entries(cfg *config.Config) []front.Entry {
	var out []front.Entry
	for _, a := range serviceAddrs(cfg) {
		out = append(out, front.Entries(workerproc.NodeOf(cfg, ""), a)...)
	}
	return out
}

// serviceAddrs are the node's service addresses, the main one first.
func serviceAddrs(cfg *config.Config) []netip.Addr {
	if cfg.Witness() {
		return nil
	}
	out := []netip.Addr{cfg.SIP.Address}
	if cfg.SIP.Address6.IsValid() {
		out = append(out, cfg.SIP.Address6)
	}
	return out
}
