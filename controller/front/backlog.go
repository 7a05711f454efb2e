package front

import (
	"time"

	"bellwether/cscf/eventrouter"
	"bellwether/cscf/eventrouter/admission/backlog"
	"bellwether/cscf/sipmsg"
)

// origin is where a request that waits has come in.
type origin struct {
	at     *listener
	stream *stream // nil for a datagram
}

// passBacklog reports whether the request in hand goes on now. Else it waits, or is refused.
func (r *receiver) passBacklog(raw []byte) bool {
	if !backlog.Takes(&r.msg, r.from.Flow != 0) {
		return true
	}
	req := backlog.Request[origin]{Raw: raw, Flow: r.flow, Limited: r.guard.Limits(r.from, r.now), Owner: origin{r.at, r.stream}}
	if k, ok := r.flowKey(r.flow); ok && r.from.Flow != 0 {
		_, req.Expires, _ = r.flows.entry(k, r.now)
	}
	if req.Expires.IsZero() && r.flow.Protected() {
		req.Expires = r.now.Add(backlog.MaxWait) // the handset has proved itself by its keys
	}
	verdict := r.backlog.Offer(&r.msg, req, r.now)
	if verdict == backlog.Full {
		r.refuseWaiting()
	}
	return verdict == backlog.Admitted
}

func (r *receiver) refuseWaiting() {
	class := eventrouter.Register
	if r.msg.Method() == "SUBSCRIBE" {
		class = eventrouter.Subscribe
	}
	r.count.shed[class].Add(1)
	r.refuse(0)
}

// serveBacklog goes on with the requests that have waited, until the front closes.
func (f *Front) serveBacklog() {
	ready := func() bool { _, ok := f.takes(); return ok }
	f.backlog.Run(f.ctx, ready, func(admitted, overdue []backlog.Request[origin]) {
		r := &receiver{Front: f, again: true, admitted: true, impatient: true}
		r.refresh()
		f.Begin()
		defer f.End()
		for _, req := range admitted {
			if r.resume(req) {
				r.finish(r.message(req.Raw, req.Flow), req.Flow)
			} else {
				r.backlog.Lost(&r.msg, req.Flow)
			}
		}
		for _, req := range overdue {
			if r.resume(req) {
				r.refuseWaiting()
			}
		}
	})
}

// resume makes a request that has waited the one in hand. It reports false if its sender has been
// barred meanwhile, or can no longer be answered from here.
func (r *receiver) resume(req backlog.Request[origin]) bool {
	_ = r.msg.Parse(req.Raw) // it has been parsed before
	r.at, r.stream, r.socket = req.Owner.at, req.Owner.stream, req.Owner.at.toward(req.Flow.Remote)
	r.flow, r.from = req.Flow, r.source(req.Flow, r.now)
	switch {
	case r.guard.Barred(r.from, r.now):
	case r.places.at(r.at.addr) != r.at && r.standing.at(r.at.addr) != r.at:
		r.count.drop(NoSocket)
	case r.stream != nil && r.stream.over():
		r.count.drop(NoStream)
	default:
		return true
	}
	return false
}

// finish counts the loss of the message in hand, if it is one. Over a connection nobody would
// repeat a request, so it is answered.
func (r *receiver) finish(l loss, flow sipmsg.Flow) {
	if !l.lost {
		return
	}
	r.count.lose(l)
	r.backlog.Lost(&r.msg, flow)
	if r.stream != nil && l.passing() && r.msg.IsRequest() && r.msg.Method() != "ACK" {
		r.reply(503, "Service Unavailable", flow)
	}
}

// Backlog returns the figures of the registrations and subscriptions that wait or are in progress.
func (f *Front) Backlog() backlog.Stats { return f.backlog.Stats(time.Now()) }
