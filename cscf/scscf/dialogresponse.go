package scscf

import (
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
)

// heard follows the responses to a request that may form dialogs. half "" is
// every half: the response of a transaction that was lost. If it returns true,
// the response makes a dialog, and shall not go on before safe is called; safe
// is called once, on any goroutine.
func (l *dialogs) heard(k hash, half string, m *sipmsg.Message, now time.Time, safe func(error)) (waits bool) {
	status := m.Status()
	if status <= 100 {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.sets[k]
	if e == nil {
		return false
	}
	if e.Masked {
		m.Set(sipmsg.Privacy, "id") // the caller's P-CSCF removes the asserted identity
	}
	_, method := m.CSeq()
	l.heardEmergency(e, m)
	changed, formed, over := false, false, false
	if method == "INVITE" && status < 200 && e.TrunkOut == "" && e.Answered.IsZero() {
		e.setTrunkOut(m) // for a BYE in the early dialog
	}
	if method == "INVITE" && status >= 200 {
		if e.Halves.empty() && e.Answered.IsZero() {
			return false // no call waits for it
		}
		if e.Answered.IsZero() && (status != 487 || trunkOf(m) != "") {
			e.setTrunkOut(m)
		}
		if changed = l.concludeFork(e, m, now); status < 300 {
			l.answered(e, m, now)
		}
	}
	if tag := m.ToTag(); tag != "" && status < 300 {
		var d *dialog
		if d, formed = e.add(hashOf("", tag)); d != nil {
			formed = l.storeCallersRoute(e, d, m) || formed
			switch {
			case method != "INVITE" && status >= 200:
				d.Until = later(d.Until, now.Add(e.Sub+lingerLife))
				formed = true
			case method == "INVITE" && status >= 200 && !d.Confirmed && !d.Ended:
				d.Confirmed, formed = true, true
				l.storeCallee(e, d, m)
				e.Heard = now
			case method == "INVITE" && status >= 200 && d.Ended: // a BYE overtook it
				over = !e.confirmed()
			}
		}
	}
	if method == "INVITE" && status < 200 && !e.confirmed() {
		changed = now.Sub(e.Heard) >= time.Minute // what is stored may be that old
		if changed || formed {
			e.Heard = now
		}
	}
	for of, state := range e.Halves.all() {
		if half != "" && half != of || method != "INVITE" {
			continue
		}
		switch {
		case status < 180:
		case status < 200 && state == Trying:
			l.half(e, of, Ringing)
		case status < 200:
		case status < 300 && over:
			l.half(e, of, "")
			e.left = &farewell{Ending: cdr.Ending{At: now, Outcome: cdr.Answered}}
			changed = true
		case status < 300 && state != Confirmed:
			l.half(e, of, Confirmed)
			formed = true
		case status >= 300 && state != Confirmed && *e.asking.of(of) == 0:
			l.half(e, of, "")
			l.refused(e, of, status, m, now)
			changed = true
		}
	}
	if method != "INVITE" && status >= 300 && len(e.Dialogs) == 0 {
		e.Open, changed = time.Time{}, true
	}
	_, reliable := m.Value(sipmsg.RSeq)
	switch {
	case formed && status < 200 && !reliable:
		// A successor retransmits the pending INVITE, and so hears this response again.
		l.settle(k, e, now, keeping{volatile: true})
		return false
	case formed:
		l.settle(k, e, now, keeping{volatile: status < 200, safe: safe})
	case changed:
		l.settle(k, e, now, keeping{})
	}
	return formed
}

// concluded notes that an INVITE of a half has its final response.
func (l *dialogs) concluded(k hash, half string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.sets[k]; e != nil && *e.asking.of(half) > 0 {
		*e.asking.of(half)--
	}
}

// dropped takes a half off whose request was answered here.
func (l *dialogs) dropped(k hash, half string, status int, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.sets[k]
	if e == nil || e.confirmed() || *e.asking.of(half) > 0 {
		return
	}
	if l.half(e, half, ""); len(e.Dialogs) == 0 {
		e.Open = time.Time{}
	}
	l.refused(e, half, status, nil, now)
	l.settle(k, e, now, keeping{})
}
