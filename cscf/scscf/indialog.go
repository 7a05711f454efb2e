package scscf

import (
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// inside takes a request inside a dialog, which it may end; sender is the
// identity that a P-CSCF asserts of its sender, "" if that is for another S-CSCF
// to know. The error is errNoDialog if we know none, errStranger if the sender
// is not in it, or calls himself something else than when the dialog began (RFC
// 3261 §12.2.1.1). A NOTIFY forms a dialog if it comes before the answer to its SUBSCRIBE, or from
// another fork (RFC 6665 §4.4.1).
func (l *dialogs) inside(m *sipmsg.Message, leg uint64, sender string, now time.Time) (hash, error) {
	from, err := m.From()
	if err != nil {
		return hash{}, errNoDialog
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	k, e, tag, answerer := l.of(m, leg, now)
	if e == nil {
		return hash{}, errNoDialog
	}
	party, user := e.From, e.Owner
	if answerer {
		party, user = e.To, e.Callee
	}
	if sender != "" && !l.c.users.owns(user, sender) {
		return hash{}, errStranger
	}
	d := e.find(tag)
	added := false
	if d == nil && m.Method() == "NOTIFY" && answerer && now.Before(e.Open) {
		if d, added = e.add(tag); added {
			d.Until = now.Add(e.Sub + lingerLife)
		}
	}
	if d == nil || !e.lives(d, now) {
		return hash{}, errNoDialog
	}
	if !sameParty(party, from.URI) {
		return hash{}, errStranger
	}
	if m.Method() == "INVITE" && (!d.Confirmed || e.Halves.empty()) {
		return hash{}, errNoDialog // it would begin a call that has no record
	}
	if sender != "" && !l.followsRoute(e, e.routeOf(d, answerer), m) {
		l.c.counters.Inc("route_set_mismatch")
		return hash{}, errStranger
	}
	e.unacked = false
	d.heardFrom(answerer, now)
	moved := l.refreshContact(e, m, answerer)
	moved = sender == "" && e.addRemoteTarget(e.routeOf(d, !answerer), m) || moved
	fresh := e.track(d, m, answerer)
	// A successor may get a REFER or an earlier NOTIFY again after the last one.
	repeated := !fresh && (d.Confirmed || d.Ended) && prolongsSubscription(m)
	used := !repeated && l.use(e, d, m, answerer, now)
	if used || added || moved || fresh {
		l.settle(k, e, now, keeping{})
	}
	if e.Cause != "" && d.Confirmed && m.Method() == "ACK" { // the answer has crossed our CANCEL
		l.release(k, e, e.Cause, now, nil)
	}
	return k, nil
}

// of finds the set of a request inside a dialog, the tag of the side that
// answered, and whether that side sends. Where both tags began something, it is
// the set that has the dialog.
func (l *dialogs) of(m *sipmsg.Message, leg uint64, now time.Time) (k hash, e *dialogSet, tag hash, answerer bool) {
	callID, from, to := m.CallID(), m.FromTag(), m.ToTag()
	began := setKey(callID, from, leg)
	first := l.sets[began]
	if first != nil {
		tag = hashOf("", to)
	}
	if first == nil || first.find(tag) == nil {
		answered := setKey(callID, to, leg)
		if second := l.sets[answered]; second != nil && now.Before(second.ends()) {
			return answered, second, hashOf("", from), true
		}
	}
	if first != nil && now.Before(first.ends()) {
		return began, first, tag, false
	}
	return began, nil, hash{}, false
}

// sameParty compares the URI of a From header with what was kept of another, as
// identities: a phone may drop the port and the parameters, which do not belong in
// From and To (RFC 3261 §19.1.1).
func sameParty(kept, uri string) bool {
	if kept == text(uri) {
		return true
	}
	u, err := sipmsg.ParseURI(kept)
	if err != nil {
		return false
	}
	v, err := sipmsg.ParseURI(uri)
	return err == nil && u.AOR() == v.AOR()
}

// use notes what a request does to its dialog; false if that is nothing to
// store. Subscriptions last as long as they were asked for, or as a NOTIFY says.
// A BYE counts at once, also for whoever takes the group over: nobody may repeat or
// answer it. The dialog lingers, so that it can be sent on once more.
func (l *dialogs) use(e *dialogSet, d *dialog, m *sipmsg.Message, answerer bool, now time.Time) bool {
	until := d.Until
	switch m.Method() {
	case "BYE":
		return l.bye(e, d, m, answerer, now)
	case "SUBSCRIBE":
		d.Until = later(d.Until, now.Add(interval(m)+lingerLife))
	case "REFER":
		d.Until = later(d.Until, now.Add(referSub))
	case "NOTIFY":
		if terminated, params := subscriptionState(m); terminated {
			d.Until = now.Add(lingerLife)
		} else if left, ok := sipmsg.Params(";" + params).Value("expires"); ok {
			if n, err := strconv.ParseUint(left, 10, 32); err == nil {
				end := now.Add(min(time.Duration(n)*time.Second, longestSub) + lingerLife)
				if d.Until = later(d.Until, end); e.Sub == 0 { // of a REFER, whose duration the notifier sets (RFC 3515 §2.4.4)
					d.Until = end
				}
			}
		}
	}
	if !e.Halves.empty() && now.Sub(e.Heard) > time.Hour {
		e.Heard = now
		return true
	}
	return !until.Equal(d.Until)
}

// endsReferral reports whether a response says that a REFER has no subscription.
func endsReferral(m *sipmsg.Message) bool {
	_, method := m.CSeq()
	return method == "REFER" && m.Status() >= 300 || method == "NOTIFY" && m.Status() == 481
}

// endReferral takes back the subscription that use has expected of a REFER in a call (RFC 3515 §2.4.4).
func (l *dialogs) endReferral(k hash, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.sets[k]
	if e == nil || e.Sub != 0 {
		return
	}
	for i := range e.Dialogs {
		if d, end := &e.Dialogs[i], now.Add(lingerLife); d.Until.After(end) {
			d.Until = end
		}
	}
	l.settle(k, e, now, keeping{})
}

func prolongsSubscription(m *sipmsg.Message) bool {
	if m.Method() != "NOTIFY" {
		return m.Method() == "REFER"
	}
	terminated, _ := subscriptionState(m)
	return !terminated
}

func subscriptionState(notify *sipmsg.Message) (terminated bool, params string) {
	for v := range notify.Named("Subscription-State") {
		name, params, _ := strings.Cut(v, ";")
		return strings.EqualFold(strings.TrimSpace(name), "terminated"), params
	}
	return false, ""
}

// holdFinalNotify stores the end of a subscription before its NOTIFY goes on. A successor may see
// only the response, which does not tell of it.
func (c *CSCF) holdFinalNotify(l *transaction.Layer, k hash, m *sipmsg.Message) {
	if m.Method() != "NOTIFY" {
		return
	}
	if terminated, _ := subscriptionState(m); terminated {
		c.hold(l, m, func(safe func(error)) bool { return c.dialogs.shard(m.CallID()).stored(k, time.Now(), safe) })
	}
}

// bye ends the session of a dialog; m is the BYE, or its answer. It is false if
// that had ended before.
func (l *dialogs) bye(e *dialogSet, d *dialog, m *sipmsg.Message, answerer bool, now time.Time) bool {
	if !d.Confirmed && d.Ended {
		return false
	}
	f := leaves(m, answerer, now)
	if l.c.byNetwork(m) {
		f.By = cdr.Network
	}
	l.endSession(e, d, f)
	if m.IsRequest() && e.Cause == "" && overConnection(e.endpoint(d, !answerer).Route) {
		e.keepReceiver(d, answerer)
	} else {
		e.forgetEndpoints(d)
	}
	return true
}

// endSession ends the session of a dialog, and with the last one the call.
func (l *dialogs) endSession(e *dialogSet, d *dialog, f *farewell) {
	d.Confirmed, d.Ended = false, true
	d.Until = later(d.Until, f.At.Add(lingerLife))
	if e.confirmed() {
		return
	}
	for half, state := range e.Halves.all() {
		if state == Confirmed {
			l.half(e, half, "")
			e.left = f
		}
	}
}

// over takes the answer to a BYE that only a predecessor has seen. If it returns
// true, safe is called once, on any goroutine, when the end is stored.
func (l *dialogs) over(m *sipmsg.Message, leg uint64, now time.Time, safe func(error)) (waits bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	k, e, tag, answerer := l.of(m, leg, now)
	if e == nil {
		return false
	}
	d := e.find(tag)
	if d == nil {
		return false
	}
	l.bye(e, d, m, answerer, now)
	l.settle(k, e, now, keeping{safe: safe})
	return true
}
