package front

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/front/dispatch"
	"bellwether/controller/link"
	"bellwether/controller/machine/wire"
	"bellwether/controller/state"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/eventrouter/admission"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/sipmsg"
)

const (
	// gateFor is how long the word of a worker process counts; it says it every 100 ms.
	gateFor = 300 * time.Millisecond
	// settledAfter is when the first three repeats of what another front has let in
	// are over (RFC 3261 §17.1.1.2), at an address that has come here.
	settledAfter = 4 * time.Second
	// roomWithin is how long the reader of a socket waits for a link that is crowded.
	// The kernel holds what comes meanwhile.
	roomWithin = 20 * time.Millisecond
	// gatherFor is how long it lets datagrams gather under overload: to be woken for one
	// costs more than to refuse it.
	gatherFor = 2 * time.Millisecond
)

// overload is what a front needs to refuse requests in the place of worker processes.
type overload struct {
	recent admission.Recent
	ration admission.Ration
	gates  atomic.Pointer[map[string]gate] // by node
	last   atomic.Int64                    // when a request was refused, Unix milliseconds

	mu sync.Mutex // held while gates changes
}

// gate is what a worker process refuses.
type gate struct {
	classes eventrouter.Classes
	loss    int
	until   time.Time
}

// Overload tells which classes the worker process of a node refuses for the next 300 ms,
// and by how many per cent peers are to send less (RFC 7339).
func (f *Front) Overload(node string, classes eventrouter.Classes, loss int) {
	o := &f.overload
	o.mu.Lock()
	defer o.mu.Unlock()
	next := maps.Clone(*o.gates.Load())
	if delete(next, node); classes != 0 {
		next[node] = gate{classes, min(max(loss, 0), 100), time.Now().Add(gateFor)}
	}
	o.gates.Store(&next)
	if classes.Has(eventrouter.Invite) {
		f.backlog.Congested()
	}
}

// gate is what is refused where a request is to go: of one that has no group yet, what
// all refuse that it could get.
func (r *receiver) gate(d dispatch.Decision) (common gate) {
	gates := *r.overload.gates.Load()
	if len(gates) == 0 || r.now.Sub(r.at.opened) < settledAfter {
		return gate{}
	}
	for _, id := range r.route.groups {
		if g, _ := r.state.Group(id); id != d.Group && g.Kind != d.Kind {
			continue
		}
		g := gates[nodeOf(r.state, id)]
		if !common.until.IsZero() {
			g.classes &= common.classes
		}
		if common = g; r.now.After(g.until) {
			return gate{}
		}
	}
	return common
}

// admit reports whether the request in hand may cost a reservation and a link. One that
// its worker process would refuse is answered here. Of a link, the second half is for what
// is never shed; nobody is told so, since a process that does not read is about to be
// replaced.
func (r *receiver) admit(d dispatch.Decision) (bool, loss) {
	m, o := &r.msg, &r.overload
	if m.Method() == "ACK" && r.refusedWithin(admission.RepeatedFor) && m.ToTag() == r.tag(m) {
		return false, loss{} // that of a refusal
	}
	entry, gate := o.recent.Look(m, r.now), r.gate(d)
	crowded := r.crowded(d.Group)
	if gate.classes == 0 && !crowded {
		entry.Admit()
		return true, loss{}
	}
	switch class := r.class(entry); {
	case class == eventrouter.Dialog:
	case class != eventrouter.Register && gate.classes.Has(class) && !o.ration.Take(class, r.flow.Remote, r.from.Flow != 0, r.now):
		r.count.shed[class].Add(1)
		if (r.stream != nil && !entry.Known || !entry.Repeat) && m.Method() != "ACK" && m.Method() != "CANCEL" {
			r.refuse(gate.loss)
		}
		return false, loss{}
	case crowded && class != eventrouter.Emergency:
		return false, loss{lost: true, cause: LinkFull}
	}
	entry.Admit()
	return true, loss{}
}

// class is that of the request in hand.
func (r *receiver) class(entry admission.Entry) eventrouter.Class {
	_, routed := dispatch.Token(&r.msg, r.tokens(r.state))
	proof := admission.Proof{Bound: r.from.Flow != 0, Token: routed, Entry: entry}
	proof.Trunk, proof.Emergency = home.FromTrunk(r.state, r.flow), admission.DialsEmergency(r.state, &r.msg)
	return admission.ClassOf(&r.msg, proof)
}

// crowded reports whether the link to a group is, and has the reader wait for it when
// its batch is done.
func (r *receiver) crowded(g state.GroupID) bool {
	c := r.route.conns[g]
	if c == nil {
		return false
	}
	fill := c.Fill()
	if fill >= link.Slow && r.stream == nil {
		r.slow = c
	}
	return fill >= link.Crowded
}

// pause is what the reader of a socket does after a batch of so many datagrams.
func (r *receiver) pause(datagrams int) {
	if r.slow != nil {
		r.slow.Await(roomWithin)
		r.slow = nil
	}
	if datagrams < wire.Batch && (r.refusedWithin(gateFor) || r.backlog.Crowded()) {
		time.Sleep(gatherFor)
	}
}

// refusedWithin reports whether this front has answered 503 for overload so lately.
func (r *receiver) refusedWithin(d time.Duration) bool {
	return r.now.Sub(time.UnixMilli(r.overload.last.Load())).Abs() < d
}

// refuse answers the request in hand with 503. That is hardly longer than the request,
// so it need not be limited: to be silent would bring ten repeats.
func (r *receiver) refuse(loss int) {
	asked, _ := r.msg.TopVia()
	resp, to, ok := r.answer(&r.msg, 503, "", r.flow.Remote)
	if !ok {
		return
	}
	if asked.OffersLoss() && loss > 0 {
		via, _ := resp.TopVia()
		resp.ReplaceTop(sipmsg.ViaHeader, via.WithLoss(loss, r.now).String())
		resp.Remove(sipmsg.RetryAfter)
	} else {
		resp.RetryLater()
	}
	r.overload.last.Store(r.now.UnixMilli())
	r.respond(resp, to)
}
