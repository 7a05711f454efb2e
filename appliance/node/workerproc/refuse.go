package workerproc

import (
	"context"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/eventrouter/admission"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

const (
	gateEvery = 5 * time.Millisecond   // how often it is looked what fronts are to refuse
	gateAgain = 100 * time.Millisecond // and that they are told so again
)

// overload is what a process knows of what it lets in.
type overload struct {
	recent  admission.Recent
	ration  admission.Ration
	refused chan struct{} // capacity 1: something was
}

func newOverload() *overload {
	return &overload{refused: make(chan struct{}, 1)}
}

// offer puts a message from outside the process into the event router, or refuses it.
// The reader does not wait for room: in a flood, what is more important would wait behind
// it in the link.
func (p *Process) offer(key uint64, ev event) (admitted bool) {
	var entry admission.Entry
	if ev.from.Group == 0 {
		if ev.at = time.Now(); ev.msg.IsRequest() {
			entry = p.overload.recent.Look(ev.msg, ev.at)
		}
	}
	proof := ev.eng.proof(ev.msg, ev.from, entry)
	class := admission.ClassOf(ev.msg, proof)
	if ev.from.Group != 0 && class != eventrouter.Register {
		class = min(class, eventrouter.ReRegister) // it was let in elsewhere, and has cost something
	}
	spare := func() bool {
		return p.overload.ration.Take(class, ev.from.Flow.Remote, proof.Bound, time.Now())
	}
	if p.router.OfferSparing(key, class, ev, spare) == nil {
		entry.Admit()
		return true
	}
	p.count("shed")
	p.received(&ev)
	// Over UDP it would be repeated, to no purpose, and over TCP nobody would do anything.
	stuck := ev.from.Reliable() && (ev.msg.Method() == "REGISTER" || !entry.Known && !ev.eng.fresh())
	if ev.from.Group == 0 && (stuck || !entry.Repeat && !ev.eng.fresh()) {
		transaction.Refuse(ev.eng.layerCfg, aside{&shardEnv{ev.eng, p.router.Shard(key)}}, ev.msg, ev.from)
	}
	select {
	case p.overload.refused <- struct{}{}:
	default:
	}
	return false
}

// proof is what speaks for a message.
func (e *engine) proof(m *sipmsg.Message, from transaction.Peer, entry admission.Entry) admission.Proof {
	proof := admission.Proof{Token: true, Entry: entry, Emergency: admission.DialsEmergency(e.p.State(), m)}
	if from.Group == 0 && m.IsRequest() {
		proof.Bound, proof.Trunk = e.bound(from.Flow), home.FromTrunk(e.p.State(), from.Flow)
		_, proof.Token = e.p.tables.token(m)
	}
	return proof
}

// fresh reports whether a predecessor may have let in what is repeated now.
func (e *engine) fresh() bool {
	return e.p.follows(e.group) && time.Since(e.began) <= admission.RepeatedFor
}

// gate has the fronts refuse what this process would, which costs them much less, until
// ctx ends. It sleeps while nothing is refused.
func (p *Process) gate(ctx context.Context) {
	var told rpc.OverloadMsg
	var when time.Time
	for {
		refused, again := p.overload.refused, (<-chan time.Time)(nil)
		if told.Classes != 0 {
			refused, again = nil, time.After(gateEvery)
		}
		select {
		case <-ctx.Done():
			return
		case <-refused:
		case <-again:
		}
		m := rpc.OverloadMsg{Classes: p.router.Refusing(), Loss: p.router.Loss()}
		if m.Classes == told.Classes && time.Since(when) < gateAgain {
			continue
		}
		told, when = m, time.Now()
		for _, f := range p.links.near() {
			_ = f.control.Notify(rpc.Overload, rpc.Encode(m)) // it ends by itself, or is said again
		}
	}
}

// aside sends for an engine from outside its shards, and only at once.
type aside struct{ *shardEnv }

func (a aside) Send(to transaction.Peer, raw []byte) {
	if !a.e.stopped.Load() && a.e.speaks() {
		a.e.p.send(a.e, a.shard, to, raw)
	}
}
