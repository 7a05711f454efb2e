package ibcf

import (
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
)

// followRedirection takes a trunk's refusal. If that names another number at the same server, which
// the trunk may name and the caller may dial over it, it adds the next attempt and reports true.
func (h *hunt) followRedirection(m *sipmsg.Message) bool {
	st, c := h.env.State(), h.c
	a, contact := c.Attempts[c.Attempt], firstAddress(m, sipmsg.Contact).URI
	t, ok := st.Trunk(a.Trunk)
	if !ok || m.Status() > 302 || c.Emergency || len(c.Attempts) >= maxAttempts || !atServer(st, t, contact) {
		return false
	}
	var d dialplan.Decision
	domain, number, caller := h.cfg.Home.Domain, dialplan.FromTrunk(st, t, userOf(contact)), servedUser(h.r.Message)
	if dialplan.Exists(st, caller) {
		d = dialplan.Outgoing(st, domain, caller, sipURI(number, domain), c.CallID)
	} else if source, ok := st.Trunk(c.caller().Party.Trunk); ok && caller == "" {
		d, caller = dialplan.Incoming(st, domain, source, number, "", c.CallID), "trunk "+source.Name
	}
	i := slices.IndexFunc(d.Steps, func(s dialplan.Step) bool { return s.Trunk == t.Name })
	if i < 0 || d.Emergency || slices.Contains(h.cfg.EmergencyNumbers, d.Number) || dialplan.Referred(st, domain, t, userOf(contact), c.CallID).Status == 403 {
		return false
	}
	a.Number = d.Steps[i].Number
	if slices.ContainsFunc(c.Attempts[:c.Attempt+1], func(tried attempt) bool { return tried.Trunk == a.Trunk && tried.Number == a.Number }) {
		return false
	}
	if d.International {
		h.international.add(caller, time.Now())
	}
	c.Attempts = slices.Insert(c.Attempts, c.Attempt+1, a)
	return true
}

// atServer reports whether a URI names a user of a trunk's own server.
func atServer(st *state.State, t *state.Trunk, uri string) bool {
	u, err := sipmsg.ParseURI(uri)
	addr, literal := u.HostPort()
	return err == nil && u.User != "" && (u.Scheme == "tel" || strings.EqualFold(u.Host, domainOf(t)) || literal && st.FromTrunk(t, addr.Addr()))
}
