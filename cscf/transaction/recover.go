package transaction

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

// Recover goes on with an INVITE from the record that a predecessor kept of it,
// and what it kept under the same key with [UpdateSuffix]; nil: nothing.
// The role gets it again, [Request.Recovered]: what its first Forward says of
// responses counts, its targets do not, since the predecessor's are known. Of
// these, those without a final response are sent again, byte for byte, so each
// takes it for a repeat and repeats its last response; those that waited go on
// waiting; a final response is sent upstream until it is acknowledged; a CANCEL
// goes on. A response of the role's own cancels what is left.
//
// It does nothing for an INVITE that is here already. The error says that the
// record cannot be read; then it is of no use to anybody.
func (l *Layer) Recover(raw, update []byte) error {
	rec, err := decodeRecord(raw)
	if err != nil {
		return err
	}
	if rec.Accepted != nil {
		l.recoverAnswered(rec.Accepted)
		return nil
	}
	if rec, err = rec.updated(update); err != nil {
		return err
	}
	m, err := sipmsg.Parse(rec.Request)
	if err != nil {
		return fmt.Errorf("recover a pending INVITE: %w", err)
	}
	via, ok := m.TopVia()
	if !ok || m.Method() != "INVITE" {
		return fmt.Errorf("recover a pending INVITE: %w", errNoInvite)
	}
	if err := rec.lengthen(m.Body()); err != nil {
		return fmt.Errorf("recover a pending INVITE: %w", err)
	}
	if err := rec.check(); err != nil {
		return fmt.Errorf("recover a pending INVITE: %w", err)
	}
	if inShard := l.joined(m, rec.From.peer()); inShard != nil {
		inShard(func(l *Layer) { l.reopen(rec, m, via, update != nil) })
	} else {
		l.reopen(rec, m, via, update != nil)
	}
	return nil
}

func (l *Layer) reopen(rec *record, m *sipmsg.Message, via sipmsg.Via, updated bool) {
	from := rec.From.peer()
	via = l.anyOf(via, from)
	k := serverKey(m, via, from)
	if l.find(k, "INVITE") != nil {
		return
	}
	defer l.leave(l.enter())
	r := l.open(k, "INVITE", m, via, from)
	r.successor, r.recovered, r.targets = true, rec, rec.Targets
	r.loop, r.breadth = loopPart(m), breadth(m)
	r.tx.kept, r.tx.updated, r.writes = l.recordKey(r), updated, rec.Number
	r.occupy()
	r.tx.own = from.Group != 0 && strings.HasPrefix(via.Branch(), ownBranch)
	r.tx.cancelled = rec.Cancelled
	l.user.Request(r)
	r.handed()
}

// RecordCallID is the Call-ID of the INVITE of a record that is no update.
func RecordCallID(raw []byte) (string, error) {
	rec, err := decodeRecord(raw)
	if err != nil {
		return "", err
	}
	if rec.Accepted != nil {
		return string(rec.Accepted.CallID), nil
	}
	m, err := sipmsg.Parse(rec.Request)
	if err != nil {
		return "", fmt.Errorf("recover a pending INVITE: %w", err)
	}
	return m.CallID(), nil
}

// recordKey is the key of a request's record, "" if there is nobody to keep it.
func (l *Layer) recordKey(r *Request) string {
	if l.keeper == nil {
		return ""
	}
	return l.digest(forRecord, r.Message, r.via, 0)
}

// Recovered reports whether a predecessor began the request; see
// [Layer.Recover].
func (r *Request) Recovered() bool { return r.successor }

// Answered says that a predecessor has answered the INVITE with a 2xx, as the role
// knows from elsewhere: r is a repeat, or its record is older. A repeat is absorbed,
// since whoever sent the 2xx repeats that until its ACK comes; a recovered request
// is still to be forwarded, so that its other branches are cancelled.
func (r *Request) Answered() {
	switch {
	case r.recovered != nil:
		r.recovered.Answered = true
	case !r.Finished():
		r.tx.answered()
		r.tx.vacate()
	}
}

// resume puts what the predecessor did in place and goes on with it. f is what
// the role says of the responses.
func (r *Request) resume(f *Forward) {
	rec := r.recovered
	r.recovered = nil
	if r.Finished() {
		return
	}
	// Where a phone is by now the role knows better.
	var current []Target
	for _, g := range f.Groups {
		current = append(current, g...)
	}
	target := func(m *sipmsg.Message, at keptAt, index int) Target {
		t := Target{Message: m, To: at.peer()}
		if index < len(current) && current[index].To.Group == 0 && t.To.Group == 0 {
			now := &current[index]
			t.To, t.Reach, t.ResponseTimeout, t.Fit = now.To, now.Reach, now.ResponseTimeout, now.Fit
		}
		return t
	}
	for _, kf := range rec.Finals {
		fin := final{forward: f, target: &Target{To: kf.To.peer()}, status: kf.Status, ack: kf.Ack}
		if len(kf.Message) > 0 {
			fin.m, _ = sipmsg.Parse(kf.Message) // as check did
		}
		r.finals = append(r.finals, fin)
		if len(kf.Ack) > 0 {
			r.acknowledge(fin)
		}
	}
	for _, kb := range rec.Live {
		m, _ := sipmsg.Parse(kb.Message)
		t := target(m, kb.To, kb.Index)
		t.ResponseTimeout = r.layer.inheritedTimeout(kb, t.ResponseTimeout)
		r.live = append(r.live, r.revive(f, kb, &t))
	}
	for _, kg := range rec.Waiting {
		g := group{forward: f, index: kg.Index, kept: true}
		for i, kt := range kg.Targets {
			m, _ := sipmsg.Parse(kt.Message)
			g.targets = append(g.targets, target(m, kt.To, kg.Index+i))
		}
		r.waiting = append(r.waiting, g)
	}
	r.cancelled, r.reason = rec.Cancelled, rec.Reason
	r.forked = rec.Forked
	refused := !r.forked && slices.ContainsFunc(r.finals, func(f final) bool { return f.status >= 600 && !f.forward.SeveralUsers })
	if refused {
		r.waiting = nil
	}
	if rec.Answered {
		r.answered, r.decided = true, true
		r.tx.answered()
	} else if !r.layer.cfg.Promiseless {
		r.tx.sendTrying()
	}
	for i, b := range r.live {
		b.start()
		kb := rec.Live[i]
		b.timedOut = kb.TimedOut
		b.awaitResponse(kb.To.peer())
		switch {
		case kb.Cancelled:
			b.cancel(kb.Reason)
		case r.answered:
			b.cancel(answeredElsewhere)
		case refused:
			b.cancel("")
		case r.cancelled:
			b.cancel(r.reason)
		}
	}
	for _, f := range r.finals {
		r.endOthers(f)
	}
	r.settle()
}

// revive makes the branch that a predecessor sent.
func (r *Request) revive(f *Forward, kb keptBranch, t *Target) *branch {
	l, until := r.layer, r.layer.onClock(time.UnixMilli(kb.Ring))
	via, _ := t.Message.TopVia()
	top, _ := t.Message.Value(sipmsg.ViaHeader)
	if kb.Hidden != nil {
		kb.Hidden.restore(t.Message, via)
		kb.Hidden.sent = kb.Message
	}
	b := &branch{
		req: r, forward: f, target: t, index: kb.Index, id: via.Branch(), via: top,
		own: firstHop(t.Message), revived: true, ring: until, noted: until, quiet: l.env.Now().Add(2 * l.cfg.T1), tag: string(kb.Tag),
	}
	b.client = client{layer: l, key: clientKey(b.id, "INVITE"), to: t.To, invite: true, raw: kb.Message, branch: b, hidden: kb.Hidden}
	return b
}

// acknowledge sends the ACK of a final response, which a predecessor may not
// have sent, and answers repeats with it.
func (r *Request) acknowledge(f final) {
	l := r.layer
	m, _ := sipmsg.Parse(f.ack)
	via, _ := m.TopVia()
	c := &client{
		layer: l, key: clientKey(via.Branch(), "INVITE"), to: f.target.To, invite: true, state: completed, raw: f.ack,
		branch: &branch{revived: true},
	}
	c.enlist()
	c.end.set(l, 64*l.cfg.T1, c) // Timer D
	l.send(c.to, c.raw)
}

// check makes sure that what resume takes can be read.
func (rec *record) check() error {
	request := func(method string, raw []byte) error {
		m, err := sipmsg.Parse(raw)
		if err != nil {
			return err
		}
		if _, ok := m.TopVia(); !ok || m.Method() != method {
			return errNoInvite
		}
		return nil
	}
	if rec.Targets < 1 || rec.Targets > maxTargets || len(rec.Live)+len(rec.Finals)+len(rec.Waiting) == 0 {
		return errNoTargets
	}
	for _, b := range rec.Live {
		if b.Index < 0 {
			return errNoTargets
		}
		if err := request("INVITE", b.Message); err != nil {
			return err
		}
	}
	for _, g := range rec.Waiting {
		if len(g.Targets) == 0 || g.Index < 0 {
			return errNoTargets
		}
		for _, t := range g.Targets {
			if err := request("INVITE", t.Message); err != nil {
				return err
			}
		}
	}
	for _, f := range rec.Finals {
		if f.Status < 300 || f.Status > 699 {
			return errNoTargets
		}
		if len(f.Ack) > 0 {
			if err := request("ACK", f.Ack); err != nil {
				return err
			}
		}
		if len(f.Message) == 0 {
			continue
		}
		m, err := sipmsg.Parse(f.Message)
		if err != nil {
			return err
		}
		if m.Status() != f.Status {
			return errNoTargets
		}
	}
	return nil
}
