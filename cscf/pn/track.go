package pn

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/cscf/pn/calls"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
)

// opensCall reports whether a job is an initial INVITE without a final response.
func (j *job) opensCall() bool {
	return j.r != nil && !j.r.Finished() && j.r.Message.Method() == "INVITE" && j.r.Message.ToTag() == ""
}

// trunkIn returns the trunk of this PN that a job's INVITE has come from, or "".
func (j *job) trunkIn() string {
	if !transport.IsMedia(j.r.From.Flow) {
		return ""
	}
	return calls.TrunkOf(j.r.Message)
}

// track sees the targets of a request before they are sent.
func (p *PN) track(j *job, targets []transaction.Target) {
	if !j.opensCall() {
		return
	}
	p.trackCaller(j)
	i := slices.IndexFunc(targets, func(t transaction.Target) bool { return transport.IsPhone(t.To) })
	if i < 0 || j.pending.Halves[calls.CalleeSide] != nil {
		return
	}
	m := targets[i].Message
	user := p.Directory.Identity(cmp.Or(m.URIIn(sipmsg.PCalledPartyID), m.URIIn(sipmsg.To)))
	asserted := m.URIIn(sipmsg.PAssertedIdentity)
	h := &calls.Half{Side: calls.CalleeSide, User: user, From: cdr.Clip(cmp.Or(asserted, m.URIIn(sipmsg.From))), To: user}
	h.Callback = emergency.IsCallback(j.r.Message)
	for _, t := range targets {
		if transport.IsPhone(t.To) {
			h.Phones = append(h.Phones, t.To.Flow.Remote.Addr())
		}
	}
	if !m.WithholdsIdentity() && !directory.Anonymous(m.URIIn(sipmsg.From)) {
		h.Remote = cdr.Clip(asserted)
	}
	p.addHalf(j, h)
}

// trackCaller returns the caller's half of a job that opens a call; nil if that is not here, or
// nobody has authenticated the caller yet.
func (p *PN) trackCaller(j *job) *calls.Half {
	if m := j.r.Message; j.pending.Halves[calls.CallerSide] == nil && j.r.From.Group == 0 && (j.caller != "" || j.fromOwnAgent()) {
		h := &calls.Half{Side: calls.CallerSide, User: j.caller, From: j.caller, To: cdr.Clip(cmp.Or(p.Directory.Identity(m.RequestURI()), m.RequestURI()))}
		if transport.IsPhone(j.r.From) {
			h.Phones = append(h.Phones, j.r.From.Flow.Remote.Addr())
		}
		if j.fromOwnAgent() {
			h.User, h.From = "", cdr.Clip(cmp.Or(m.URIIn(sipmsg.PAssertedIdentity), m.URIIn(sipmsg.From)))
		}
		if trunk := j.trunkIn(); trunk != "" {
			h.Trunks, h.Emergency = []string{strings.TrimSuffix(trunk, private.Outgoing)}, emergency.Marked(m)
		}
		p.addHalf(j, h)
	}
	h := j.pending.Halves[calls.CallerSide]
	if h != nil {
		h.Emergency = h.Emergency || j.emergency
	}
	return h
}

func (p *PN) addHalf(j *job, h *calls.Half) {
	h.Started, h.Leg = j.start, j.leg.Below(j.recordID)
	if j.r.From.Group != 0 || j.recordID == "" {
		h.Leg = private.LegOf(j.r.Message)
	}
	j.pending.Request, j.pending.Any = j.r, j
	p.Calls.Add(&j.pending, h)
}

// calleeResponded sees a response of a target.
func (p *PN) calleeResponded(j *job, t *transaction.Target, resp *sipmsg.Message) {
	if h := j.pending.Halves[calls.CalleeSide]; h != nil && t != nil && transport.IsPhone(t.To) && j.opensCall() {
		p.assertCallee(j, t, resp)
		p.Calls.Advance(h, resp)
	}
}
