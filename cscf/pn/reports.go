package pn

import (
	"context"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend/callreport"
	"bellwether/controller/state"
	"bellwether/cscf/pn/calls"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/report/failure"
	"bellwether/cscf/report/trace"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha/chord"
)

const (
	traceService    = "trace"
	failuresService = "failures"

	traceMB       = 8
	maxTraceBytes = 512 << 10 // of the messages in a reply, which may have 1 MB
)

// Reports are the last messages of a PN, and its error responses. sipMu guards the counters.
type Reports struct {
	cfg     *Config
	peers   *peers.Peers
	dir     *directory.Directory
	hops    *hops
	sockets *transport.Sockets

	trace    *trace.Log
	retained *trace.Retained
	failures failure.Log

	responses [5]uint64
	failed    uint64
}

func (p *PN) loadReports() {
	p.Reports = Reports{cfg: &p.cfg, peers: p.Peers, dir: p.Directory, hops: &p.hops, sockets: p.sockets, trace: trace.New(traceMB)}
	p.Reports.retained = trace.NewRetained(p.Reports.trace)
	p.Peers.Handle(connectionService, p.Reports.answerConnection)
	peers.HandleAll(p.Peers, traceService, p.Reports.answerTrace)
	peers.HandleAll(p.Peers, failuresService, func(q failure.Query) (failure.Page, error) { return p.Reports.failures.Find(q), nil })
}

// Each hop is traced once: by the PN that takes it from a socket, or that sends it. The media
// server is a part of its PN.

func (rp *Reports) traceReceived(f sipmsg.Flow, m *sipmsg.Message, raw []byte) {
	if !m.IsRequest() && m.CallID() == m.FromTag() {
		return // it answers a keep-alive
	}
	rp.trace.Add(&trace.Message{
		At: time.Now(), To: string(rp.cfg.Ring.Self), Transport: f.Transport, Local: f.Transport.At(rp.cfg.SIP), Remote: f.Remote, Raw: raw,
	})
}

func (rp *Reports) traceSent(to transaction.Peer, raw []byte) {
	m := trace.Message{At: time.Now(), From: string(rp.cfg.Ring.Self), Raw: raw}
	switch f := to.Flow; {
	case to.Group != 0:
		m.To = string(rp.hops.pn(to))
	case transport.IsMedia(f):
		return
	default:
		m.Transport, m.Local, m.Remote = f.Transport, f.Transport.At(rp.cfg.SIP), f.Remote
	}
	rp.trace.Add(&m)
}

// answered sees the final response to each request.
func (p *PN) answered(a transaction.Answer) {
	m, failed := a.Request, failure.Failed(a.Status)
	p.Calls.Answered(a)
	if transport.IsPhone(a.From) && a.Status < 700 {
		if p.Reports.responses[a.Status/100-2]++; failed {
			p.Reports.failed++
		}
		if m.Method() == "REGISTER" && a.Status == 200 && p.Calls.Lamps.Watched() {
			p.Calls.Lamps.Changed(p.userOf(registrar, m))
		}
	}
	if !failed && !failure.Refused(m.Method(), a.Status) || transport.IsMedia(a.From.Flow) && m.ToTag() != "" { // such as a probe
		return
	}
	p.Reports.failures.Add(failure.Of(a, partyOf(p.self), p.Reports.party))
	if failed && a.Origin != transaction.Overload {
		p.Reports.retained.Add(m.CallID())
	}
}

func partyOf(pn chord.Peer) failure.Party {
	return failure.Party{Group: peers.GroupOf(pn), Kind: state.PN, Name: string(pn)}
}

func (rp *Reports) party(peer transaction.Peer) failure.Party {
	switch {
	case peer.Group != 0:
		return partyOf(rp.hops.pn(peer))
	case transport.IsPhone(peer) && peer.Flow.Remote.IsValid():
		return failure.Party{Name: peer.Flow.Remote.String()}
	}
	return failure.Party{}
}

// Failures is that of admin.Source.
func (rp *Reports) Failures(ctx context.Context, q api.FailureQuery) (api.FailurePage, error) {
	page, _, err := callreport.Failures(q, func(q failure.Query) (pages []failure.Page, silent int) {
		silent = len(peers.AskAll(ctx, rp.peers, failuresService, q, func(_ chord.Peer, page failure.Page) { pages = append(pages, page) }))
		return pages, silent
	})
	return page, err
}

type traceReply struct {
	Messages []trace.Message `cbor:"1,keyasint"`
	More     bool            `cbor:"2,keyasint,omitzero"`
}

func (rp *Reports) answerTrace(q trace.Query) (r traceReply, _ error) {
	q.Bytes, q.Users = min(q.Bytes, maxTraceBytes), rp.cfg.Home.Spellings(rp.dir.State(), q.Users)
	r.Messages, r.More = rp.retained.Find(q)
	return r, nil
}

// Trace is that of admin.Source.
func (rp *Reports) Trace(ctx context.Context, q api.TraceQuery) (out api.Trace, _ error) {
	ask := trace.Query{CallID: q.CallID, Limit: q.Limit, Bytes: maxTraceBytes}
	if q.CallID == "" {
		aor, err := rp.dir.NamedUser(q.User)
		if err != nil {
			return out, err
		}
		ask.Users = []string{aor}
	}
	var lists [][]trace.Message
	silent := peers.AskAll(ctx, rp.peers, traceService, ask, func(pn chord.Peer, r traceReply) {
		for i := range r.Messages {
			r.Messages[i].Node = string(pn)
		}
		lists, out.More = append(lists, r.Messages), out.More || r.More
	})
	out.Silent = len(silent)
	callreport.Trace(&out, q.Limit, lists, func(pn string) api.Party { return api.Party{Worker: pn, Kind: string(state.PN), Address: pn} })
	return out, nil
}

// CallStats are the figures of one PN. The counters begin at its start.
type CallStats struct {
	calls.Stats
	Responses      [5]uint64 // final ones to its phones, from 2xx to 6xx
	FailedRequests uint64    // those of them that are 408 or 5xx
	MediaRefused   bool      // as in role.Stats
}

// CallStats waits for no other PN.
func (p *PN) CallStats() CallStats {
	s := CallStats{Stats: p.Calls.Stats(), MediaRefused: p.media.Stats().Refused}
	s.Subscriptions += p.events.notifier.Subscriptions()
	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	s.Responses, s.FailedRequests = p.Reports.responses, p.Reports.failed
	return s
}
