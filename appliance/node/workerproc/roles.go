package workerproc

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"bellwether/controller/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/digest"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/hss"
	"bellwether/cscf/icscf"
	"bellwether/cscf/pcscf"
	"bellwether/cscf/scscf"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/token"
	"bellwether/cscf/transaction"
)

// start makes the engine of a group and gives it what the store holds, which may
// not be all that it should if that is doubted.
func (p *Process) start(st *state.State, g state.Group, doubted bool) (*engine, error) {
	addr, ok := st.ServiceAddr(g.ID)
	if !ok {
		return nil, fmt.Errorf("the home node of group %d is not known yet", g.ID)
	}
	if err := p.recordsReady(g); err != nil {
		return nil, err
	}
	sealer, err := token.NewSealer(st.ClusterID(), st.Secret())
	if err != nil {
		return nil, err
	}
	p.tables.sealer.Store(sealer)
	at := p.serviceAddr(g.ID, addr)
	own, _ := st.DirectAddr(g.ID, addr.Addr())
	e := &engine{
		p: p, group: g, began: time.Now(), workerID: g.Serving, entry: entryOf(g.Kind), port: own.Port(),
		layers: make([]*transaction.Layer, eventrouter.Shards), pending: make([]int, eventrouter.Shards),
		layerCfg: transaction.Config{
			T1: p.cfg.SIP.T1, SentBy: func(to transaction.Peer) string {
				if to.Group != 0 && to.Flow.Local.IsValid() {
					return to.Flow.Local.String()
				}
				return to.Flow.Transport.At(at(to.Flow.Remote.Addr())).String()
			}, Max: maxPerShard, Registering: p.registering, Refusals: p.refusals, Ringing: p.ringing, Waiting: p.shares,
			Token:    sealer.Seal(token.Token{Mode: token.Via, Group: g.ID}),
			Secret:   secretFor(st.Secret(), "branch"),
			Inherits: p.follows(g),
			Alike: func(group uint32) bool {
				g, _ := p.State().Group(group)
				return g.Kind == state.ICSCF
			},
		},
	}
	e.layerCfg.Answered, e.layerCfg.Loss = e.answered, p.router.Loss
	e.epoch.Store(g.Epoch)
	if err := e.play(sealer, addr, g, doubted); err != nil {
		return nil, err
	}
	e.found = e.figures().held()
	if g.Kind.HasUsers() {
		e.inherit()
	}
	return e, nil
}

// follows reports whether somebody may have served a group before. A process that was
// started again begins in the epoch of the one before it.
func (p *Process) follows(g state.Group) bool { return g.Epoch > 1 || p.restarted }

// serviceAddr gives the service address of a group that a remote address
// reaches; the first one if there is none of its family, or the state has lost
// the group.
func (p *Process) serviceAddr(g state.GroupID, first netip.AddrPort) func(remote netip.Addr) netip.AddrPort {
	return func(remote netip.Addr) netip.AddrPort {
		if addr, ok := p.State().ServiceAddrFor(g, remote); ok {
			return addr
		}
		return first
	}
}

// routeAddr is serviceAddr for those who may reach the process itself.
func (p *Process) routeAddr(g state.Group, first netip.AddrPort) func(remote netip.Addr) netip.AddrPort {
	entry := p.serviceAddr(g.ID, first)
	return func(remote netip.Addr) netip.AddrPort {
		if own, ok := p.direct.shown(g, remote); ok {
			return own
		}
		return entry(remote)
	}
}

// secretFor derives a key of one use from the cluster's secret.
func secretFor(secret []byte, use string) []byte {
	h := hmac.New(sha256.New, secret)
	h.Write([]byte(use))
	return h.Sum(nil)
}

// play gives the engine the role of its kind.
func (e *engine) play(sealer *token.Sealer, addr netip.AddrPort, g state.Group, doubted bool) error {
	p, c := e.p, core{e}
	home := hss.NewEmbedded(hss.Config{State: p.State, Realm: p.cfg.SIP.Domain, Node: p.cfg.Node.Name, Clock: p.sims, Propose: c.Propose})
	switch g.Kind {
	case state.PCSCF:
		r := pcscf.New(pcscf.Config{
			Group: g.ID, Sealer: sealer, ServiceAddr: p.serviceAddr(g.ID, addr), RouteAddr: p.routeAddr(g, addr), Domain: p.cfg.SIP.Domain, Doubted: doubted, Log: p.log,
			WithoutIMSHeaders: p.cfg.SIP.WithoutIMSHeaders,
		}, c, p.store)
		r.Load()
		e.role, e.contacts = r, r.Contacts
		e.figures = func() figures {
			f := r.Figures()
			return figures{users: f.Users, lost: f.Lost, lostAt: f.LostAt}
		}
		e.bindings = func(m rpc.UserMsg) []rpc.Binding {
			var out []rpc.Binding
			for _, b := range r.Bindings(m.AOR) {
				for _, contact := range b.Contacts {
					out = append(out, rpc.Binding{
						Contact: contact, ServiceRoute: b.ServiceRoute, Expires: b.Expires, Flow: flowText(b.Flow),
					})
				}
			}
			return out
		}
	case state.ICSCF:
		e.layerCfg.Recovery = -1 // any I-CSCF may get the response to another one's request
		e.layerCfg.Promiseless, e.layerCfg.Inherits = true, true
		e.layerCfg.Token = sealer.Seal(token.Token{Mode: token.Via}) // that of any
		e.role = icscf.New(icscf.Config{
			Group: g.ID, Sealer: sealer, ServiceAddr: addr, Domain: p.cfg.SIP.Domain, HSS: home, Log: p.log,
		}, c)
		e.figures = func() figures { return figures{} }
	case state.SCSCF:
		charged := p.charges.put
		if p.cfg.CDR.KeepDays == 0 {
			charged = nil
		}
		r := scscf.New(scscf.Config{
			Group: g.ID, Sealer: sealer, Domain: p.cfg.SIP.Domain, HSS: home, Doubted: doubted, Log: p.log,
			RouteAddr: func() netip.AddrPort { return p.routeAddr(g, addr)(netip.Addr{}) },
			Digest: digest.NewServer(digest.Config{
				Secret: p.State().Secret(), Server: g.ID, WithoutQOP: p.cfg.SIP.DigestWithoutQOP,
			}),
			Intervals: func() scscf.Intervals {
				sip := p.now().SIP
				return scscf.Intervals{Default: sip.DefaultExpires, Min: sip.MinExpires, Max: sip.MaxExpires}
			},
			Session: func() scscf.Session {
				sip := p.now().SIP
				return scscf.Session{Interval: sip.SessionExpires, Min: sip.MinSE}
			},
			Charge: charged, WithoutChallenge: p.cfg.SIP.WithoutChallenge,
		}, c, p.store)
		r.Load()
		e.role = r
		e.figures = func() figures {
			f := r.Figures()
			return figures{users: f.Users, calls: f.Calls, begun: f.Begun, lost: f.Lost, lostAt: f.LostAt, rejected: f.Rejected, registered: f.Registered, started: f.Started}
		}
		e.bindings = func(m rpc.UserMsg) []rpc.Binding {
			reg, ok := r.Registration(m.AOR)
			if !ok {
				return nil
			}
			var out []rpc.Binding
			for _, b := range reg.Contacts {
				out = append(out, rpc.Binding{Contact: b.URI, Path: b.Path, Q: b.Q, Expires: b.Expires})
			}
			return out
		}
		e.contacts = r.Contacts
		e.refused = r.Refused
		e.calls = func() []rpc.Call {
			var out []rpc.Call
			for _, k := range r.Calls() {
				out = append(out, rpc.Call{CallID: k.CallID, From: k.From, To: k.To, State: k.State, Started: k.Started, Role: k.Role, PCSCF: k.PCSCF})
			}
			return out
		}
	default:
		return fmt.Errorf("this version does not know the kind %q of group %d; upgrade the node", g.Kind, g.ID)
	}
	return nil
}

// flowText is a flow for people: "udp 10.0.0.1:5060 192.0.2.7:5060".
func flowText(f sipmsg.Flow) string {
	return strings.ToLower(f.Transport.String()) + " " + f.Local.String() + " " + f.Remote.String()
}

// bindings lists what this process's workers know of a user.
func (p *Process) bindings(m rpc.UserMsg) []rpc.Binding {
	var out []rpc.Binding
	for _, e := range *p.engines.Load() {
		if e.bindings == nil {
			continue
		}
		for _, b := range e.bindings(m) {
			b.Worker, b.Kind = e.workerID, string(e.group.Kind)
			out = append(out, b)
		}
	}
	return out
}

// lastRefusal is the last refusal of a user's phone that this process's S-CSCFs know.
func (p *Process) lastRefusal(impi string) rpc.Refusal {
	var last rpc.Refusal
	for _, e := range *p.engines.Load() {
		if e.refused == nil {
			continue
		}
		if r := e.refused(impi); r.At.After(last.At) {
			last = rpc.Refusal(r)
		}
	}
	return last
}

// allCalls lists the calls of this process's S-CSCFs.
func (p *Process) allCalls() []rpc.Call {
	out := []rpc.Call{}
	for _, e := range *p.engines.Load() {
		if e.calls == nil {
			continue
		}
		for _, k := range e.calls() {
			k.Worker, k.Group = e.workerID, e.group.ID
			out = append(out, k)
		}
	}
	return out
}
