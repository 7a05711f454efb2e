package scscf

import (
	"time"

	"bellwether/cscf/alg"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/media/relay/session"
)

// qualityTimeout is how long a call record waits for the response to the BYE.
const qualityTimeout = 2 * time.Second

func withQuality(r cdr.Record, s session.Summary) cdr.Record {
	r.LossPercent, r.JitterMS, r.MOS, r.NoSoundFrom = s.LossPercent, s.JitterMS, s.MOS, s.NoSoundFrom
	return r
}

// recordWithQuality writes a call record. If only the receiver of the BYE is relayed, the
// quality comes with the response. The record is then stored at once, so that a failover
// does not lose it, and is written later. l.mu is held.
func (l *dialogs) recordWithQuality(e *dialogSet, r cdr.Record, quality session.Summary) {
	if !e.Relayed || r.Outcome != cdr.Answered || quality.Measured() || e.pending != nil {
		l.c.records.Put(withQuality(r, quality), true)
		return
	}
	l.c.records.Put(r, false)
	e.pending = new(r)
	l.c.core.After(qualityTimeout, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.writePending(e, session.Summary{})
	})
}

// byeAnswered takes the final response to a BYE.
func (l *dialogs) byeAnswered(k hash, m *sipmsg.Message) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.sets[k]
	if e == nil {
		return
	}
	if e.pending != nil {
		l.writePending(e, alg.Summary(m, ofCaller(k, m)))
	}
	e.byeArrived(k, m)
}

func (l *dialogs) writePending(e *dialogSet, quality session.Summary) {
	if e.pending != nil && !l.stopped {
		l.c.records.Put(withQuality(*e.pending, quality), true)
	}
	e.pending = nil
}
