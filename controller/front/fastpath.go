package front

import (
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/controller/front/fastpath"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// drainWithin bounds the wait for the datagrams that came before steering began.
const drainWithin = 20 * time.Millisecond

// limitedFor is how long the front reads by itself after a phone has exceeded its limit. The
// worker process would go on admitting that phone, at the cost of its REGISTERs.
const limitedFor = 10 * time.Second

// steering is the front's end of the fast path at a listener; see package fastpath.
type steering struct {
	group    fastpath.Group
	possible bool
	share    fastpath.Share

	mu      sync.Mutex // guards the rest
	steered bool
	until   time.Time // end of the last grant
	limited time.Time // see limitedFor
}

// steer changes where the kernel puts datagrams. steering.mu is held.
func (l *listener) steer(toWorker bool) bool {
	if fastpath.Steer(l.sockets[len(l.sockets)-1].raw, l.steering.group, toWorker) != nil {
		return false
	}
	l.steering.steered = toWorker
	return true
}

// Grant answers the node's worker process, which has sockets at some entries.
func (f *Front) Grant(has fastpath.Grant) (grant fastpath.Grant) {
	now := time.Now()
	_, send := f.takes()
	send = send && !f.hep.Enabled()
	overloaded := now.Before((*f.overload.gates.Load())[f.node].until) // the front sheds for less
	for _, l := range f.places.now.Load().entries[state.PCSCF.Entry()] {
		s := &l.steering
		if !s.possible {
			continue
		}
		open := slices.ContainsFunc(has, func(e fastpath.Entry) bool { return e.Addr == l.addr })
		s.mu.Lock()
		steer := send && open && s.share.Pays(s.steered) && !overloaded && now.Sub(s.limited) > limitedFor
		began := steer != s.steered && l.steer(steer) && steer
		if send {
			s.until = now.Add(fastpath.GrantFor)
		}
		grant = append(grant, fastpath.Entry{Addr: l.addr, Send: send, Steered: s.steered})
		s.mu.Unlock()
		if began {
			f.drain(l)
		}
	}
	f.Begin() // what the worker process has sent so far leaves before the answer
	f.End()
	return grant
}

// drain waits until the datagrams in a listener's sockets are handled.
func (f *Front) drain(l *listener) {
	for range drainWithin / time.Millisecond {
		time.Sleep(time.Millisecond)
		if !slices.ContainsFunc(l.sockets, (*socket).readable) && f.batches.idle() {
			return
		}
	}
}

func (s *socket) readable() bool {
	n := 0
	_ = s.raw.Control(func(fd uintptr) { n, _ = unix.IoctlGetInt(int(fd), unix.SIOCINQ) })
	return n > 0
}

// expireGrants takes the datagrams back from a worker process that no longer renews its
// grant, and returns when the last grant ends.
func (f *Front) expireGrants(now time.Time) (last time.Time) {
	for _, l := range f.places.now.Load().entries[state.PCSCF.Entry()] {
		s := &l.steering
		s.mu.Lock()
		if s.steered && !now.Before(s.until) {
			l.steer(false)
		}
		if s.until.After(last) {
			last = s.until
		}
		s.mu.Unlock()
	}
	return last
}

// AwaitCapture returns when a HEP exporter that was just enabled sees every message.
func (f *Front) AwaitCapture() {
	if f.hep.Enabled() {
		time.Sleep(time.Until(f.expireGrants(time.Now())))
	}
}

// Report takes what the node's worker process has read and sent.
func (f *Front) Report(report fastpath.Report) {
	f.count.sent.Add(report.Sent)
	f.count.fastSent.Add(report.Sent)
	f.count.received.Add(report.Lost)
	f.count.causes[LinkFull].Add(report.Lost)
	l := f.places.at(report.Addr)
	if l == nil || len(report.Datagrams) == 0 {
		return
	}
	r := &receiver{Front: f, at: l}
	r.refresh()
	cause, takes := f.takes()
	f.Begin()
	defer f.End()
	for _, d := range report.Datagrams {
		switch {
		case d.Group != 0:
			r.account(d)
		case takes:
			r.socket = l.toward(d.From)
			r.datagram(d.Raw, d.From)
		default:
			f.count.drop(cause)
		}
	}
}

// account leaves the traces of a datagram that the worker process has taken: its flow has
// spent a message, its retransmission is not shed, and its CANCEL finds the group.
func (r *receiver) account(d fastpath.Datagram) {
	r.count.received.Add(1)
	r.count.delivered.Add(1)
	r.count.fastReceived.Add(1)
	r.at.steering.share.All.Add(1)
	r.flow = sipmsg.Flow{Node: r.node, Transport: sipmsg.UDP, Local: r.at.addr, Remote: d.From}
	if s, from := &r.at.steering, r.source(r.flow, r.now); r.guard.Spend(from, r.now) {
		s.share.Local.Add(1)
	} else if from.Flow != 0 {
		s.mu.Lock()
		s.limited = r.now
		s.mu.Unlock()
	}
	if len(d.Raw) == 0 || r.msg.Parse(d.Raw) != nil {
		return
	}
	r.overload.recent.Look(&r.msg, r.now).Admit()
	if r.msg.Method() == "INVITE" {
		r.calls.put(r.callKey(r.msg.CallID()), d.Group, r.now, r.now.Add(inviteKept))
	}
}
