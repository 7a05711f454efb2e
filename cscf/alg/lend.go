package alg

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/ha"
	"bellwether/media/codec"
)

// Only a host's own ALG hands out its ports. It lends some to each guest ahead of need, and has
// the loan on disk before the guest learns of it. A port comes back only when the guest's request
// omits it, or the guest's group is removed; no clock is involved. borrow.go has the guest's part.

// LoanQuery is a guest's request for ports.
var LoanQuery = role.Query[loanRequest, loanReply]{Name: "media loan", Idempotent: true}

const (
	loanPrefix = "medialoan/" // and the guest's group

	// In streams, for one guest.
	maxSpare  = 32
	keptSpare = 2 // for the streams that its calls add, such as video

	spareShare = 8 // the spare streams of all guests are at most one in so many
	ownShare   = 4 // the last quarter of a host's streams is not lent for new calls
)

// layout decides which ports belong to which group.
type layout struct {
	Low, High int
	Groups    int // of P-CSCFs
	Newest    state.GroupID
}

func layoutOf(st *state.State) (l layout) {
	l.Low, l.High = st.MediaPorts()
	for g := range st.Groups() {
		if g.Kind == state.PCSCF {
			l.Groups, l.Newest = l.Groups+1, g.ID
		}
	}
	return l
}

// loanRequest names each stream by its first port, as loanReply and the record do.
type loanRequest struct {
	Guest  state.GroupID
	Layout layout
	Codecs int // the cost of the guest's transcoded sessions at the host
	// Ticket is that of the last reply. With any other the ports stay as they are, so a request
	// that is late, or comes from the guest's predecessor, returns none.
	Ticket      uint64
	Used, Spare []uint16 // what the guest keeps
	Freed       []uint16 // what its ended sessions had bound
}

type loanReply struct {
	Ticket   uint64
	Accepted bool     // the request had the ticket
	More     []uint16 // further spare streams
	Offered  int      // how many spare streams the guest may have now
	Quota    int      // and when the host is idle
	Codecs   int      // the limit of loanRequest.Codecs
}

// loan is what one guest has of the ALG's address.
type loan struct {
	streams []uint16
	ticket  uint64
	codecs  codec.Share
}

var errCannotLend = errors.New("lend media ports: the guest has another cluster state, or the ports in use are not known yet")

func nonZero() uint64 { return rand.Uint64() | 1 }

// lend answers a loanRequest.
func (a *ALG) lend(_ context.Context, r loanRequest) (loanReply, error) {
	stored := make(chan error, 1)
	reply, err := a.renewLoan(r, func(err error) { stored <- err })
	if err == nil && reply.Accepted {
		err = a.awaitStore(stored, time.After(loanTimeout)) // the guest has given up by then
	}
	return reply, err
}

func (a *ALG) awaitStore(stored <-chan error, timeout <-chan time.Time) error {
	select {
	case err := <-stored:
		return err
	case <-timeout:
		return errors.New("lend media ports: the loan was not stored in time")
	case <-a.stopped:
		return role.ErrNotServing
	}
}

// renewLoan calls durable if it accepts the request.
func (a *ALG) renewLoan(r loanRequest, durable func(error)) (loanReply, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	st := a.cfg.State()
	if g, _ := st.Group(r.Guest); g.Kind != state.PCSCF || r.Layout != layoutOf(st) || a.ports.busy == nil || a.isStopped() {
		return loanReply{}, errCannotLend
	}
	l, own := a.loanOf(r.Guest), a.share()
	l.codecs.ForceCost(r.Codecs)
	_, left := a.cfg.Codecs.Balance()
	reply := loanReply{Accepted: r.Ticket == l.ticket, Codecs: r.Codecs + left}
	if reply.Accepted {
		a.ports.setLoan(l, append(r.Used, r.Spare...))
		for _, port := range r.Freed { // a scan takes the guest for another program
			delete(a.ports.busy, port)
			delete(a.ports.busy, port+2)
		}
	}
	if quota := min(maxSpare, own.slots/spareShare/r.Layout.Groups); quota > keptSpare {
		reply.Quota, reply.Offered = quota, quota
	}
	if a.isFull() {
		reply.Offered = 0
	} else if a.ports.taken(own) >= own.slots-own.slots/ownShare {
		reply.Offered = min(reply.Quota, keptSpare)
	}
	if reply.Accepted {
		for len(r.Spare)+len(reply.More) < reply.Offered {
			port := a.nextFree(own, false)
			if port == 0 {
				break
			}
			a.ports.lend(l, port)
			reply.More = append(reply.More, port)
		}
		l.ticket = nonZero()
		a.storeStreams(loanPrefix, r.Guest, l.streams, durable)
	}
	reply.Ticket = l.ticket
	return reply, nil
}

func (a *ALG) loanOf(guest state.GroupID) *loan {
	if a.loans[guest] == nil {
		a.loans[guest] = &loan{ticket: nonZero(), codecs: codec.Share{Budget: a.cfg.Codecs}}
	}
	return a.loans[guest]
}

// storeStreams writes the host's or the guest's record of a loan.
func (a *ALG) storeStreams(prefix string, other state.GroupID, streams []uint16, durable func(error)) {
	record, _ := cbor.Marshal(streams) // numbers can be encoded
	a.cfg.Store.Put(a.cfg.Group, fmt.Sprint(prefix, other), record, time.Time{}, durable)
}

func (a *ALG) loadStreams(r ha.Record) {
	var streams []uint16
	_, group, _ := strings.Cut(r.Key, "/")
	other, err := strconv.ParseUint(group, 10, 32)
	if err = errors.Join(err, cbor.Unmarshal(r.Value, &streams)); err != nil {
		a.cfg.Log.Error("skip a loan of media ports that cannot be read", "key", r.Key, "err", err)
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if strings.HasPrefix(r.Key, loanPrefix) {
		a.ports.setLoan(a.loanOf(state.GroupID(other)), streams)
	} else {
		a.hostOf(state.GroupID(other)).borrowed.reserve = streams
	}
}

// forgetRemoved drops the guests and hosts whose groups are gone.
func (a *ALG) forgetRemoved(st *state.State) {
	for guest, l := range a.loans {
		if _, ok := st.Group(guest); !ok {
			a.ports.setLoan(l, nil)
			l.codecs.Close()
			delete(a.loans, guest)
			a.cfg.Store.Delete(a.cfg.Group, fmt.Sprint(loanPrefix, guest), nil)
		}
	}
	for group, h := range a.hosts {
		if _, ok := st.Group(group); !ok && h != a.own && len(h.live) == 0 {
			delete(a.hosts, group)
			a.cfg.Store.Delete(a.cfg.Group, fmt.Sprint(sparePrefix, group), nil)
		}
	}
}

// setLoan replaces the streams of a loan. It has new ones only if the host has lost its records.
func (p *ports) setLoan(l *loan, streams []uint16) {
	for _, port := range l.streams {
		delete(p.lent, port)
		delete(p.lent, port+2)
	}
	l.streams, p.counted = nil, portShare{}
	for _, port := range streams {
		if !p.lent.touches(port) {
			p.lend(l, port)
		}
	}
}

func (p *ports) lend(l *loan, port uint16) {
	l.streams, p.lent[port], p.lent[port+2] = append(l.streams, port), true, true
	p.lentStreams++
}

// taken counts the streams of the ALG's own sessions, and those that it has lent out of a share.
func (p *ports) taken(s portShare) int {
	if p.counted != s {
		within := 0
		for port := range p.lent {
			if int(port) >= s.low && int(port) < s.low+s.slots*portsPerStream {
				within++
			}
		}
		p.counted, p.lentStreams = s, within/2
	}
	return len(p.used)/2 + p.lentStreams
}
