package scscf

import (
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

// refreshWithoutHSS serves a REGISTER of an external subscriber without a challenge and without
// an SAR, if the REGISTER only prolongs or removes contacts of its own flow. It reports whether
// the REGISTER is served.
func (c *CSCF) refreshWithoutHSS(r *transaction.Request, impu string, list []wish) bool {
	st := c.core.State()
	s, registered := c.users.find([]string{impu}, time.Now())
	impi, set := s.profile.IMPI, s.identity.Set
	group, _ := st.Assignment(state.SCSCF, impi)
	if !registered || group != c.cfg.Group || !st.External(impi) || len(s.profile.Associated(set)) == 0 || !integrityProtected(r.Message, impi, "ip-assoc-yes") {
		return false
	}
	allowed := func(old []contact) bool { return c.onlyRefreshes(r.Message, old, set, list) }
	if !allowed(s.contacts) {
		return false
	}
	c.counters.Inc("register_without_hss")
	c.limitForSIM(list) // the scheme of the last authentication is not stored
	c.bind(r, s.profile, state.Credential{}, impu, set, list, false, nil, allowed)
	return true
}

// refreshProtected serves a REGISTER without a challenge if IPsec has authenticated it at the
// P-CSCF of a registered contact (TS 24.229 §5.4.1.2.2). It reports whether the REGISTER is served.
func (c *CSCF) refreshProtected(r *transaction.Request, impu string, list []wish, all bool) bool {
	m, st := r.Message, c.core.State()
	if v, _ := m.Value(sipmsg.Authorization); !strings.HasSuffix(v, `integrity-protected="yes"`) {
		return false
	}
	creds, _ := credentials(m)
	path := slices.Collect(m.Elements(sipmsg.Path))
	s, registered := c.users.find([]string{impu}, time.Now())
	impi, set := s.profile.IMPI, s.identity.Set
	if !registered || len(creds) != 1 || creds[0].Response != "" || len(path) != 1 || !integrityProtected(m, impi, "yes") || c.elsewhere(impi) {
		return false
	}
	binding := c.tokenIn(path[0])
	contacts := c.users.bound(impi, set, time.Now())
	if binding.Mode != token.Binding || !slices.ContainsFunc(contacts, func(a contact) bool { return c.tokenIn(a.Path[0]) == binding }) {
		return false
	}
	c.limitForSIM(list)
	if st.External(impi) && len(s.profile.Associated(set)) > 0 { // also while the HSS is down
		c.bind(r, s.profile, state.Credential{}, impu, set, list, all, nil, nil)
	} else {
		c.assign(r, impi, st.Credential(impi, ""), impu, list, all)
	}
	return true
}

// onlyRefreshes reports whether a REGISTER continues the registration of all its contacts. The
// binding must be at one of our P-CSCFs: another core's P-CSCF may pass on an
// integrity-protected that a phone wrote, and its Path may be the same for all phones.
func (c *CSCF) onlyRefreshes(m *sipmsg.Message, old []contact, set int, list []wish) bool {
	path := slices.Collect(m.Elements(sipmsg.Path))
	if len(path) != 1 {
		return false
	}
	binding, now := c.tokenIn(path[0]), time.Now()
	number, _ := m.CSeq()
	live := slices.DeleteFunc(slices.Clone(old), func(a contact) bool { return a.Set != set || !now.Before(a.Expires) })
	return binding.Mode == token.Binding && registration.OnlyRefreshes(live, list, func(a *contact) bool {
		// An equal CSeq is a retransmission across a failover, and changes nothing.
		return c.tokenIn(a.Path[0]) == binding && a.CallID == m.CallID() && a.CSeq <= number
	})
}

// integrityProtected reports whether the P-CSCF has marked credentials of a private identity as
// received over the registered flow (TS 24.229 §7.2A.2).
func integrityProtected(m *sipmsg.Message, impi, mark string) bool {
	for v := range m.Values(sipmsg.Authorization) {
		_, params, err := sipmsg.ParseAuth(v)
		if err != nil {
			continue
		}
		var named, marked bool
		for name, value := range params.All() {
			named = named || strings.EqualFold(name, "username") && hss.MultimediaAuthAnswer{IMPI: impi}.Accepts(value)
			marked = marked || name == "integrity-protected" && value == mark
		}
		if named && marked {
			return true
		}
	}
	return false
}
