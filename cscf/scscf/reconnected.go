package scscf

import (
	"strings"
	"time"

	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// A phone does not repeat a BYE that was lost with its connection. So one that has reconnected gets
// an empty INFO in each of its dialogs (RFC 2976 §2.2). An OPTIONS would not do: linphone and
// JsSIP answer that with 200 also without the dialog.

// ackWithin is how long a caller may not know of the answer yet.
const ackWithin = 2 * time.Second

// reconnected takes the report of a P-CSCF.
func (t *dialogTable) reconnected(bindings []uint64, now time.Time) {
	listed := make(map[uint64]bool, len(bindings))
	for _, id := range bindings {
		listed[id] = true
	}
	for l := range t.locked() {
		for k, e := range l.sets {
			l.repeatByes(k, e, listed)
			d := e.onlyConfirmed() // a release would end other dialogs too
			if d == nil || e.Emergency || now.Sub(e.Answered) < ackWithin || !e.addressable(k, d) {
				continue
			}
			for _, callee := range []bool{false, true} {
				if !l.c.leadsTo(e.endpoint(d, callee).Route, listed) {
					continue
				}
				if info := e.request(d, "INFO", callee); l.c.lastSCSCF(info) {
					l.checkDialog(k, e, info)
				}
			}
		}
	}
}

func (e *dialogSet) onlyConfirmed() (only *dialog) {
	for i := range e.Dialogs {
		switch d := &e.Dialogs[i]; {
		case !d.Confirmed:
		case only != nil:
			return nil
		default:
			only = d
		}
	}
	return only
}

// leadsTo reports whether a route set names one of some bindings.
func (c *CSCF) leadsTo(routes string, bindings map[uint64]bool) bool {
	for route := range strings.SplitSeq(routes, ",") {
		if bindings[c.bindingIn(strings.TrimSpace(route))] {
			return true
		}
	}
	return false
}

// checkDialog ends a session if the response to a probe is 481.
func (l *dialogs) checkDialog(k hash, e *dialogSet, probe *sipmsg.Message) {
	l.c.cfg.Do(e.callID(), func(layer *transaction.Layer, err error) {
		if err != nil {
			return
		}
		l.c.sendOwn(layer, probe, func(resp *sipmsg.Message) {
			if resp == nil || resp.Status() != 481 {
				return
			}
			l.mu.Lock()
			defer l.mu.Unlock()
			if l.sets[k] == e && e.confirmed() && !l.stopped {
				l.release(k, e, release.ByeLost, time.Now(), nil)
			}
		})
	})
}
