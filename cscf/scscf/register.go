package scscf

import (
	"errors"
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// errElsewhere means that the cluster assigned the user to another group.
var errElsewhere = errors.New("not the user's S-CSCF")

// register handles a REGISTER (TS 24.229 §5.4.1): first who it is, from the
// HSS, then the proof, then the contacts.
func (c *CSCF) register(r *transaction.Request) {
	m := r.Message
	to, err := m.To()
	impu, ok := c.network().Identity(c.core.State(), to.URI)
	if err != nil || !ok {
		r.Reply(400, "Malformed To", nil)
		return
	}
	if list := registration.Unsupported(m); list != "" {
		c.reject(r, c.subscriberOf(impu), refuse(420, "", "the REGISTER requires %.100q, which is not supported", list).With(sipmsg.Unsupported, list))
		return
	}
	list, all, no := c.rules().Wishes(m)
	if no != nil {
		c.reject(r, c.subscriberOf(impu), no)
		return
	}
	if c.refreshProtected(r, impu, list, all) {
		return
	}
	st := c.core.State() // not newer than the one that authenticates
	c.authenticate(r, impu, list, func(a hss.MultimediaAuthAnswer, sim bool) {
		impi, proved := a.IMPI, st.Credential(a.IMPI, "")
		if no := c.checkNetworks(m, impi, list); no != nil {
			c.users.note(impi)
			c.reject(r, impi, no)
			return
		}
		if sim {
			c.limitForSIM(list)
		}
		for i := range list {
			list[i].SIM, list[i].Password = sim, len(a.HA1)+len(a.ShortHA1) > 0
		}
		if c.elsewhere(impi) {
			r.Layer().Env().After(stateLag, func() { c.assign(r, impi, proved, impu, list, all) })
			return
		}
		c.assign(r, impi, proved, impu, list, all)
	})
}

// stateLag is how long our copy of the cluster state may take to catch up with the
// I-CSCF's, which has seen a de-registration or a drain first.
const stateLag = 250 * time.Millisecond

// elsewhere reports whether a subscriber has to register at another S-CSCF.
func (c *CSCF) elsewhere(impi string) bool {
	g, ok := c.core.State().Settled(state.SCSCF, impi)
	return ok && g != c.cfg.Group
}

// assign fetches the profile of an authenticated user (TS 24.229 §5.4.1.2.2F)
// and registers.
func (c *CSCF) assign(r *transaction.Request, impi string, proved state.Credential, impu string, list []wish, all bool) {
	reject := func(no *refusal) {
		c.users.note(impi) // what proved who it is shall not prove it again
		c.reject(r, impi, no)
	}
	if c.elsewhere(impi) {
		reject(assignedElsewhere()) // the I-CSCF and we have different news: the next try finds the right one
		return
	}
	q := hss.ServerAssignment{IMPI: impi, IMPU: impu, Server: c.cfg.Group, Type: hss.Registration, CallID: r.Message.CallID()}
	switch {
	case !slices.ContainsFunc(list, func(w wish) bool { return w.Lifetime > 0 }):
		q.Type = hss.NoAssignment // another phone may stay registered
	case c.users.registered(impu):
		q.Type = hss.ReRegistration
	}
	hss.Await(r.Layer().Env().Post,
		func(reply func(hss.ServerAssignmentAnswer, error)) { c.cfg.HSS.ServerAssignment(q, reply) },
		func(a hss.ServerAssignmentAnswer, err error) {
			id, ok := a.Profile.Identity(impu)
			switch {
			case c.reportHSSRefusal(impi, err):
				reject(refuse(403, "", "%v", err))
			case errors.Is(err, hss.ErrUserUnknown), errors.Is(err, hss.ErrIdentitiesDontMatch), err == nil && !ok:
				reject(refuse(403, "", "%.100q is no longer an identity of the subscriber", impu))
			case err == nil && len(a.Profile.Associated(id.Set)) == 0:
				reject(refuse(403, "", "%.100q is barred, and so is every identity that is registered with it", impu))
			case err != nil:
				c.log.Warn("fetch a profile", "user", impi, "err", err)
				reject(hssFailed(err))
			default:
				c.inherit(r, a.Profile, func(inherited []contact) { c.bind(r, a.Profile, proved, impu, id.Set, list, all, inherited, nil) })
			}
		})
}

// bind changes the contacts and answers when that is safe. allowed, if not nil, must hold
// of the contacts at the moment of the change.
func (c *CSCF) bind(r *transaction.Request, p hss.Profile, proved state.Credential, impu string, set int, list []wish, all bool, inherited []contact, allowed func([]contact) bool) {
	m := r.Message
	c.limitForNAT(m, list)
	number, _ := m.CSeq()
	from := contact{Set: set, CallID: m.CallID(), CSeq: number}
	for v := range m.Elements(sipmsg.Path) {
		from.Path = append(from.Path, v)
	}
	adds := slices.ContainsFunc(list, func(w wish) bool { return w.Lifetime > 0 })
	switch {
	case len(from.CallID) > registration.MaxCallID || len(from.Path) > registration.MaxPath:
		c.users.note(p.IMPI)
		c.reject(r, p.IMPI, refuse(400, "Call-ID or Path Too Long", "the Call-ID has more than %d bytes, or the Path more than %d entries", registration.MaxCallID, registration.MaxPath))
		return
	case adds && len(from.Path) == 0: // nobody could be reached
		c.users.note(p.IMPI)
		c.reject(r, p.IMPI, refuse(421, "", "the REGISTER has no Path").With(sipmsg.Require, "path"))
		return
	}
	flow := slices.ContainsFunc(list, func(w wish) bool { return w.Outbound && w.Lifetime > 0 })
	edge, keeps := firstHop(from.Path)
	if flow && !keeps {
		c.users.note(p.IMPI)
		c.reject(r, p.IMPI, refuse(439, "First Hop Lacks Outbound Support", "the phone registers a flow through a proxy that does not support outbound (RFC 5626 §6)"))
		return
	}
	post := r.Layer().Env().Post
	now := time.Now()
	var did effect
	no := c.users.update(p, proved, from.Path, now, inherited,
		func(old []contact) ([]contact, *refusal) {
			if allowed != nil && !allowed(old) {
				return nil, refuse(504, "", "the HSS is unavailable, and the registration has just changed")
			}
			if !all && len(list) == 0 { // a question
				return old, nil
			}
			next, no := c.rules().Merge(old, list, all, from, now)
			did = effect{
				changed: !registration.OnlyEmergency(list), left: len(next) == 0, pcscf: c.newPCSCF(old, from.Path),
				was: slices.ContainsFunc(registration.Normal(old), func(a contact) bool { return a.Set == set }),
			}
			if no == nil && adds && len(old) == 0 {
				c.assignPCSCF(from.Path[0], impu)
			}
			return next, no
		},
		func(err error) {
			c.followPCSCF(p.IMPI, did.pcscf, post, func() { c.answer(r, p, set, flow, edge, did, err) })
		})
	if no != nil {
		c.reject(r, p.IMPI, no)
	}
}

// effect is what a REGISTER did.
type effect struct {
	changed bool // it was no query, and no emergency registration
	was     bool // its implicit registration set was registered before
	left    bool // the user has no contact any more

	pcscf token.Token // see newPCSCF
}

// flowTimer is how many seconds a phone may let pass between two pings of its
// connection (RFC 5626 §4.4.1). Over UDP it is for the phone to know its NAT.
const flowTimer = "120"

// firstHop reads the Path entry of the proxy that a phone talks to: the
// transport between them, and whether that proxy keeps their flow (RFC 5626
// §5.1).
func firstHop(path []string) (transport string, keeps bool) {
	if len(path) == 0 {
		return "", false
	}
	a, err := sipmsg.ParseNameAddr(path[len(path)-1])
	if err != nil {
		return "", false
	}
	u, err := sipmsg.ParseURI(a.URI)
	if err != nil {
		return "", false
	}
	transport, _ = u.Params.Value("transport")
	return transport, u.Params.Has("ob")
}

// answer is the 200 to a REGISTER whose outcome is durable, or why it is not.
// It tells what is registered now: another REGISTER may have been answered
// meanwhile, and the P-CSCF ends the bindings that a 200 omits. flow: it
// registered a flow, whose proxy is reached over the transport edge.
func (c *CSCF) answer(r *transaction.Request, p hss.Profile, set int, flow bool, edge string, did effect, err error) {
	switch {
	case errors.Is(err, errElsewhere):
		c.users.drop(p.IMPI)
		c.reject(r, p.IMPI, assignedElsewhere())
		return
	case err != nil:
		c.log.Error("store a registration", "user", p.IMPI, "err", err)
		c.reject(r, p.IMPI, refuse(500, "Registration Could Not Be Stored", "the registration could not be stored: %v", err))
		return
	}
	c.registered.Add(1)
	now := time.Now()
	c.refusals.Accepted(p.IMPI, now)
	m := r.Message
	r.Reply(200, "", func(resp *sipmsg.Message) {
		for v := range m.Values(sipmsg.Path) {
			resp.Add(sipmsg.Path, v)
		}
		contacts := c.users.bound(p.IMPI, set, now)
		for i := range contacts {
			resp.Add(sipmsg.Contact, contacts[i].Header(now))
		}
		if len(contacts) > 0 {
			resp.Add(sipmsg.ServiceRoute, c.serviceRoute(p))
			if ids := p.Associated(set); len(ids) > 0 {
				resp.Add(sipmsg.PAssociatedURI, "<"+strings.Join(ids, ">, <")+">")
			}
		}
		if flow {
			resp.Add(sipmsg.Require, "outbound")
			if transport, _ := sipmsg.ParseTransport(edge); transport.Reliable() {
				resp.AddNamed("Flow-Timer", c.flowTimerFor(m))
			}
		}
		if v, ok := m.Value(sipmsg.PChargingVector); ok {
			resp.Add(sipmsg.PChargingVector, v+";term-ioi="+c.cfg.Domain)
		}
		if did.changed {
			c.registerAtServers(registrationChange{profile: p, set: set, was: did.was, contacts: contacts, request: m, response: resp})
		}
	})
	c.notifyRegistered(m, p, did)
	c.sms.Registered(p.IMPI)
	if did.left && !c.users.holds(p.IMPI) {
		q := hss.ServerAssignment{IMPI: p.IMPI, IMPU: p.Associated(set)[0], Server: c.cfg.Group, Type: hss.UserDeregistration, CallID: m.CallID()}
		c.cfg.HSS.ServerAssignment(q, func(hss.ServerAssignmentAnswer, error) {})
	}
}
