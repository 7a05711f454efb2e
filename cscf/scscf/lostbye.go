package scscf

import (
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// A BYE on its way to a phone can be lost with the phone's connection and with every transaction that
// had it, and a sender on a connection does not repeat it. So an ended dialog keeps the way to such a
// phone while it lingers, and the BYE is sent again if the phone reconnects. Its response is not
// stored, so after a takeover a phone may get a BYE that it has had, and answers 481.

// overConnection reports whether a route set leads to a phone by another transport than UDP.
func overConnection(routes string) bool {
	return strings.Contains(routes, ";transport=") || strings.Contains(routes, "<sips:")
}

// keepReceiver leaves an ended dialog only what a repeat of its BYE needs.
func (e *dialogSet) keepReceiver(d *dialog, fromCallee bool) {
	if sender := e.endpoint(d, fromCallee); fromCallee || e.Halves.empty() {
		*sender = endpoint{Tag: sender.Tag}
	}
}

// forgetEndpoints keeps an ended dialog small while it lingers.
func (e *dialogSet) forgetEndpoints(d *dialog) {
	d.Callee = endpoint{}
	if e.Halves.empty() && e.Cause == "" {
		e.Caller = endpoint{}
	}
}

// byeArrived takes the response to a BYE in the set k.
func (e *dialogSet) byeArrived(k hash, m *sipmsg.Message) {
	if e.Caller.Tag == "" || e.Cause != "" || m.Status() >= 300 && m.Status() != 481 {
		return
	}
	tag := m.FromTag()
	if ofCaller(k, m) {
		tag = m.ToTag()
	}
	if d := e.find(hashOf("", tag)); d != nil && d.Ended {
		e.forgetEndpoints(d)
	}
}

// repeatByes sends those of a set again that may not have reached the phones of some bindings, with mu held.
func (l *dialogs) repeatByes(k hash, e *dialogSet, bindings map[uint64]bool) {
	for i := range e.Dialogs {
		d := &e.Dialogs[i]
		if !d.Ended || e.Cause != "" || !e.addressable(k, d) {
			continue
		}
		for _, callee := range []bool{false, true} {
			if !l.c.leadsTo(e.endpoint(d, callee).Route, bindings) {
				continue
			}
			if bye := e.request(d, "BYE", callee); l.c.lastSCSCF(bye) {
				l.repeatBye(bye)
			}
		}
	}
}

func (l *dialogs) repeatBye(bye *sipmsg.Message) {
	l.c.cfg.Do(bye.CallID(), func(layer *transaction.Layer, err error) {
		if err == nil {
			l.c.sendOwn(layer, bye, func(*sipmsg.Message) {}) // the P-CSCF stores a BYE that it cannot deliver
		}
	})
}
