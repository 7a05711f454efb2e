package pn

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/ibcf"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/role"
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
	// trunksToken is in the branches of the IBCF, also of those from before a restart.
	trunksToken = "ibcf"

	trunksService = "trunks" // a trunkstatus.Query and its Report, in JSON
)

// corePeer is the PN as its IBCF sees it.
var corePeer = transaction.Peer{Group: trunksGroup + 1, InProcess: true}

// Trunks is the IBCF of a PN, which has a transaction layer of its own.
type Trunks struct {
	*ibcf.IBCF
	ctx   context.Context
	peers *peers.Peers
	dir   *directory.Directory
	layer *transaction.Layer // under sipMu
}

// Stray is that of transaction.User.
func (*Trunks) Stray(*transaction.Layer, *sipmsg.Message, transaction.Peer) {}

// storedAddresses are what DNS has said, for a start without DNS.
type storedAddresses struct {
	Server string           `cbor:"1,keyasint"`
	Proxy  string           `cbor:"2,keyasint,omitempty"`
	Addrs  []netip.AddrPort `cbor:"3,keyasint"`
}

// startTrunks loads the IBCF's calls from the journal.
func (p *PN) startTrunks() {
	var cmds []state.Command
	p.cfg.Ring.Store.Range(trunksGroup, func(r ha.Record) bool {
		var a storedAddresses
		if name, ok := strings.CutPrefix(r.Key, addressesPrefix); ok && peers.Decoding.Unmarshal(r.Value, &a) == nil {
			if t, ok := p.Directory.State().Trunk(name); ok && t.Server == a.Server && t.Proxy == a.Proxy {
				cmds = append(cmds, state.SetTrunkAddresses(name, a.Addrs))
			}
		}
		return true
	})
	_ = p.Directory.ApplyHere(cmds...) // the next lookup replaces them

	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	t := &p.Trunks
	t.layer = transaction.New(transaction.Config{
		SentBy: func(to transaction.Peer) string {
			return p.Directory.State().Advertised(to.Flow.Transport.At(p.cfg.SIP), to.Flow.Remote.Addr()).String()
		},
		Token: trunksToken, Secret: []byte(rand.Text()), Max: maxTransactions, Waiting: transaction.NewShares(64 << 20),
	}, trunksEnv{env{p}}, t)
	site := &ibcf.Site{Core: corePeer, Trunks: p.Directory.Sites, ShareCallback: t.shareCallback}
	t.IBCF = ibcf.Start(ibcf.Config{Home: p.cfg.Home, Site: site, EmergencyNumbers: usualEmergencyNumbers[:2]}, role.Env{
		Host: trunksHost{pn: p}, Group: state.Group{ID: trunksGroup}, Log: p.cfg.Log, Store: p.cfg.Ring.Store,
		ServiceAddr: func(netip.Addr) netip.AddrPort { return p.cfg.SIP },
		Do: func(_ string, fn func(*transaction.Layer, error)) {
			if !p.Peers.Serving.Load() {
				fn(nil, role.ErrNotServing)
				return
			}
			p.post(func() { fn(t.layer, nil) })
		},
	}, p.alg)
	p.Peers.Handle(trunksService, func(ctx context.Context, _ chord.Peer, query []byte) ([]byte, error) {
		return t.Queries().Respond(ctx, query)
	})
	p.Trunks.handleCallbacks()
	context.AfterFunc(p.ctx, t.Stop)
}

// trunksHost has the methods of role.Host that an ibcf.Site needs.
type trunksHost struct {
	role.Host
	pn *PN
}

func (h trunksHost) State() *state.State                            { return h.pn.Directory.State() }
func (h trunksHost) After(d time.Duration, fn func()) (stop func()) { return h.pn.after(d, fn) }

// Propose takes the addresses of a trunk, which only its own PN needs.
func (h trunksHost) Propose(cmd state.Command, done func(state.Result, error)) {
	p, a := h.pn, cmd.DialPlan.Addresses
	err := p.Directory.ApplyHere(cmd)
	if t, ok := p.Directory.State().Trunk(a.Trunk); ok && err == nil {
		value, _ := cbor.Marshal(storedAddresses{t.Server, t.Proxy, a.Addrs}) // its types always encode
		p.cfg.Ring.Store.Put(trunksGroup, addressesPrefix+a.Trunk, value, time.Time{}, nil)
	}
	done(state.Result{}, err)
}

// trunksEnv is the transaction.Env of the IBCF.
type trunksEnv struct{ env }

func (e trunksEnv) Send(to transaction.Peer, raw []byte) {
	if to.Group != 0 {
		e.inMemory(e.layer, transaction.Peer{Flow: transport.Inner(transport.TrunksConn)}, raw)
	} else if e.Reports.traceSent(to, raw); !e.sockets.SendToTrunk(to.Flow, raw) {
		e.post(func() { e.Trunks.layer.Unreachable(to) })
	}
}

// inMemory gives a message to a layer, after the event in hand.
func (p *PN) inMemory(to *transaction.Layer, from transaction.Peer, raw []byte) {
	if m, err := sipmsg.Parse(raw); err == nil {
		p.post(func() { to.Receive(m, from) })
	}
}

// hasTrunkAt reports whether a flow is from an address of one of this PN's trunks.
func (ts *Trunks) hasTrunkAt(f sipmsg.Flow) bool {
	st, sites := ts.dir.DialPlan()
	return !f.Transport.WebSocket() && slices.ContainsFunc(st.Trunks(), func(t *state.Trunk) bool { return sites.Own(t.Name) && st.FromTrunk(t, f.Remote.Addr()) })
}

// receiveFromTrunk gives a message to the IBCF, and reports whether it is the IBCF's. trunk says
// that the flow is at a trunk's address, and that no phone has registered over it.
func (p *PN) receiveFromTrunk(m *sipmsg.Message, f sipmsg.Flow, trunk bool) bool {
	if m.IsRequest() {
		if !trunk || m.Method() == "REGISTER" || p.sealer.HasToken(m) {
			return false
		}
	} else if via, _ := m.TopVia(); !strings.HasPrefix(via.Branch(), "z9hG4bK"+trunksToken+".") {
		return false
	} else if trunk {
		p.sockets.LAN.NoteResponse(m, f.Remote.Addr())
	}
	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	p.Trunks.layer.Receive(m, transaction.Peer{Flow: p.trunkFlow(f)})
	return true
}

// trunkFlow returns the flow of a socket as the IBCF names it.
func (p *PN) trunkFlow(f sipmsg.Flow) sipmsg.Flow {
	f.Node, f.Local = string(p.self), f.Transport.At(p.cfg.SIP)
	return f
}

// RingReport returns the state of all trunks. That of a PN which does not answer is unknown.
func (ts *Trunks) RingReport(ctx context.Context, q trunkstatus.Query) (all trunkstatus.Report, _ error) {
	if len(q.EndCallbacks) > 0 {
		ts.endCallbacks(ctx, q.EndCallbacks)
	}
	all.Callbacks = ts.Report(trunkstatus.Query{}).Callbacks
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	st, sites := ts.dir.DialPlan()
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
			if !ts.peers.Ring.IsDown(chord.Peer(pn)) {
				reply, _ = ts.peers.Ask(ctx, chord.Peer(pn), trunksService, query) // no reply is no report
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

const reportTimeout = 3 * time.Second
