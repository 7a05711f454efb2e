package transaction

import (
	"time"

	"bellwether/cscf/sipmsg"
)

// slack is how much longer than Timer C a successor may let a branch ring: so a
// record need not be written for every provisional response.
const slack = 30 * time.Second

// keeps reports whether the layer records what becomes of the request.
func (r *Request) keeps() bool {
	if r.Finished() && !r.answered && r.tx.kept == "" {
		return false // nothing would drop a new record
	}
	return r.layer.keeper != nil && r.tx.invite() && !r.unkept && len(r.live)+len(r.waiting)+len(r.finals) > 0 &&
		(!r.decided || r.answered)
}

// keep records the request as it is now. The call's messages leave when a successor would
// find that record. A request that cannot be kept goes on without.
func (r *Request) keep() {
	if !r.keeps() {
		return
	}
	release := r.layer.Hold(r.Message.CallID())
	r.write(func(err error) {
		if err != nil {
			r.unkept = true
			r.tx.drop() // it tells what is no longer so
		}
		release(err)
	})
}

// note records the request as it is now, and nothing waits for it.
func (r *Request) note() {
	if r.keeps() {
		r.write(nil)
	}
}

// cameFrom takes note of where the request comes from by now.
func (r *Request) cameFrom(from Peer) {
	r.From, r.keptUntil = from, time.Time{} // it is in the whole record only
	if r.tx.kept != "" {
		r.note()
	}
}

// write records the request: whole at first, and when the whole one would end
// too soon; otherwise only what has become of it, which is little.
func (r *Request) write(done func(error)) {
	l, now := r.layer, r.layer.env.Now()
	until := now.Add(l.cfg.TimerC + slack + 128*l.cfg.T1)
	whole := r.tx.kept == "" || until.After(r.keptUntil)
	if whole {
		r.keptBody = r.Message.Body()
	}
	rec := r.record()
	r.writes++
	rec.Number = r.writes
	if whole {
		rec.Request, rec.From = r.Message.Bytes(), keptPeer(r.From)
	}
	if r.tx.kept == "" {
		r.tx.kept = l.recordKey(r)
	}
	key := r.tx.kept
	if whole {
		until = until.Add(l.cfg.TimerC) // so long updates are enough
		r.keptUntil = until
		if done == nil {
			done = func(err error) {
				if err != nil {
					r.keptUntil = time.Time{} // the next one has to be whole
				}
			}
		}
	} else {
		key += UpdateSuffix
		r.tx.updated = true
	}
	rec.Until = until.UnixMilli()
	l.keeper.Keep(key, rec.encode(), until, done)
}

// record is what has become of the request, as a successor needs it.
func (r *Request) record() *record {
	rec := &record{
		V: recordVersion, Targets: r.targets, Cancelled: r.cancelled, Reason: r.reason, Answered: r.answered, Forked: r.forked,
	}
	for _, f := range r.finals {
		rec.Finals = append(rec.Finals, keptFinalOf(f.target, f.status, f.m, f.ack))
	}
	for _, b := range r.live {
		if b.final != nil {
			status, m := b.final.Status(), b.final
			switch {
			case status == 487 && b.timedOut && r.cancelled:
				m = nil
			case status == 487 && b.timedOut:
				status, m = 408, nil
			}
			rec.Finals = append(rec.Finals, keptFinalOf(b.target, status, m, b.ack))
			continue
		}
		b.noted = b.ring.Add(slack)
		raw := b.raw
		if raw == nil {
			raw = b.bytes()
		}
		raw, short := shorten(raw, r.keptBody)
		rec.Live = append(rec.Live, keptBranch{
			Message: raw, Short: short, Index: b.index, To: keptPeer(b.to), Ring: r.layer.onClock(b.noted).UnixMilli(), Cancelled: b.cancelled, TimedOut: b.timedOut, Reason: b.reason,
			Hidden: b.hidden, Tag: []byte(b.tag),
		})
	}
	for i := range r.waiting {
		g := &r.waiting[i]
		g.kept = true
		kg := keptGroup{Index: g.index}
		for _, t := range g.targets {
			raw, short := shorten(t.Message.Bytes(), r.keptBody)
			kg.Targets = append(kg.Targets, keptTarget{Message: raw, Short: short, To: keptPeer(t.To)})
		}
		rec.Waiting = append(rec.Waiting, kg)
	}
	return rec
}

func keptFinalOf(t *Target, status int, m *sipmsg.Message, ack []byte) keptFinal {
	f := keptFinal{Status: status, To: keptPeer(t.To), Ack: ack}
	if m != nil {
		f.Message = m.Bytes()
	}
	return f
}
