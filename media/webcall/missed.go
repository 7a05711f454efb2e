package webcall

import (
	"time"

	"golang.org/x/time/rate"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/call"
	"bellwether/media/webcall/webhook"
)

// storeWait is how long a proxy lets a visitor wait for the disks.
const storeWait = 5 * time.Second

// unlistedLog bounds what strangers can log.
var unlistedLog = rate.Sometimes{First: 1, Interval: time.Minute}

// entryOf returns what a call and a message have in common.
func entryOf(kind cdr.MissedKind, p call.Params) cdr.Missed {
	m := cdr.Missed{Kind: kind, Group: p.Group, Agent: p.Agent, PageCall: p.PageCall, Name: p.From, Subject: p.Subject, Page: p.PageURL()}
	m.Address = addressOf(p.Address)
	for _, f := range p.Fields {
		m.Fields = append(m.Fields, cdr.Field(f))
	}
	return m
}

// listIfMissed adds a call that has ended to the missed calls, unless an agent answered it.
func (g *group) listIfMissed(c *call.Call, r cdr.Record) {
	cause := c.Missed(r)
	if cause == "" || g.env.Charge == nil || isBanned(g.env.State(), c.Address) {
		return
	}
	m := entryOf(cdr.MissedCall, c.Params)
	m.ID, m.Time, m.CallID, m.Chat, m.Cause, m.Reason = r.ID, r.Start, r.CallID, c.TextOnly, cause, dialog.Text(r.Reason, 200)
	waited := r.End.Sub(r.Start).Seconds()
	if c.Answerer == call.Mailbox {
		waited -= r.Duration
	}
	m.Waited, m.Text = round(max(0, waited)), c.UnansweredText()
	why := ""
	if err := g.env.Missed.Accepts(m.Kind); err != nil {
		why = err.Error()
	} else if !g.node.quota.takeCall(g.node.cfg(), time.Now(), c.Visitor, m) {
		why = "the visitor has reached the daily limit"
	}
	if why != "" {
		unlistedLog.Do(func() {
			g.env.Log.Warn("a missed web call has only its call record", "call_id", r.CallID, "reason", why)
		})
		return
	}
	if m.Text != "" { // a chat that nobody has answered
		g.sendMail(m)
	}
	g.keepMissed(m, func(error) {})
}

// keepMissed holds an entry in the group's store until the files have it, and then calls kept.
// It runs inside role.Env.Do.
func (g *group) keepMissed(m cdr.Missed, kept func(error)) {
	line, err := m.Line()
	if err != nil {
		kept(err)
		return
	}
	// The files keep it even if the store cannot.
	g.env.Store.Share(g.env.Group.ID, missedKey+m.ID, line, time.Time{}, func(error) { g.writeMissed(m, kept) })
}

// writeMissed has a stored entry written, and then removes it from the store.
func (g *group) writeMissed(m cdr.Missed, kept func(error)) {
	done := func(err error) {
		if g.ctx.Err() == nil {
			g.env.Store.Delete(g.env.Group.ID, missedKey+m.ID, nil)
		}
		kept(err)
	}
	if err := g.env.Missed.Write(m, func() { done(nil) }); err != nil {
		done(err) // the alarm of the call records counts it
	}
}

// restoreMissed writes an entry that the group's previous server may not have.
func (g *group) restoreMissed(line []byte) {
	if m, ok := cdr.ParseMissed(line); ok {
		g.writeMissed(m, func(error) {})
	}
}

// takesMessages returns why a visitor's message cannot be kept here now, or nil.
func (g *group) takesMessages() error { return g.env.Missed.Accepts(cdr.MissedMessage) }

// storeMessage returns when a message is kept, or is not in time. It may be repeated.
func (g *group) storeMessage(m admittedMessage) messageReply {
	quota := &g.node.quota
	m.Entry.Time = time.Now()
	w, fresh, refused := quota.takeMessage(g.node.cfg(), m, g.takesMessages())
	if refused != nil {
		return replyOf(refused)
	}
	if fresh {
		g.env.Do(m.Entry.ID, func(_ *transaction.Layer, err error) {
			if err != nil {
				w.end(err)
				return
			}
			g.notify(messageEvent(m.Entry))
			g.sendMail(m.Entry)
			g.keepMissed(m.Entry, w.end)
		})
	}
	select {
	case <-w.ended:
		if w.err != nil {
			return replyOf(notKept(w.err))
		}
		return messageReply{}
	case <-g.ctx.Done():
	case <-time.After(storeWait):
	}
	return replyOf(errNotConfirmed)
}

func messageEvent(m cdr.Missed) webhook.Event {
	visitor := webhook.Visitor{Name: m.Name, Number: m.Number, Subject: m.Subject, Page: m.Page}
	for _, f := range m.Fields {
		visitor.Fields = append(visitor.Fields, webhook.Field(f))
	}
	return webhook.Event{Type: webhook.Message, At: m.Time, Data: webhook.Data{
		ID: m.ID, Call: m.PageCall, Group: m.Group, Agent: m.Agent, Text: m.Text, Visitor: visitor,
	}}
}
