package ua

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/emiago/sipgo/sip"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

// serverTimeout is how long a server may be silent while another one could be tried.
const serverTimeout = 4 * time.Second

// outgoing is a request that tries its servers in turn (RFC 3263 §4.3).
type outgoing struct {
	u       *UA
	m       *sipmsg.Message
	respond func(dialog.Response)

	// Of an INVITE; guarded by UA.mu.
	at        target
	limit     *time.Timer // ends its transaction
	cancelled bool
	queued    bool // limit is maxQueued
}

// Send sends a request in a client transaction, or an ACK without one. respond,
// which may be nil, gets the responses; for an INVITE also every further 2xx.
func (u *UA) Send(m *sipmsg.Message, respond func(dialog.Response)) {
	if respond == nil {
		respond = func(dialog.Response) {}
	}
	o := &outgoing{u: u, m: m.Clone(), respond: respond}
	u.inOrder(o.m.CallID(), func() func() {
		if at, ok := u.cancels(o.m); ok {
			return o.try([]target{at})
		}
		servers, err := u.locate(o.m)
		if err != nil {
			return func() { o.pass(o.unsent(err)) }
		}
		return o.try(servers)
	})
}

func branchOf(m *sipmsg.Message) string {
	via, _ := m.TopVia()
	return via.Branch()
}

// cancels returns the server of the INVITE that m cancels, and ends that transaction after
// 64 × T1 (RFC 3261 §9.1).
func (u *UA) cancels(m *sipmsg.Message) (target, bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	invite := u.invites[branchOf(m)]
	if m.Method() != "CANCEL" || invite == nil {
		return target{}, false
	}
	invite.cancelled = true
	invite.limit.Reset(u.cancelTimeout)
	return invite.at, true
}

func (o *outgoing) unsent(err error) dialog.Response {
	o.u.config().Log.Debug("send a SIP request", "method", o.m.Method(), "call_id", o.m.CallID(), "err", err)
	return failure(o.m, err)
}

// pass gives a response to the sender.
func (o *outgoing) pass(r dialog.Response) {
	if status := r.Status(); o.m.Method() == "INVITE" {
		o.u.mu.Lock()
		if status >= 200 {
			delete(o.u.invites, branchOf(o.m))
		} else if (status == 182 || status == 183) && o.m.ToTag() == "" && !o.cancelled && !o.queued {
			o.queued = true
			o.limit.Reset(maxQueued)
		}
		o.u.mu.Unlock()
	}
	o.u.noteAccepted(o.m, r.Status())
	o.respond(r)
}

// try sends to the first server that can be reached, and returns what waits for the responses.
func (o *outgoing) try(servers []target) (then func()) {
	tx, err := o.u.start(o.m, servers[0])
	switch {
	case err != nil:
		if o.u.servers.Report(servers[0].addr, false); len(servers) > 1 {
			return o.try(servers[1:])
		}
		return func() { o.pass(o.unsent(err)) }
	case tx == nil:
		return nil
	}
	release := o.bound(servers[0], tx)
	return func() {
		defer release()
		o.await(tx, servers[0], servers[1:])
	}
}

// bound limits the life of an INVITE's transaction, which has no timer after a
// provisional response.
func (o *outgoing) bound(at target, tx *sip.ClientTx) (release func()) {
	if o.m.Method() != "INVITE" {
		return func() {}
	}
	limit := transactionTimeout
	if o.m.ToTag() == "" {
		limit = maxRinging
	}
	timer := time.AfterFunc(limit, tx.Terminate)
	o.u.mu.Lock()
	defer o.u.mu.Unlock()
	o.at, o.limit, o.u.invites[branchOf(o.m)] = at, timer, o
	return func() { timer.Stop() }
}

// await passes on the responses of one server, unless it is silent or unavailable and there are others.
func (o *outgoing) await(tx *sip.ClientTx, at target, others []target) {
	var first sync.Once // of a response and the timeout
	var abandoned, ringing atomic.Bool
	if len(others) > 0 {
		defer o.u.after(serverTimeout, func() {
			if first.Do(func() { abandoned.Store(true) }); abandoned.Load() {
				o.u.servers.Report(at.addr, false)
				o.next(others, failure(o.m, nil))
				if o.m.Method() != "INVITE" || o.m.ToTag() != "" {
					tx.Terminate()
				}
			}
		}).Stop()
	}
	cancel := sync.OnceFunc(func() { o.u.sendTo(at, dialog.Cancel(o.m)) })
	o.u.collect(o.m, tx, func(r dialog.Response) {
		if first.Do(func() {}); abandoned.Load() {
			if r.Status() < 200 && o.m.Method() == "INVITE" {
				cancel()
			}
			o.u.sendTo(at, o.u.config().Account.Dismiss(o.m, r.Message)...)
			return
		}
		failed := !ringing.Load() && (r.Status() == 503 || !r.Source.IsValid())
		o.u.servers.Report(at.addr, !failed)
		// The INVITE of another node may be at any of the servers.
		if len(others) > 0 && (failed || r.Status() == 481 && o.m.Method() == "CANCEL") {
			o.next(others, r)
			return
		}
		ringing.CompareAndSwap(false, r.Status() > 100)
		o.pass(r)
	})
}

// next goes on to other servers. A cancelled INVITE ends with the last response instead.
func (o *outgoing) next(others []target, last dialog.Response) {
	o.u.inOrder(o.m.CallID(), func() func() {
		o.u.mu.Lock()
		cancelled := o.cancelled
		o.u.mu.Unlock()
		if cancelled {
			return func() { o.pass(last) }
		}
		return o.try(others)
	})
}

// sendTo sends requests to one server, and ignores the responses.
func (u *UA) sendTo(at target, requests ...*sipmsg.Message) {
	for _, m := range requests {
		o := &outgoing{u: u, m: m, respond: func(dialog.Response) {}}
		u.inOrder(m.CallID(), func() func() { return o.try([]target{at}) })
	}
}
