package reach

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// CallOf reads an initial INVITE.
func CallOf(st *state.State, domain string, m *sipmsg.Message, now time.Time) Call {
	c := Call{State: st, Domain: domain, Now: now, Anonymous: service.Anonymous(m), Member: service.RejectsMailbox(m), OnePhone: service.ReplacesDialog(m)}
	c.Callback = emergency.IsCallback(m)
	for element := range m.Elements(sipmsg.PAssertedIdentity) {
		c.Caller = cmp.Or(c.Caller, identityIn(element))
	}
	leg := private.LegOf(m)
	if leg.Transferor != "" {
		c.Transferor = dialplan.Identity(st, domain, leg.Transferor)
	}
	if leg.Withheld != "" {
		c.Caller = dialplan.Identity(st, domain, leg.Withheld)
	}
	for a := range service.Diversions(m) {
		if !isOwn(st, domain, a) {
			continue
		}
		for range min(service.CountDiversions(a), MaxDiversions-len(c.Diverters)) {
			c.Diverters = append(c.Diverters, identityIn(a.String()))
		}
		reason, _ := a.Params.Value("reason")
		switch e, _ := st.Extension(dialplan.UserOf(a.URI)); {
		case Reason(reason) != Unconditional:
		case e.Group != nil && len(c.Groups) < MaxGroupDepth:
			c.Groups = append(c.Groups, identityIn(a.String()))
		case e.Group == nil && a.Display != "": // a user's entry has no name
			c.Route = cmp.Or(c.Route, identityIn(a.String()))
		}
	}
	return c
}

// isOwn reports whether an entry of Diversion is of the home network, and not of a provider.
func isOwn(st *state.State, domain string, entry sipmsg.NameAddr) bool {
	u, _ := sipmsg.ParseURI(entry.URI)
	return strings.EqualFold(u.Host, domain) || dialplan.HasUser(st, u.AOR())
}

// RungBy returns the ring group or number that rings a member with an INVITE, or else the identity that has
// diverted it last, with the reason for that leg. The identity is "" for a call that was dialled.
func RungBy(st *state.State, domain string, m *sipmsg.Message, l private.Leg) (identity, reason string) {
	member := service.RejectsMailbox(m)
	if !member && l.Reason != private.Diversion || service.ReplacesDialog(m) {
		return "", ""
	}
	c := CallOf(st, domain, m, time.Time{})
	switch group := cmp.Or(cmp.Or(c.Groups...), c.Route); {
	case member && group != "":
		return group, private.Member
	case l.Reason == private.Diversion:
		return cmp.Or(c.Diverters...), private.Diversion
	}
	return "", ""
}

func identityIn(nameAddr string) string {
	a, _ := sipmsg.ParseNameAddr(nameAddr)
	u, err := sipmsg.ParseURI(a.URI)
	if err != nil {
		return ""
	}
	return u.AOR()
}

// addDiversion puts the served identity on top of those that have diverted a call.
func addDiversion(m *sipmsg.Message, p Plan, reason Reason) {
	by := sipmsg.NameAddr{Display: p.Name, URI: p.Identity, Params: sipmsg.Params(";reason=" + string(reason) + ";counter=1")}
	service.AddDiversion(m, by.String())
	private.MarkDiverted(m)
}

// WithoutReliability keeps the targets from each opening an early dialog that the caller must keep.
func WithoutReliability(m *sipmsg.Message) {
	options := slices.DeleteFunc(slices.Collect(m.Elements(sipmsg.Supported)), func(option string) bool { return option == "100rel" })
	if m.Remove(sipmsg.Supported); len(options) > 0 {
		m.Add(sipmsg.Supported, strings.Join(options, ", "))
	}
}

// Redirects reports whether a response may have a Redirection.
func Redirects(resp *sipmsg.Message) bool {
	return resp.Status()/100 == 3
}

// Redirection returns the plan for a 3xx of the phones of an identity (TS 24.604 §4.5.2.6.3); false
// if that is left to the caller, as one is that names only addresses in other domains which the
// identity may name. The plan has no Deflection if no Contact may be followed.
func (c Call) Redirection(network home.Network, identity string, resp *sipmsg.Message) (Plan, bool) {
	if !Redirects(resp) {
		return Plan{}, false
	}
	var routed, unknown state.Target
	toCaller := resp.Status() <= 302
	for contact := range resp.Elements(sipmsg.Contact) {
		a, _ := sipmsg.ParseNameAddr(contact)
		u, _ := sipmsg.ParseURI(a.URI)
		to, verdict := state.Target(dialplan.Dialled(u)), c.Judge(identity, a.URI, "")
		_, literal := u.HostPort()
		_, mailbox := to.Mailbox()
		foreign := u.Scheme != "tel" && !literal && !network.Contains(c.State, u.Host)
		isName := strings.Trim(string(to), "+*#0123456789") != "" // no other dial plan takes it for a number
		toCaller = toCaller && foreign && verdict != Forbidden && (verdict != NoRoute || isName)
		switch {
		case foreign, verdict == Forbidden, mailbox, to.Validate() != nil, c.sameUser(c.Resolve(identity, to).URI, identity):
		case verdict == NoRoute:
			unknown = cmp.Or(unknown, to)
		default:
			routed = cmp.Or(routed, to)
		}
	}
	return c.deflection(identity, cmp.Or(routed, unknown)), !toCaller
}

// Deflects reports whether a response of one phone of an identity sends the call elsewhere, so that
// the others stop ringing.
func (c Call) Deflects(network home.Network, identity string, resp *sipmsg.Message) bool {
	p, redirected := c.Redirection(network, identity, resp)
	return redirected && p.deflects()
}

// Transfer returns the plan for an outside party whom an identity transfers to a Request-URI; false
// if that is an internal target.
func (c Call) Transfer(identity, uri string) (Plan, bool) {
	t := c.resolveURI(identity, uri)
	return Plan{Identity: identity, Status: 403, Transfer: true, Steps: []Step{{Targets: []Target{t}, Reason: Deflection}}}, t.Decision.Local == ""
}
