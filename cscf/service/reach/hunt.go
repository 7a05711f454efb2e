package reach

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/report/failure"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

const (
	// cancelTimeout is how long the next step waits for the end of the last: a phone may be unplugged.
	cancelTimeout = time.Second
	// ringingInterval is between the 180s of a group, which keep Timer C from ending its call.
	ringingInterval = 5 * time.Second

	// holderInterval is how long a Hunt may outlast its served user.
	holderInterval = 5 * time.Second

	positionParam = "hunt"
)

// Proxy is what a Hunt needs of the S-CSCF or the PN, for one request.
type Proxy interface {
	// Spiral gives an INVITE the one Route that leads back to the proxy: to the phones of the served
	// identity, or else as a call that the identity diverts. It is false if the INVITE cannot go.
	Spiral(m *sipmsg.Message, identity string, phones bool) (transaction.Target, bool)
	// Pass and Refuse are those of service.Proxy.
	Pass(t *transaction.Target, m *sipmsg.Message) transaction.Verdict
	Refuse(status int)
}

// Hunt tries the steps of a Plan in turn. It is used in the request's shard, and stores nothing: its
// position is in the Route of its branches, which a successor finds in the record of the request.
type Hunt struct {
	Proxy   Proxy
	Request *transaction.Request
	Invite  *sipmsg.Message // as it goes on
	Network home.Network
	Call    Call
	Plan    Plan
	State   func() *state.State // the present one; that of Call is the one that has made the Plan
	Removed func() bool         // if not nil, it may know of the served user's removal before State does

	position
	from    string // header of the INVITE
	stop    func() // of the timer that runs
	ringing *sipmsg.Message
	rang    time.Time
}

// position is how far a Hunt has come.
type position struct {
	step      int
	event     service.Event
	until     int64 // Unix ms; 0: the step has no ring time
	deflected bool
}

const positionFormat = "%d-%d-%d-%t"

func positionOf(m *sipmsg.Message) (p position, ok bool) {
	if m == nil {
		return p, false
	}
	route, _ := m.TopRoute()
	u, _ := sipmsg.ParseURI(route.URI)
	text, _ := u.Params.Value(positionParam)
	_, err := fmt.Sscanf(text, positionFormat, &p.step, &p.event, &p.until, &p.deflected)
	return p, err == nil && p.step >= 0
}

// IsBranch reports whether a request, which may be nil, has the Route of a Hunt's branch.
func IsBranch(m *sipmsg.Message) bool {
	_, ok := positionOf(m)
	return ok
}

// Start takes the first step, or goes on with that of a predecessor.
func (h *Hunt) Start() {
	h.from, _ = h.Invite.Value(sipmsg.From)
	h.stop = func() {}
	if impi, ok := h.Call.State.PrivateIdentity(h.Plan.Identity); ok && !h.Call.State.Transient(impi) {
		h.endWithHolder()
	}
	sent := h.Request.RecoveredBranch().Message
	at, recovered := positionOf(sent)
	if !recovered {
		h.follow(h.Plan)
		return
	}
	if h.position = at; at.deflected && !h.Plan.Transfer {
		h.Plan = h.Call.deflection(h.Plan.Identity, "")
		h.Plan.Steps = append([]Step{{}}, h.Plan.Steps...)
	}
	u, _ := sipmsg.ParseURI(sent.RequestURI())
	if missing := h.step + 1 - len(h.Plan.Steps); missing >= 0 && !h.Plan.Transfer && !service.IsDeposit(u) { // the plan may have become shorter
		h.Plan.Steps = append(h.Plan.Steps, make([]Step, missing)...)
		h.Call.endAtMailbox(&h.Plan)
	}
	h.forward(nil)
}

// endWithHolder cancels the call, with all that it rings, once the served user has been removed.
func (h *Hunt) endWithHolder() {
	h.Request.Layer().Env().After(holderInterval, func() {
		switch {
		case h.Request.Finished():
		case h.servedUserRemoved():
			h.Request.Cancel(release.SubscriberRemoved)
		default:
			h.endWithHolder()
		}
	})
}

func (h *Hunt) servedUserRemoved() bool {
	return h.changedHands(func(Call) string { return h.Plan.Identity }) || h.Removed != nil && h.Removed()
}

func (h *Hunt) follow(p Plan) {
	h.Plan, h.position = p, position{step: -1, event: p.Event, deflected: p.deflects()}
	if !h.next() {
		h.refuse()
	}
}

// current is zero if the plan has become shorter since a predecessor began it.
func (h *Hunt) current() (s Step) {
	if h.step < len(h.Plan.Steps) {
		s = h.Plan.Steps[h.step]
	}
	return s
}

// next takes the next step that has something to ring, and reports whether there is one.
func (h *Hunt) next() bool {
	for h.step++; h.step < len(h.Plan.Steps) && !h.Request.Cancelled(); h.step++ {
		s := h.current()
		if !s.follows(h.event) {
			continue
		}
		if h.until = 0; s.Ring > 0 {
			h.until = time.Now().Add(s.Ring).UnixMilli()
		}
		if branches := h.branches(s); len(branches) > 0 {
			h.forward(branches)
			return true
		}
	}
	return false
}

func (h *Hunt) forward(branches []transaction.Target) {
	if h.until != 0 {
		h.after(time.Until(time.UnixMilli(h.until)), h.timeOut)
	}
	h.Request.Forward(transaction.Forward{Groups: [][]transaction.Target{branches}, Response: h.response, Decisive: h.deflects, SeveralUsers: true})
}

// toPhones reports whether a branch of the current step is that of the served user's phones. The
// refusal that a predecessor has taken has no request, and only theirs can be a 3xx to follow.
func (h *Hunt) toPhones(t *transaction.Target) bool {
	s := h.current()
	return s.Phones && (len(s.Targets) == 0 || t.Message == nil || t.Message.RequestURI() == h.Invite.RequestURI())
}

func (h *Hunt) deflects(t *transaction.Target, refusal *sipmsg.Message) bool {
	return h.toPhones(t) && h.Call.Deflects(h.Network, h.Plan.Identity, refusal)
}

func (h *Hunt) branches(s Step) (all []transaction.Target) {
	if h.servedUserRemoved() {
		return nil
	}
	fallback := h.hasFallback() || s.Phones && s.Ring > 0 // else silence would count as no answer
	add := func(m *sipmsg.Message, phones bool, extra int) {
		if fallback {
			service.MarkFallback(m)
		}
		if t, ok := h.Proxy.Spiral(m, h.Plan.Identity, phones); ok {
			route, _ := m.Value(sipmsg.Route)
			m.Set(sipmsg.Route, fmt.Sprintf("%s;%s="+positionFormat+">", strings.TrimSuffix(route, ">"), positionParam, h.step, h.event, h.until, h.deflected))
			t.Leg, t.ExtraBreadth = true, extra
			all = append(all, t)
		}
	}
	if s.Phones {
		add(h.Invite.Clone(), true, 0)
	}
	for _, t := range s.Targets {
		justNamed := s.Reason == Deflection
		if t.Refusal == "" && (justNamed || !h.changedHands(func(c Call) string { return c.identityOf(t) })) {
			add(h.invite(s, t), false, h.Call.width(t)-1)
		}
	}
	return all
}

// changedHands reports whether an identity has another holder than when the Plan was made. It is
// looked up in each state, since a number that nobody holds has none.
func (h *Hunt) changedHands(identity func(Call) string) bool {
	then, now := h.Call, h.Call
	now.State = h.State()
	return now.State != then.State && now.State.HolderOf(identity(now)) != then.State.HolderOf(identity(then))
}

// hasFallback reports whether another step follows if the targets of the current one are unreachable.
func (h *Hunt) hasFallback() bool {
	e := h.eventAfter(service.Unreachable)
	return slices.ContainsFunc(h.Plan.Steps[min(h.step+1, len(h.Plan.Steps)):], func(s Step) bool { return s.follows(e) && s.rings() })
}

// invite returns the INVITE for a target.
func (h *Hunt) invite(s Step, t Target) *sipmsg.Message {
	m := h.Invite.Clone()
	m.Remove(sipmsg.PCalledPartyID)
	switch t.Kind {
	case Room:
	case Mailbox:
		if t.URI = service.DepositURI(h.Call.Domain, t.URI, h.event.Cause()); h.Call.Anonymous {
			m.Remove(sipmsg.PAssertedIdentity)
		}
	default:
		if addDiversion(m, h.Plan, s.Reason); m.Secure() {
			t.URI = strings.Replace(t.URI, "sip:", "sips:", 1)
		}
	}
	if s.Members && !h.Call.Member {
		service.RejectMailbox(m)
	}
	if s.Members {
		WithoutReliability(m)
	}
	if s.Shown != "" {
		showGroup(m, s.Shown)
	}
	m.SetRequestURI(t.URI)
	return m
}

func (h *Hunt) timeOut() {
	if h.Plan.Name != "" && time.Since(h.rang) > h.current().Ring && !h.Request.Cancelled() { // no member has rung
		own := h.Request.Message.Response(180, "", rand.Text()[:8])
		own.Set(sipmsg.PAssertedIdentity, "<"+h.Plan.Identity+">")
		own.Set(sipmsg.Contact, "<"+h.Invite.RequestURI()+">")
		h.ring(own)
	}
	h.after(cancelTimeout, func() {
		if h.Request.Abandon(); !h.failed(service.NoAnswer) {
			h.refuse()
		}
	})
	h.Request.CancelPending()
}

// failed ends the current step, and reports whether another one follows.
func (h *Hunt) failed(e service.Event) bool {
	h.stop()
	h.event = h.eventAfter(e)
	return h.next()
}

// eventAfter is what holds once the current step has ended with e. The end of a forwarding says
// nothing new about the served user.
func (h *Hunt) eventAfter(e service.Event) service.Event {
	if h.event == 0 || h.current().Members {
		return e
	}
	return h.event
}

func (h *Hunt) response(r *transaction.Request, t *transaction.Target, m *sipmsg.Message) transaction.Verdict {
	if h.Plan.Name != "" {
		m.Set(sipmsg.From, h.from)
	}
	s, status := h.current(), m.Status()
	if _, reliable := m.Value(sipmsg.RSeq); status < 200 && s.Members && len(s.Targets) > 0 && !reliable {
		h.ring(m)
		return transaction.Drop
	}
	if status >= 200 {
		h.stop()
	}
	if status < 300 || r.Cancelled() || status == 422 { // with which the caller tries again
		return h.Proxy.Pass(nil, m)
	}
	if reason, _ := m.Value(sipmsg.ReasonHeader); status == 487 && reason == release.Operator {
		return h.Proxy.Pass(nil, m)
	}
	p, redirected := h.Call.Redirection(h.Network, h.Plan.Identity, m)
	if redirected = redirected && h.toPhones(t); redirected && p.deflects() {
		h.follow(p)
		return transaction.Drop
	}
	e := service.EventOf(status)
	aboutRequest := e == 0 && status < 500 || (status == 488 || status == 606) && !h.hasFallback() || service.CallerMayCure(h.Invite, status)
	switch {
	case status == 487 || h.until != 0 && time.Now().UnixMilli() >= h.until:
		e = service.NoAnswer
	case redirected: // to no target that may be called
		e = service.Unreachable
	case aboutRequest && s.Phones && len(s.Targets) == 0, h.Plan.Transfer:
		return h.Proxy.Pass(nil, m)
	case e == 0:
		e = service.Unreachable
	}
	if !h.failed(e) {
		h.refuseAfter(m)
	}
	return transaction.Drop
}

// refuseAfter is refuse for the response of the last target. The refusal counts as relayed, so
// that the list of failures names the hop and the cause of that response.
func (h *Hunt) refuseAfter(last *sipmsg.Message) {
	if !failure.Refused("INVITE", last.Status()) {
		h.refuse()
		return
	}
	resp := h.Request.Message.Response(h.Plan.refusal(h.event), "", last.ToTag())
	if h.Proxy.Pass(nil, resp) == transaction.Pass {
		h.Request.Pass(resp)
	}
}

// ring shows the caller one early dialog for all targets, and not the early media of any.
func (h *Hunt) ring(m *sipmsg.Message) {
	if time.Since(h.rang) < ringingInterval {
		return
	}
	if h.rang = time.Now(); h.ringing == nil {
		h.ringing = h.Request.Message.Response(180, "", m.ToTag())
		for _, header := range [...]sipmsg.Header{sipmsg.RecordRoute, sipmsg.Contact, sipmsg.PAssertedIdentity, sipmsg.Privacy} {
			h.ringing.Remove(header)
			for value := range m.Values(header) {
				h.ringing.Add(header, value)
			}
		}
	}
	if ringing := h.ringing.Clone(); h.Proxy.Pass(nil, ringing) == transaction.Pass {
		h.Request.Pass(ringing)
	}
}

func (h *Hunt) refuse() {
	if h.Request.Cancelled() {
		h.Proxy.Refuse(487)
	} else {
		h.Proxy.Refuse(h.Plan.refusal(h.event))
	}
}

func (p Plan) deflects() bool {
	return slices.ContainsFunc(p.Steps, Step.rings) && p.Steps[0].Reason == Deflection
}

// refusal tells the caller nothing about the targets.
func (p Plan) refusal(e service.Event) int {
	if e == service.Busy {
		return 486
	}
	return p.Status
}

func (h *Hunt) after(d time.Duration, fn func()) {
	stopped := false
	stop := h.Request.Layer().Env().After(max(0, d), func() {
		if !stopped && !h.Request.Finished() {
			fn()
		}
	})
	h.stop = func() {
		stopped = true
		stop()
	}
}
