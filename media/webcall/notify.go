package webcall

import (
	"context"
	"errors"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/role"
	"bellwether/media/webcall/call"
	"bellwether/media/webcall/webhook"
)

// openQueues loads the group's pending events and mails, and delivers them until the role stops.
func (g *group) openQueues() {
	cfg := webhook.Config{Group: g.env.Group.ID, Clock: g.env.Clock, Store: g.env.Store, Serving: g.env.Serving, Log: g.env.Log}
	cfg.Target = func() webhook.Target {
		if to := g.node.cfg().Webhook; to != nil {
			return to
		}
		return nil
	}
	g.webhook = webhook.Open(cfg)
	cfg.Target, cfg.Mail = g.mailTarget, true
	g.mail = webhook.Open(cfg)
	go g.webhook.Run(g.ctx)
	go g.mail.Run(g.ctx)
	go g.tendQueues()
}

// notify stores events for the webhook, if there is one. It does not block. The store keeps the
// order of writes, so an event is safe once a record that is written after it is.
func (g *group) notify(events ...webhook.Event) {
	if g.node.cfg().Webhook == nil {
		return
	}
	for _, e := range events {
		g.webhook.Add(e)
	}
}

// notifyAnswer runs before a call's record is saved, so that no standby has an answer without its event.
func (s *session) notifyAnswer() {
	if before := s.view(); before.ID == "" || !before.Served.IsZero() {
		return
	}
	if v := s.call.Snapshot(); !v.Served.IsZero() {
		data := eventData(v.Params)
		data.CallID, data.Agent, data.Start, data.Answer = v.CallID, v.Callee, v.Since, v.Served
		s.group.notify(webhook.Event{Type: webhook.Answered, At: data.Answer, Data: data})
	}
}

// endEvents report the end of a call. One that a person has had, and that ends with nobody, has both.
func endEvents(c *call.Call, r cdr.Record) (events []webhook.Event) {
	data := eventData(c.Params)
	data.CallID, data.Start, data.Reason = r.CallID, r.Start, r.Reason
	if cause := c.Missed(r); cause != "" {
		missed := data
		missed.Cause, missed.Text = cause, c.UnansweredText()
		events = append(events, webhook.Event{Type: webhook.Missed, At: r.End, Data: missed})
	}
	if !c.Served.IsZero() {
		data.Agent, data.Answer, data.Duration, data.EndedBy = r.Callee, c.Served, r.End.Sub(c.Served).Seconds(), r.EndedBy
		events = append(events, webhook.Event{Type: webhook.Ended, At: r.End, Data: data})
	}
	return events
}

func eventData(p call.Params) webhook.Data {
	data := webhook.Data{
		ID: p.ID, Call: p.PageCall, Group: p.Group, Agent: p.Agent, Media: "audio",
		Visitor: webhook.Visitor{Name: p.From, Subject: p.Subject, Page: p.PageURL()},
	}
	if p.Video {
		data.Media = "video"
	} else if p.TextOnly {
		data.Media = "text"
	}
	for _, f := range p.Fields {
		if data.Visitor.Fields = append(data.Visitor.Fields, webhook.Field(f)); strings.EqualFold(f.Name, "number") {
			data.Visitor.Number = f.Value
		}
	}
	return data
}

// tendQueues has what is pending tried again after a change of the settings. It moves that to other
// proxies while the group's worker is drained, as it is before a removal.
func (g *group) tendQueues() {
	for before := g.node.cfg(); sleep(g.ctx, time.Second); {
		if now := g.node.cfg(); now.Webhook != before.Webhook || now.SMTP != before.SMTP || now.SMTPCA != before.SMTPCA {
			g.webhook.Retry()
			g.mail.Retry()
			before = now
		}
		if st := g.env.State(); st.Draining(g.env.Group.ID) && g.restored.Load() && g.env.Serving() {
			g.handOver(st, g.webhook, EventsQuery)
			g.handOver(st, g.mail, MailsQuery)
		}
	}
}

func (g *group) handOver(st *state.State, queue *webhook.Queue, query role.Query[[]webhook.Record, struct{}]) {
	inProgress := map[string]bool{}
	for _, s := range g.node.allSessions(g) {
		inProgress[s.id], inProgress[s.view().PageCall] = true, true
	}
	for _, heir := range open(st) {
		err := queue.HandOver(inProgress, func(events []webhook.Record) error {
			ctx, cancel := context.WithTimeout(g.ctx, 5*time.Second)
			defer cancel()
			_, err := role.Ask(ctx, g.env.Query.To(heir), query, events)
			return err
		})
		if err != nil {
			g.env.Log.Debug("hand over pending "+query.Name, "to", heir, "err", err)
		}
	}
}

func (g *group) adopt(queue *webhook.Queue, events []webhook.Record) error {
	if queue == g.webhook && g.node.cfg().Webhook == nil || g.env.State().Draining(g.env.Group.ID) {
		return errors.New("the proxy has no webhook, or is drained")
	}
	return queue.Adopt(events)
}
