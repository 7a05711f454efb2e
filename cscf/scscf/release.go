package scscf

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// Network-initiated release (TS 24.229 §5.4.5.1): a pending INVITE is cancelled, and both
// parties of an established session get a BYE. The cause is stored first, and each sweep takes
// up what is left to do, also at a successor.

// cancelTimeout is how long a cancelled call waits for the callee's final response.
const cancelTimeout = 4 * time.Second

// respondRelease takes a query. It returns when the ends of the calls are stored.
func (t *dialogTable) respondRelease(_ context.Context, q release.Query) (r release.Result, err error) {
	if len(q.Silent) > 0 {
		return t.silent(q.Silent, time.Now()), nil
	}
	if len(q.Reconnected) > 0 {
		t.reconnected(q.Reconnected, time.Now())
		return r, nil
	}
	if len(q.Audit) > 0 {
		return release.Result{Unknown: t.unknown(q.Audit)}, nil
	}
	if len(q.Users) > 0 {
		return release.Result{InCall: t.inCall(q.Users)}, nil
	}
	var stored sync.WaitGroup
	var failed sync.Once
	o, now := q.Order, time.Now()
	for l := range t.locked() {
		for k, e := range l.sets {
			switch {
			case e.Halves.empty() || !o.Selects(e.CallID, e.users(), nil):
			case e.Emergency && !o.Emergency:
				r.Emergency = append(r.Emergency, e.CallID)
			case !e.releasable(k):
				r.Kept = append(r.Kept, e.CallID)
			default:
				if r.Ended = append(r.Ended, e.CallID); o.DryRun {
					continue
				}
				stored.Add(1)
				l.release(k, e, o.Cause, now, func(cause error) {
					if cause != nil {
						failed.Do(func() { err = cause })
					}
					stored.Done()
				})
			}
		}
	}
	stored.Wait()
	return r, err
}

// unknown returns, once each, those Call-IDs that no call in progress has.
func (t *dialogTable) unknown(callIDs []string) []string {
	left := make(map[string]bool, len(callIDs))
	for _, id := range callIDs {
		left[id] = true
	}
	for l := range t.locked() {
		for _, e := range l.sets {
			if !e.Halves.empty() || e.confirmed() {
				delete(left, e.CallID)
			}
		}
	}
	return slices.Collect(maps.Keys(left))
}

// inCall returns those IMPIs that are a party of a call in progress.
func (t *dialogTable) inCall(impis []string) []string {
	parties := map[string]bool{}
	for l := range t.locked() {
		for _, e := range l.sets {
			if !e.Halves.empty() {
				for _, impi := range e.users() {
					parties[impi] = true
				}
			}
		}
	}
	return slices.DeleteFunc(impis, func(impi string) bool { return !parties[impi] })
}

// users are the IMPIs of the halves that are in progress.
func (e *dialogSet) users() []string {
	if e.Halves.Term == "" { // the call has gone on to somebody else
		return []string{e.Owner}
	}
	return []string{e.Owner, e.Callee}
}

func (e *dialogSet) releasable(k hash) bool {
	return !e.confirmed() || slices.ContainsFunc(e.Dialogs, func(d dialog) bool { return d.Confirmed && e.addressable(k, &d) })
}

// noteHolders ties a session to those who have its IMPIs now.
func (l *dialogs) noteHolders(e *dialogSet) {
	if e.OwnerHolder == 0 {
		e.OwnerHolder = l.holder(e.Owner)
	}
	if e.CalleeHolder == 0 {
		e.CalleeHolder = l.holder(e.Callee)
	}
}

func (l *dialogs) holder(impi string) state.Holder { return l.c.core.State().HolderOfIMPI(impi) }

// removed reports whether a party of a session is no subscriber any more, whoever has its IMPI now. Of a Transient one, only an RTR says so.
func (l *dialogs) removed(e *dialogSet, impi string) bool {
	if l.c.live == nil || impi == "" || impi == e.Owner && e.OwnerExternal || impi == e.Callee && e.CalleeExternal {
		return false
	}
	held := e.CalleeHolder
	if impi == e.Owner {
		held = e.OwnerHolder
	}
	_, ok := l.c.live.Profile(impi)
	return !ok || held != 0 && held != l.holder(impi)
}

// resumeRelease is the sweep's part, and reports whether it has settled the set. With look, the
// set's users are looked up.
func (l *dialogs) resumeRelease(k hash, e *dialogSet, look bool, now time.Time) bool {
	switch {
	case !now.Before(e.ends()):
		return false
	case e.Cause != "" && (!e.Halves.empty() || slices.ContainsFunc(e.Dialogs, func(d dialog) bool { return d.ByeDue })):
		l.release(k, e, e.Cause, now, nil)
	case look && l.revokedSubscription(e):
		l.clear(e)
		l.settle(k, e, now, keeping{})
	case look:
		cause := l.revocation(e)
		if cause == "" || !e.releasable(k) {
			return false
		}
		l.release(k, e, cause, now, nil)
	default:
		return false
	}
	return true
}

// release ends a session, with mu held. stored may be nil.
func (l *dialogs) release(k hash, e *dialogSet, cause string, now time.Time, stored func(error)) {
	if e.Cause == "" {
		e.Cause = cause
		l.c.log.Info("end a call", "call", e.CallID, "cause", cause)
	}
	for i := range e.Dialogs {
		if d := &e.Dialogs[i]; d.Confirmed {
			d.ByeDue = e.addressable(k, d)
			l.endSession(e, d, &farewell{At: now, By: cdr.Network, Outcome: cdr.Answered, Reason: e.Cause})
		}
	}
	if e.released.IsZero() {
		e.released = now
	} else if now.Sub(e.released) >= cancelTimeout && e.Answered.IsZero() {
		if e.Halves.Orig != "" {
			l.reportEmergency(e, 487)
		}
		l.bill(e, 487, farewell{At: now, Outcome: cdr.Cancelled, Reason: e.Cause})
		l.clear(e)
	}
	l.settle(k, e, now, keeping{safe: stored})
	if l.c.cfg.Do == nil {
		return
	}
	cause, pending := e.Cause, !e.Halves.empty() || !e.asking.empty()
	l.c.cfg.Do(e.callID(), func(layer *transaction.Layer, err error) {
		if err != nil {
			return
		}
		if pending {
			cancelInvites(layer, k, cause)
		}
		for _, bye := range l.dueByes(e) {
			l.c.sendOwn(layer, bye, func(resp *sipmsg.Message) { l.ownByeAnswered(k, e, resp) })
		}
	})
}

// cancelInvites cancels the pending INVITEs of the set k.
func cancelInvites(layer *transaction.Layer, k hash, cause string) {
	var invites []*transaction.Request
	layer.Each(func(r *transaction.Request) bool {
		if m := r.Message; m.Method() == "INVITE" && m.ToTag() == "" && ofCaller(k, m) {
			if leg := k.short() ^ hashOf(m.CallID(), m.FromTag()).short(); leg == firstLeg || leg == branchOf(m) || leg == ^branchOf(m) {
				invites = append(invites, r)
			}
		}
		return true
	})
	for _, r := range invites {
		r.Cancel(cause)
	}
}

// dueByes returns the BYEs to send, unless some are under way.
func (l *dialogs) dueByes(e *dialogSet) (byes []*sipmsg.Message) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e.byes > 0 {
		return nil
	}
	for i := range e.Dialogs {
		if d := &e.Dialogs[i]; d.ByeDue {
			byes, d.byeSent = append(byes, e.request(d, "BYE", true), e.request(d, "BYE", false)), true
		}
	}
	for _, m := range byes {
		m.Add(sipmsg.ReasonHeader, e.Cause)
	}
	e.byes, e.byeLost = len(byes), false
	return byes
}

// ownByeAnswered takes the response to one of dueByes, or nil. If a BYE did not get through the
// cluster, the next sweep repeats it.
func (l *dialogs) ownByeAnswered(k hash, e *dialogSet, resp *sipmsg.Message) {
	if resp != nil && alg.Relayed(resp) {
		l.byeAnswered(k, resp)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	e.byeLost = e.byeLost || resp == nil || resp.Status() == 504
	if e.byes--; e.byes > 0 || e.byeLost || l.sets[k] != e || l.stopped {
		return
	}
	for i := range e.Dialogs {
		if d := &e.Dialogs[i]; d.byeSent {
			d.ByeDue = false
		}
	}
	l.settle(k, e, time.Now(), keeping{})
}

// sendOwn sends a request of dialogSet.request. done gets nil if no response comes.
func (c *CSCF) sendOwn(layer *transaction.Layer, m *sipmsg.Message, done func(resp *sipmsg.Message)) {
	to, err := c.next(m)
	if err != nil {
		done(nil)
		return
	}
	layer.Exchange(m, to, func(resp *sipmsg.Message, _ transaction.Peer) { done(resp) })
}

// byNetwork reports whether a BYE is the release by an S-CSCF or the IBCF.
func (c *CSCF) byNetwork(m *sipmsg.Message) bool {
	if !release.IsCause(cdr.ReasonOf(m)) {
		return false
	}
	var origin sipmsg.Via
	for element := range m.Elements(sipmsg.ViaHeader) {
		origin, _ = sipmsg.ParseVia(element)
	}
	tok, _ := token.FromBranch(origin.Branch())
	_, ours := c.cfg.Sealer.Open(tok)
	return ours
}

// crossesRelease reports whether another role releases a dialog to whose parties we send a BYE too.
func (l *dialogs) crossesRelease(m *sipmsg.Message, leg uint64) bool {
	if m.Method() != "BYE" || !l.c.byNetwork(m) {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	_, e, tag, _ := l.of(m, leg, time.Now())
	if e == nil {
		return false
	}
	d := e.find(tag)
	return d != nil && (d.ByeDue || d.byeSent)
}
