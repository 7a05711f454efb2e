package alg

import (
	"context"
	"maps"
	"slices"
	"time"

	"bellwether/cscf/role"
	"bellwether/media/relay/control"
)

// maxChanges bounds the revisions that are kept. A gateway that is further behind gets
// all sessions.
const maxChanges = 4096

// publish makes a revision for a changed or ended session.
func (h *host) publish(id string) {
	if len(h.changes) == maxChanges {
		h.changes = nil
	}
	h.changes = append(h.changes, id)
	h.position.Revision++
	h.wakePolls()
}

func (h *host) wakePolls() {
	if h.changed != nil {
		close(h.changed)
		h.changed = nil
	}
}

// Queries implements role.Responder.
func (a *ALG) Queries() role.Handlers {
	return role.Handlers{
		role.Handle(control.PollQuery, a.answerPoll), role.Handle(LoanQuery, a.lend),
		role.Handle(SummaryQuery, a.summaries), role.Handle(GuestQuery, a.countGuests),
	}
}

// answerPoll blocks until there is a change, or for the poll's wait.
func (a *ALG) answerPoll(ctx context.Context, p control.Poll) (none control.Update, _ error) {
	h := a.handOver(p)
	if h == nil {
		return none, errNotHolder
	}
	changed := a.receive(h, p)
	a.deliverKeys(p)
	unstored := a.storeResumes(h, p)
	if changed != nil {
		select {
		case <-changed:
		case <-time.After(p.Wait):
		case <-a.stopped:
		case <-ctx.Done():
		}
	}
	if err := a.endPoll(ctx, h); err != nil {
		return none, err
	}
	update, ok := a.updateFor(h, p)
	if a.isStopped() {
		return none, role.ErrNotServing
	}
	if !ok {
		return none, errNotHolder
	}
	update.Unstored = unstored
	return update, nil
}

// receive takes the reports of a poll. If the gateway is up to date, it returns a channel
// that the next revision closes.
func (a *ALG) receive(h *host, p control.Poll) <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	h.wakePolls() // the gateway has given up an earlier one
	h.node, h.others, h.codecsDown, h.amr = p.Node, p.Others, p.CodecsDown, p.AMR
	if h == a.own {
		a.gatewayHasAMR.Store(p.AMR)
	}
	a.endUnrelayed(h, p, time.Now())
	if p.Scanned {
		busy := portSet{}
		for _, port := range p.Busy {
			busy[port&^1] = true
		}
		if h.borrowed.skip(busy); h == a.own {
			a.ports.busy = busy
			a.forgetRemoved(a.cfg.State())
		}
	}
	a.refreshLoan(h)
	a.takeReports(h, p, time.Now())
	return h.nextRevision(p)
}

func (h *host) nextRevision(p control.Poll) <-chan struct{} {
	if p.Position != h.position {
		return nil
	}
	if h.changes = nil; h.changed == nil {
		h.changed = make(chan struct{})
	}
	return h.changed
}

func (a *ALG) takeReports(h *host, p control.Poll, now time.Time) {
	for _, r := range p.Reports {
		if g := h.live[r.ID]; g != nil {
			if !r.LastPacket.Equal(g.report.LastPacket) { // the gateway's clock is not ours
				g.seen = now
			}
			g.hear(r, now)
			g.report, g.reported = r, now
		}
	}
	a.reportSilence(now)
}

// endPoll fails if the reply would not arrive. The host then gets no guest until it polls again.
func (a *ALG) endPoll(ctx context.Context, h *host) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	err := ctx.Err()
	if h.waiting, h.answered = h.waiting-1, time.Now(); err != nil {
		h.answered = time.Time{}
	}
	return err
}

// updateFor fails if another gateway has taken over during the poll.
func (a *ALG) updateFor(h *host, p control.Poll) (control.Update, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if p.Gateway != h.gateway {
		return control.Update{}, false
	}
	behind := h.position.Revision - p.Revision
	u := control.Update{Position: h.position, Refused: h.refused, Full: p.Instance != h.position.Instance || behind > uint64(len(h.changes))}
	ids := maps.Keys(h.live)
	if !u.Full {
		h.changes = h.changes[len(h.changes)-int(behind):]
		ids = slices.Values(h.changes)
	}
	st := a.cfg.State()
	for _, id := range slices.Compact(slices.Sorted(ids)) {
		if g := h.live[id]; g != nil {
			u.Put, g.keysGiven = append(u.Put, g.session(st)), g.Keys.Sent
		} else {
			u.Delete = append(u.Delete, id)
		}
	}
	return u, true
}
