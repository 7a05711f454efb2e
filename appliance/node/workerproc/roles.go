package workerproc

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// start makes the engine of a group and gives it what the store holds, which may
// not be all that it should if that is doubted.
func (p *Process) start(st *state.State, g state.Group, doubted bool) (*engine, error) {
	addr, ok := st.ServiceAddr(g.ID)
	if !ok && g.Kind.Is(state.SIPEntry) {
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
	p.steps.Check() // an earlier step is not this role's
	at := p.serviceAddr(g.ID, addr)
	own, _ := st.DirectAddr(g.ID, addr.Addr())
	e := &engine{
		p: p, group: g, began: time.Now(), workerID: g.Serving, entry: g.Kind.Entry(), port: own.Port(),
		layers: make([]*transaction.Layer, eventrouter.Shards), pending: make([]int, eventrouter.Shards),
		layerCfg: transaction.Config{
			T1: p.cfg.SIP.T1, SentBy: func(to transaction.Peer) string {
				if to.Group != 0 && to.Flow.Local.IsValid() || to.Flow.Transport.WebSocket() {
					return to.Flow.Local.String()
				}
				local := to.Flow.Transport.At(at(to.Flow.Remote.Addr()))
				if to.Group == 0 && g.Kind == state.PCSCF {
					local = p.State().Advertised(local, to.Flow.Remote.Addr())
				}
				return local.String()
			}, Max: maxPerShard, Registering: p.registering, Refusals: p.refusals, Ringing: p.ringing, Waiting: p.shares,
			Token:    sealer.Seal(token.Token{Mode: token.Via, Group: g.ID}),
			Secret:   secretFor(st.Secret(), "branch"),
			Inherits: p.follows(g), Since: time.Now(),
			Alike: func(group uint32) bool {
				g, _ := p.State().Group(group)
				return g.Kind.Is(state.Balanced)
			},
		},
	}
	e.layerCfg.Answered, e.layerCfg.Loss = e.answered, p.router.Loss
	if g.Kind == state.PCSCF {
		e.layerCfg.SetupDelay = p.setups.Observe
	}
	if g.Kind.Is(state.Balanced) {
		e.layerCfg.Recovery = -1 // any I-CSCF may get the response to another one's request
		e.layerCfg.Promiseless, e.layerCfg.Inherits = true, true
		e.layerCfg.Token = sealer.Seal(token.Token{Mode: token.Via}) // that of any
	}
	e.epoch.Store(g.Epoch)
	e.flows.expected = g.Users
	e.loading.Store(true)
	defer e.loading.Store(false)
	if err := e.startRole(sealer, addr, doubted || p.store.Uncompared(g.ID)); err != nil {
		return nil, err
	}
	e.found = e.holding()
	if e.user != nil && g.Kind.Is(state.Replicated) {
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

// flowText is a flow for people: "udp 10.0.0.1:5060 192.0.2.7:5060".
func flowText(f sipmsg.Flow) string {
	return strings.ToLower(f.Transport.String()) + " " + f.Local.String() + " " + f.Remote.String()
}

// bindings lists what this process's workers know of a user.
func (p *Process) bindings(m rpc.UserMsg) []rpc.Binding {
	var out []rpc.Binding
	for _, e := range *p.engines.Load() {
		r, ok := e.role.(role.Registrar)
		if !ok {
			continue
		}
		for _, b := range r.Lookup(m.AOR) {
			found := rpc.Binding{
				Worker: e.workerID, Kind: string(e.group.Kind),
				Contact: b.Contact, Path: b.Path, ServiceRoute: b.ServiceRoute, Expires: b.Expires, Q: b.Q,
			}
			if b.Flow != (sipmsg.Flow{}) {
				found.Flow = flowText(b.Flow)
			}
			if b.IPsec != "" {
				found.Flow = fmt.Sprint("ipsec ", b.Flow.Local, " ", b.Flow.Remote, " ", b.IPsec)
			}
			out = append(out, found)
		}
	}
	return out
}

// lastRefusal is the last refusal of a user's phone that this process's S-CSCFs know.
func (p *Process) lastRefusal(impi string) rpc.Refusal {
	var last rpc.Refusal
	for _, e := range *p.engines.Load() {
		refuser, ok := e.role.(role.Refuser)
		if !ok {
			continue
		}
		if r := refuser.Refused(impi); r.At.After(last.At) {
			last = rpc.Refusal(r)
		}
	}
	return last
}

// allCalls lists the calls of this process's workers.
func (p *Process) allCalls() []rpc.Call {
	out := []rpc.Call{}
	for _, e := range *p.engines.Load() {
		lister, ok := e.role.(role.CallLister)
		if !ok {
			continue
		}
		for _, k := range lister.Calls() {
			out = append(out, rpc.Call{
				Worker: e.workerID, Group: e.group.ID,
				CallID: k.CallID, From: k.From, To: k.To, State: k.State, Started: k.Started, Role: k.Role, PCSCF: k.PCSCF,
				ICID: k.ICID, Callee: k.Callee, AnsweredBy: k.AnsweredBy,
			})
		}
	}
	return out
}
