package webcall

import (
	"context"
	"errors"

	"bellwether/controller/api"
	"bellwether/cscf/role"
	"bellwether/cscf/service/adminquery"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/webhook"
)

// The queries among proxies and balancers. A request of type bool is always true.
var (
	LoadQuery     = role.Query[bool, int]{Name: "load", Encoding: role.JSONMember, Idempotent: true}      // the number of the node's calls
	RegisterQuery = role.Query[bool, bool]{Name: "register", Encoding: role.JSONMember, Idempotent: true} // again, now

	LeaveQuery  = role.Query[admittedMessage, messageReply]{Name: "leave", Encoding: role.JSONMember, Idempotent: true}
	EventsQuery = role.Query[[]webhook.Record, struct{}]{Name: "events", Encoding: role.JSONMember, Idempotent: true}
	MailsQuery  = role.Query[[]webhook.Record, struct{}]{Name: "mails", Encoding: role.JSONMember, Idempotent: true}
	OriginQuery = role.Query[string, bool]{Name: "origin", Encoding: role.JSONMember, Idempotent: true} // that was refused

	SenderQuery = role.Query[sender, []recipient]{Name: "sender", Encoding: role.JSONMember, Idempotent: true}
	ChatQuery   = role.Query[chat, []byte]{Name: "chat", Encoding: role.JSONMember, Idempotent: true}
	BounceQuery = role.Query[bounce, bool]{Name: "bounce", Encoding: role.JSONMember, Idempotent: true}
	EntryQuery  = role.Query[agents.Entry, bool]{Name: "entry", Encoding: role.JSONMember, Idempotent: true}
)

// The queries for the group with the dispatcher.
var (
	AvailabilityQuery = role.Query[bool, availability]{Name: "availability", Encoding: role.JSONMember, Idempotent: true}
	CallsOfQuery      = role.Query[string, int]{Name: "calls_of", Encoding: role.JSONMember, Idempotent: true} // an agent, in the cluster
	ReportQuery       = role.Query[proxyReport, map[string]agents.Assignment]{Name: "report", Encoding: role.BareJSON, Idempotent: true}
)

type proxyReport struct {
	Readiness readiness      `json:"readiness,omitzero"`
	Report    *agents.Report `json:"report"`
}

// Queries implements role.Responder.
func (g *group) Queries() role.Handlers {
	return role.Handlers{
		role.Handle(adminquery.WebCalls, func(context.Context, role.None) (api.WebCallStatus, error) { return g.wholeStatus(false) }),
		role.Handle(adminquery.WebProxy, func(context.Context, role.None) (api.WebCallStatus, error) { return g.wholeStatus(true) }),
		role.Handle(adminquery.EndWebCall, g.end),
		role.Handle(adminquery.CheckWebCalls, g.check),
		role.Handle(SenderQuery, g.recipients),
		role.Handle(ChatQuery, g.receiveChat),
		role.Handle(LeaveQuery, func(_ context.Context, m admittedMessage) (messageReply, error) { return g.storeMessage(m), nil }),
		role.Handle(EventsQuery, func(_ context.Context, e []webhook.Record) (struct{}, error) {
			return struct{}{}, g.adopt(g.webhook, e)
		}),
		role.Handle(MailsQuery, func(_ context.Context, e []webhook.Record) (struct{}, error) { return struct{}{}, g.adopt(g.mail, e) }),
		role.Handle(OriginQuery, func(_ context.Context, origin string) (bool, error) {
			g.noteOrigin(origin)
			return true, nil
		}),
		role.Handle(BounceQuery, func(_ context.Context, b bounce) (bool, error) { return g.node.sendBounce(g.ctx, b), nil }),
		role.Handle(AvailabilityQuery, func(context.Context, bool) (availability, error) { return g.availability() }),
		role.Handle(LoadQuery, func(context.Context, bool) (int, error) {
			switch {
			case g.node.sockets.Load() == nil:
				return 0, errors.New("the proxy's ports are not open")
			case g.readiness().Outage != "":
				return 0, errors.New("the proxy's calls do not reach the SIP server")
			}
			return g.node.limits.connections(), nil
		}),
		role.Handle(CallsOfQuery, func(_ context.Context, agent string) (int, error) {
			g.arbiter.mu.Lock()
			defer g.arbiter.mu.Unlock()
			return g.arbiter.dispatcher.Holds()[agents.Key(agent)], nil
		}),
		role.Handle(EntryQuery, func(_ context.Context, e agents.Entry) (bool, error) {
			g.learn(e)
			return true, nil
		}),
		role.Handle(RegisterQuery, func(context.Context, bool) (bool, error) {
			if sockets := g.node.sockets.Load(); sockets != nil {
				sockets.ua.Reregister()
			}
			return true, nil
		}),
		role.Handle(ReportQuery, func(_ context.Context, r proxyReport) (map[string]agents.Assignment, error) {
			if r.Report == nil {
				return nil, role.ErrUnknownQuery
			}
			return g.dispatch(*r.Report, r.Readiness)
		}),
	}
}
