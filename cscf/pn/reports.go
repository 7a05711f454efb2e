package pn

import (
	"context"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend/callreport"
	"bellwether/controller/state"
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

// reports are the last messages of a PN, and its error responses. sipMu guards the counters.
type reports struct {
	trace    *trace.Log
	retained *trace.Retained
	failures failure.Log

	responses [5]uint64
	failed    uint64
}

func (p *PN) loadReports() {
	p.reports.trace = trace.New(traceMB)
	p.reports.retained = trace.NewRetained(p.reports.trace)
	handleAll(p, traceService, p.answerTrace)
	handleAll(p, failuresService, func(q failure.Query) (failure.Page, error) { return p.reports.failures.Find(q), nil })
}

// Each hop is traced once: by the PN that takes it from a socket, or that sends it. The media
// server is a part of its PN.

func (p *PN) traceReceived(f sipmsg.Flow, m *sipmsg.Message, raw []byte) {
	if !m.IsRequest() && m.CallID() == m.FromTag() {
		return // it answers a keep-alive
	}
	p.reports.trace.Add(&trace.Message{
		At: time.Now(), To: string(p.self), Transport: f.Transport, Local: f.Transport.At(p.cfg.SIP), Remote: f.Remote, Raw: raw,
	})
}

func (p *PN) traceSent(to transaction.Peer, raw []byte) {
	m := trace.Message{At: time.Now(), From: string(p.self), Raw: raw}
	switch f := to.Flow; {
	case to.Group != 0:
		m.To = string(p.peers[to.Group-1])
	case isMedia(f):
		return
	default:
		m.Transport, m.Local, m.Remote = f.Transport, f.Transport.At(p.cfg.SIP), f.Remote
	}
	p.reports.trace.Add(&m)
}

// answered sees the final response to each request.
func (p *PN) answered(a transaction.Answer) {
	m, failed := a.Request, failure.Failed(a.Status)
	if j := p.halves.pending[m]; j != nil && failed && j.halves[callerSide] != nil {
		p.halves.failed++
	}
	p.inviteEnded(m)
	if isPhone(a.From) && a.Status < 700 {
		if p.reports.responses[a.Status/100-2]++; failed {
			p.reports.failed++
		}
		if m.Method() == "REGISTER" && a.Status == 200 && p.lamps.Watched() {
			p.lamps.Changed(p.userOf(registrar, m))
		}
	}
	if !failed && !failure.Refused(m.Method(), a.Status) || isMedia(a.From.Flow) && m.ToTag() != "" { // such as a probe
		return
	}
	p.reports.failures.Add(failure.Of(a, partyOf(p.self), p.party))
	if failed && a.Origin != transaction.Overload {
		p.reports.retained.Add(m.CallID())
	}
}

func partyOf(pn chord.Peer) failure.Party {
	return failure.Party{Group: groupOf(pn), Kind: state.PN, Name: string(pn)}
}

func (p *PN) party(peer transaction.Peer) failure.Party {
	switch {
	case peer.Group != 0:
		return partyOf(p.peers[peer.Group-1])
	case isPhone(peer) && peer.Flow.Remote.IsValid():
		return failure.Party{Name: peer.Flow.Remote.String()}
	}
	return failure.Party{}
}

// Failures is that of admin.Source.
func (p *PN) Failures(ctx context.Context, q api.FailureQuery) (api.FailurePage, error) {
	page, _, err := callreport.Failures(q, func(q failure.Query) (pages []failure.Page, silent int) {
		silent = len(askAll(ctx, p, failuresService, q, func(_ chord.Peer, page failure.Page) { pages = append(pages, page) }))
		return pages, silent
	})
	return page, err
}

type traceReply struct {
	Messages []trace.Message `cbor:"1,keyasint"`
	More     bool            `cbor:"2,keyasint,omitzero"`
}

func (p *PN) answerTrace(q trace.Query) (r traceReply, _ error) {
	q.Bytes, q.Users = min(q.Bytes, maxTraceBytes), p.cfg.Home.Spellings(p.state(), q.Users)
	r.Messages, r.More = p.reports.retained.Find(q)
	return r, nil
}

// Trace is that of admin.Source.
func (p *PN) Trace(ctx context.Context, q api.TraceQuery) (out api.Trace, _ error) {
	ask := trace.Query{CallID: q.CallID, Limit: q.Limit, Bytes: maxTraceBytes}
	if q.CallID == "" {
		aor, err := p.namedUser(q.User)
		if err != nil {
			return out, err
		}
		ask.Users = []string{aor}
	}
	var lists [][]trace.Message
	silent := askAll(ctx, p, traceService, ask, func(pn chord.Peer, r traceReply) {
		for i := range r.Messages {
			r.Messages[i].Node = string(pn)
		}
		lists, out.More = append(lists, r.Messages), out.More || r.More
	})
	out.Silent = len(silent)
	callreport.Trace(&out, q.Limit, lists, func(pn string) api.Party { return api.Party{Worker: pn, Kind: string(state.PN), Address: pn} })
	return out, nil
}
