package alg

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
)

// A port serves one session and then goes back, so that the host still uses its ports in turn.

const (
	sparePrefix = "mediaspare/" // and the host's group
	loanTimeout = 2 * time.Second
	loanRetry   = 200 * time.Millisecond // after a failure
	loanRecheck = 5 * time.Second        // of a host that is short of ports or processor time
)

// borrowed is a guest's view of its loan.
type borrowed struct {
	terms   terms
	settled bool // the host has accepted a request under terms
	spare   []uint16
	// reserve was spare under earlier terms, or before a failover. Until the host has lent other
	// streams, it serves those that calls add, which cannot go to another host.
	reserve []uint16
	freed   []uint16 // of ended sessions; they have yet to go back
	busy    portSet  // at the last scan
	codecs  int      // as the host was last told
	last    loanReply

	asking            bool
	answered, refused time.Time
}

// terms are what spare ports are good for. In a new epoch, the host may have lost its records.
type terms struct {
	layout layout
	epoch  uint64
}

// takeStream returns the first port of a borrowed stream, or 0.
func (h *host) takeStream() (port uint16) {
	from := &h.borrowed.spare
	if len(*from) == 0 {
		from = &h.borrowed.reserve
		used := h.usedStreams() // the record of the reserve is older than those of the sessions
		*from = slices.DeleteFunc(*from, func(port uint16) bool { return slices.Contains(used, port) })
	}
	if len(*from) > 0 {
		port, *from = (*from)[0], (*from)[1:]
	}
	return port
}

func (b *borrowed) hostIsFull() bool { return b.last.Quota > 0 && b.last.Offered == 0 }

// skip gives up the unused streams of which another program has bound a port.
func (b *borrowed) skip(busy portSet) {
	b.busy, b.spare, b.reserve = busy, slices.DeleteFunc(b.spare, busy.touches), slices.DeleteFunc(b.reserve, busy.touches)
}

func (b *borrowed) unused() []uint16 { return slices.Concat(b.reserve, b.spare) }

// needsRenewal reports whether enough ports have to change hands to be worth a write at both ends.
func (b *borrowed) needsRenewal() bool {
	offered := b.last.Offered
	return !b.settled || len(b.freed) > b.last.Quota/2 || len(b.spare) < offered && len(b.spare) <= offered/2+keptSpare
}

// refreshLoan is borrow for any host.
func (a *ALG) refreshLoan(h *host) {
	if h != a.own {
		st := a.cfg.State()
		a.borrow(h, st, layoutOf(st))
	}
}

// borrow sets aside the spare ports of earlier terms, and asks the host in the background if
// there is a reason to.
func (a *ALG) borrow(h *host, st *state.State, l layout) {
	b := &h.borrowed
	group, _ := st.Group(h.group)
	if now := (terms{l, group.Epoch}); now != b.terms {
		b.terms, b.settled, b.reserve, b.spare, b.last = now, false, b.unused(), nil, loanReply{}
	}
	if b.asking || group.Serving == "" || a.cfg.Query == nil || a.isStopped() || time.Since(b.refused) < loanRetry {
		return
	}
	r := loanRequest{Guest: a.cfg.Group, Layout: l}
	r.Codecs, _ = h.codecs.Balance()
	short := b.last.Offered < b.last.Quota || !h.hasCodecTime()
	fenced := make(chan error, 1)
	switch {
	case b.needsRenewal() && b.last.Ticket != 0:
		r.Ticket, r.Used, r.Spare = b.last.Ticket, append(h.usedStreams(), b.reserve...), slices.Clone(b.spare)
		r.Freed, b.freed, b.settled = slices.DeleteFunc(b.freed, b.busy.touches), nil, false
		// Once this is stored, no successor has begun before the ticket was issued, and none will
		// find a session or a reserve whose ports go back.
		a.storeStreams(sparePrefix, h.group, b.unused(), func(err error) { fenced <- err })
	case !b.settled, r.Codecs != b.codecs, short && time.Since(b.answered) >= loanRecheck:
		fenced <- nil
	default:
		return
	}
	b.asking = true
	go func(asked terms) {
		reply, err := a.askHost(h.group, r, fenced)
		a.mu.Lock()
		defer a.mu.Unlock()
		if b.asking = false; err != nil { // the next poll or call tries again
			b.refused = time.Now()
			return
		}
		if asked == b.terms && !a.isStopped() {
			a.takeLoan(h, r, reply)
		}
		a.refreshLoan(h)
	}(b.terms)
}

func (h *host) usedStreams() (used []uint16) {
	for _, g := range h.live {
		for _, s := range g.Streams {
			if s.Port != 0 {
				used = append(used, s.Port)
			}
		}
	}
	return used
}

func (a *ALG) askHost(host state.GroupID, r loanRequest, fenced <-chan error) (reply loanReply, err error) {
	if err := a.awaitStore(fenced, nil); err != nil {
		return reply, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), loanTimeout)
	defer cancel()
	return role.Ask(ctx, role.Sender(a.cfg.Query).To(host), LoanQuery, r)
}

func (a *ALG) takeLoan(h *host, r loanRequest, reply loanReply) {
	b := &h.borrowed
	if reply.Accepted {
		b.settled = len(b.reserve) == 0 // or the next request returns it
		b.reserve, b.spare = nil, append(b.spare, reply.More...)
		a.storeStreams(sparePrefix, h.group, b.spare, nil)
		reply.Offered = min(reply.Offered, len(r.Spare)+len(reply.More)) // other programs may have the rest
	}
	b.last, b.codecs, b.answered = reply, r.Codecs, time.Now()
	h.codecs.SetLimit(reply.Codecs)
}
