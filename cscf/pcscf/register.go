package pcscf

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/routing/nexthop"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
)

// maxIdentity is the longest identity that a user may have, in bytes.
const maxIdentity = 512

// register sends a phone's REGISTER on to an I-CSCF (TS 24.229 §5.2.2.1).
func (c *CSCF) register(r *transaction.Request) {
	m := r.Message.Clone()
	to, _ := m.To()
	aor, ok := c.home.Identity(c.core.State(), to.URI)
	if !ok {
		r.ReplyStateless(400, "Malformed To", nil)
		return
	}
	c.noteForeignDomain(m, aor)
	reg := registration{aor: strings.Clone(aor), flow: r.From.Flow, order: order{request: c.table.arrivals.Add(1)}}
	via, _ := m.TopVia()
	if via.BehindNAT(reg.flow.Remote.Addr()) {
		c.alg.NoteNAT(reg.flow.Remote)
	}
	reg.nat = c.alg.IsNAT(reg.flow.Remote)
	outbound := supports(m, "outbound") && firstHop(m)
	stays := false // the contact that names the binding is not being removed
	for v := range m.Elements(sipmsg.Contact) {
		if v == "*" {
			reg.removes = append(reg.removes, reg.wildcardID())
		}
		contact, err := sipmsg.ParseNameAddr(v)
		if err != nil {
			continue // "*", or for the S-CSCF to refuse
		}
		if removes(contact, m) {
			reg.removes = append(reg.removes, bindingID(aor, contact))
		}
		if reg.id == 0 || !stays && !removes(contact, m) {
			stays = !removes(contact, m)
			reg.id = bindingID(aor, contact)
			if outbound {
				reg.phone = phoneID(aor, contact)
			}
		}
		reg.contacts = append(reg.contacts, strings.Clone(contact.URI))
	}

	cleanRequestFromPhone(m)
	withoutIntegrity(m)
	if c.registersOutside(m, &reg) {
		private.MarkOutside(m, reg.flow.Remote.Addr())
	} else {
		c.markIntegrity(m, &reg)
	}
	if !c.agree(r, m, &reg, stays) {
		return
	}
	reg.sim = reg.flow.Protected() || bySIM(m)
	if stays {
		c.registering.add(reg.id)
	}
	m.Remove(sipmsg.Route) // a phone's way in; from here the REGISTER goes to the home network
	m.Push(sipmsg.Path, c.path(cmp.Or(reg.sender, reg.id), reg.phone, r.From.Flow))
	m.Add(sipmsg.Require, "path")
	if !c.cfg.WithoutIMSHeaders {
		m.Set(sipmsg.PVisitedNetworkID, sipmsg.Quote(c.cfg.Domain))
		m.Set(sipmsg.PChargingVector, c.chargingVector(cdr.NewICID(), r.From.Flow))
	}

	nexthop.Send(r, nexthop.Hop{
		Message:  m,
		Route:    func(m *sipmsg.Message) (transaction.Peer, error) { return c.core.Route(state.ICSCF, m) },
		Response: c.registered,
		Any:      &reg,
		Lost: func(err error) {
			c.log.Warn("route a registration", "user", reg.aor, "err", err)
			r.Reply(504, "", (*sipmsg.Message).RetryLater)
		},
	})
}

// registered handles the answer to a REGISTER (TS 24.229 §5.2.2.1).
func (c *CSCF) registered(r *transaction.Request, t *transaction.Target, m *sipmsg.Message) transaction.Verdict {
	defer c.registering.remove(t.Any.(*registration).id)
	cleanTowardsPhone(m)
	if reg := t.Any.(*registration); m.Status() == 401 && reg.offer != nil {
		c.offerIPsec(r, m, reg)
	} else if m.Status() == 401 {
		c.challengeWithoutIPsec(r, m, reg)
	}
	withoutKeys(m)
	digest.EndWithMD5(m, sipmsg.WWWAuthenticate, r.From.Flow)
	// Without one, phones wait for a minute or more (RFC 5626 §4.5).
	if _, later := m.Value(sipmsg.RetryAfter); !later && (m.Status() == 500 || m.Status() == 504) {
		m.RetryLater()
	}
	if m.Status() != 200 {
		return transaction.Pass
	}
	reg := *t.Any.(*registration)
	if reg.unprotected { // no set was agreed, so nothing could reach the handset
		r.Reply(494, "", nil)
		return transaction.Hold
	}
	reg.keepsAlive = c.answerKeep(m, &reg)
	now := time.Now()
	for v := range m.Elements(sipmsg.Contact) {
		contact, err := sipmsg.ParseNameAddr(v)
		if err != nil {
			continue
		}
		if left := granted(contact, m); left > 0 {
			reg.granted = append(reg.granted, grant{contact.URI, now.Add(left)})
		}
	}
	reg.serviceRoute = clones(slices.Collect(m.Elements(sipmsg.ServiceRoute)))
	if len(reg.serviceRoute) > 0 {
		m.Set(sipmsg.ServiceRoute, strings.Join(c.routeVia(reg.flow, reg.serviceRoute), ", "))
	}
	for v := range m.Elements(sipmsg.PAssociatedURI) {
		if a, err := sipmsg.ParseNameAddr(v); err == nil {
			if aor, ok := canonical(a.URI); ok {
				reg.identities = append(reg.identities, identity{URI: strings.Clone(a.URI), AOR: strings.Clone(aor)})
			}
		}
	}
	if len(reg.identities) == 0 { // a home network that names none: the identity itself
		reg.identities = []identity{{URI: reg.aor, AOR: reg.aor}}
	}
	if len(reg.contacts) == 0 {
		reg.id = 0
	}
	post := r.Layer().Env().Post
	c.table.register(reg, now, func(err error) {
		post(func() {
			if err == nil {
				r.Pass(m)
				return
			}
			c.log.Error("store a registration", "user", reg.aor, "err", err)
			r.Reply(500, "Registration Could Not Be Stored", (*sipmsg.Message).RetryLater)
		})
	})
	c.registeredForBearers(&reg)
	return transaction.Hold
}

// supports reports whether a message names an option in Supported.
func supports(m *sipmsg.Message, option string) bool {
	for v := range m.Elements(sipmsg.Supported) {
		if strings.EqualFold(v, option) {
			return true
		}
	}
	return false
}

// firstHop reports whether a request comes from its phone itself and not by way
// of another proxy.
func firstHop(m *sipmsg.Message) bool {
	n := 0
	for range m.Elements(sipmsg.ViaHeader) {
		n++
	}
	return n == 1
}

// removes reports whether a contact of a REGISTER is to be removed.
func removes(contact sipmsg.NameAddr, m *sipmsg.Message) bool {
	text, ok := contact.Params.Value("expires")
	if !ok {
		text, _ = m.Value(sipmsg.Expires)
	}
	n, err := strconv.ParseUint(text, 10, 32)
	return err == nil && n == 0
}

// granted is how long a contact of a 200 is registered.
func granted(contact sipmsg.NameAddr, m *sipmsg.Message) time.Duration {
	text, ok := contact.Params.Value("expires")
	if !ok {
		text, _ = m.Value(sipmsg.Expires)
	}
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0
	}
	return time.Duration(n) * time.Second
}

// canonical gives the identity that a URI names; false if it can name none.
func canonical(uri string) (string, bool) {
	u, err := sipmsg.ParseURI(uri)
	if err != nil || u.User == "" || u.Scheme != "sip" && u.Scheme != "sips" && u.Scheme != "tel" {
		return "", false
	}
	aor := u.AOR()
	return aor, len(aor) <= maxIdentity
}
