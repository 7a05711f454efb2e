package pn

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"
	"golang.org/x/time/rate"

	"bellwether/controller/state"
	"bellwether/cscf/ibcf"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/role"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
	"bellwether/ha/chord"
)

const (
	// trunksGroup has the IBCF's records in the PN's journal.
	trunksGroup = 2
	// addressesPrefix, with a trunk's name, is the key of its storedAddresses there.
	addressesPrefix = "trunk-addresses/"
	// trunksConn tells the flow to the IBCF from that to the media server.
	trunksConn = 1
	// trunksToken is in the branches of the IBCF, also of those from before a restart.
	trunksToken = "ibcf"

	trunksService = "trunks" // a trunkstatus.Query and its Report, in JSON
	reportTimeout = 3 * time.Second
)

// corePeer is the PN as its IBCF sees it.
var corePeer = transaction.Peer{Group: trunksGroup + 1, InProcess: true}

// inner returns the flow in memory that has a Conn.
func inner(conn uint64) sipmsg.Flow {
	f := mediaFlow
	f.Conn = conn
	return f
}

func isTrunks(f sipmsg.Flow) bool { return isMedia(f) && f.Conn == trunksConn }

// trunks is the IBCF of a PN, which has a transaction layer of its own.
type trunks struct {
	*ibcf.IBCF
	layer   *transaction.Layer // under sipMu
	conns   dialled
	logDial rate.Sometimes
}

// Stray is that of transaction.User.
func (*trunks) Stray(*transaction.Layer, *sipmsg.Message, transaction.Peer) {}

// storedAddresses are what DNS has said, for a start without DNS.
type storedAddresses struct {
	Server string           `cbor:"1,keyasint"`
	Proxy  string           `cbor:"2,keyasint,omitempty"`
	Addrs  []netip.AddrPort `cbor:"3,keyasint"`
}

func (p *PN) initTrunks() {
	p.plan.applied, p.directory.wake = map[string]map[string][]byte{}, make(chan struct{}, 1)
	p.trunks.conns.conns, p.trunks.logDial.Interval = map[sipmsg.Flow]*dialledConn{}, time.Minute
	p.plan.sites.Store(&dialplan.Sites{Self: string(p.self), Trunks: map[string]dialplan.Site{}})
}

// startTrunks loads the dial plan and the IBCF's calls from the journal.
func (p *PN) startTrunks() {
	p.loadPlan()
	var cmds []state.Command
	p.cfg.Ring.Store.Range(trunksGroup, func(r ha.Record) bool {
		var a storedAddresses
		if name, ok := strings.CutPrefix(r.Key, addressesPrefix); ok && decoding.Unmarshal(r.Value, &a) == nil {
			if t, ok := p.state().Trunk(name); ok && t.Server == a.Server && t.Proxy == a.Proxy {
				cmds = append(cmds, state.SetTrunkAddresses(name, a.Addrs))
			}
		}
		return true
	})
	p.plan.mu.Lock()
	_ = p.applyCommands(cmds...) // the next lookup replaces them
	p.plan.mu.Unlock()

	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	t := &p.trunks
	t.layer = transaction.New(transaction.Config{
		SentBy: func(to transaction.Peer) string {
			return p.state().Advertised(to.Flow.Transport.At(p.cfg.SIP), to.Flow.Remote.Addr()).String()
		},
		Token: trunksToken, Secret: []byte(rand.Text()), Max: maxTransactions, Waiting: transaction.NewShares(64 << 20),
	}, trunksEnv{env{p}}, t)
	site := &ibcf.Site{Core: corePeer, Trunks: func() dialplan.Sites { return *p.plan.sites.Load() }, ShareCallback: p.shareCallback}
	t.IBCF = ibcf.Start(ibcf.Config{Home: p.cfg.Home, Site: site, EmergencyNumbers: usualEmergencyNumbers[:2]}, role.Env{
		Host: trunksHost{pn: p}, Group: state.Group{ID: trunksGroup}, Log: p.cfg.Log, Store: p.cfg.Ring.Store,
		ServiceAddr: func(netip.Addr) netip.AddrPort { return p.cfg.SIP },
		Do: func(_ string, fn func(*transaction.Layer, error)) {
			if !p.serving.Load() {
				fn(nil, role.ErrNotServing)
				return
			}
			p.post(func() { fn(t.layer, nil) })
		},
	}, p.alg)
	p.Handle(trunksService, func(ctx context.Context, _ chord.Peer, query []byte) ([]byte, error) {
		return t.Queries().Respond(ctx, query)
	})
	p.handleCallbacks()
	p.wg.Go(p.keepDirectory)
	context.AfterFunc(p.ctx, t.Stop)
}

// trunksHost has the methods of role.Host that an ibcf.Site needs.
type trunksHost struct {
	role.Host
	pn *PN
}

func (h trunksHost) State() *state.State                            { return h.pn.state() }
func (h trunksHost) After(d time.Duration, fn func()) (stop func()) { return h.pn.after(d, fn) }

// Propose takes the addresses of a trunk, which only its own PN needs.
func (h trunksHost) Propose(cmd state.Command, done func(state.Result, error)) {
	p, a := h.pn, cmd.DialPlan.Addresses
	p.plan.mu.Lock()
	defer p.plan.mu.Unlock()
	err := p.applyCommands(cmd)
	if t, ok := p.state().Trunk(a.Trunk); ok && err == nil {
		value, _ := cbor.Marshal(storedAddresses{t.Server, t.Proxy, a.Addrs}) // its types always encode
		p.cfg.Ring.Store.Put(trunksGroup, addressesPrefix+a.Trunk, value, time.Time{}, nil)
	}
	done(state.Result{}, err)
}

// trunksEnv is the transaction.Env of the IBCF.
type trunksEnv struct{ env }

func (e trunksEnv) Send(to transaction.Peer, raw []byte) {
	if to.Group != 0 {
		e.inMemory(e.layer, transaction.Peer{Flow: inner(trunksConn)}, raw)
	} else if e.traceSent(to, raw); !e.sendToTrunk(to.Flow, raw) {
		e.post(func() { e.trunks.layer.Unreachable(to) })
	}
}

// inMemory gives a message to a layer, after the event in hand.
func (p *PN) inMemory(to *transaction.Layer, from transaction.Peer, raw []byte) {
	if m, err := sipmsg.Parse(raw); err == nil {
		p.post(func() { to.Receive(m, from) })
	}
}

// hasTrunkAt reports whether a flow is from an address of one of this PN's trunks.
func (p *PN) hasTrunkAt(f sipmsg.Flow) bool {
	st, sites := p.DialPlan()
	return !f.Transport.WebSocket() && slices.ContainsFunc(st.Trunks(), func(t *state.Trunk) bool { return sites.Own(t.Name) && st.FromTrunk(t, f.Remote.Addr()) })
}

// receiveFromTrunk gives a message to the IBCF, and reports whether it is the IBCF's. trunk says
// that the flow is at a trunk's address, and that no phone has registered over it.
func (p *PN) receiveFromTrunk(m *sipmsg.Message, f sipmsg.Flow, trunk bool) bool {
	if m.IsRequest() {
		if !trunk || m.Method() == "REGISTER" || p.hasToken(m) {
			return false
		}
	} else if via, _ := m.TopVia(); !strings.HasPrefix(via.Branch(), "z9hG4bK"+trunksToken+".") {
		return false
	} else if trunk {
		p.lan.noteResponse(m, f.Remote.Addr())
	}
	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	p.trunks.layer.Receive(m, transaction.Peer{Flow: p.trunkFlow(f)})
	return true
}

// trunkFlow returns the flow of a socket as the IBCF names it.
func (p *PN) trunkFlow(f sipmsg.Flow) sipmsg.Flow {
	f.Node, f.Local = string(p.self), f.Transport.At(p.cfg.SIP)
	return f
}

// TrunkReport returns the state of this PN's own trunks.
func (p *PN) TrunkReport(q trunkstatus.Query) trunkstatus.Report { return p.trunks.Report(q) }

// RingTrunkReport returns the state of all trunks. That of a PN which does not answer is unknown.
func (p *PN) RingTrunkReport(ctx context.Context, q trunkstatus.Query) (all trunkstatus.Report, _ error) {
	if len(q.EndCallbacks) > 0 {
		p.endCallbacks(ctx, q.EndCallbacks)
	}
	all.Callbacks = p.TrunkReport(trunkstatus.Query{}).Callbacks
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	st, sites := p.DialPlan()
	byPN := map[string][]string{}
	for _, t := range st.Trunks() {
		pn := sites.Trunks[t.Name].PN
		byPN[pn] = append(byPN[pn], t.Name)
	}
	query, _ := json.Marshal(q) // its types always encode
	var mu sync.Mutex
	var wg sync.WaitGroup
	for pn, names := range byPN {
		wg.Go(func() {
			var report trunkstatus.Report
			var reply []byte
			if !p.ring.IsDown(chord.Peer(pn)) {
				reply, _ = p.Ask(ctx, chord.Peer(pn), trunksService, query) // no reply is no report
			}
			if json.Unmarshal(reply, &report) != nil {
				for _, name := range names {
					report.Trunks = append(report.Trunks, trunkstatus.Trunk{Name: name, State: trunkstatus.Unknown, Cause: "PN " + pn + " is down or cut off"})
				}
			}
			mu.Lock()
			defer mu.Unlock()
			all.Trunks = append(all.Trunks, report.Trunks...)
			all.Callbacks = trunkstatus.SortCallbacks(append(all.Callbacks, report.Callbacks...))
		})
	}
	wg.Wait()
	return all, nil
}

// CheckTrunkPN returns an error unless a PN can be given a trunk.
func (p *PN) CheckTrunkPN(ctx context.Context, pn string) error {
	if !slices.Contains(p.survey(ctx), chord.Peer(pn)) {
		return errors.Join(ctx.Err(), fmt.Errorf("%.100q is not a PN that is up; see bellwether pn list", pn))
	}
	return nil
}

// ReleaseTrunkCalls ends calls over this PN's trunks, on both sides of the IBCF.
func (p *PN) ReleaseTrunkCalls(q release.Query) (release.Result, error) { return p.trunks.Release(q) }
