package scscf

import (
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
)

// The types and functions of package registration that the S-CSCF uses throughout.
type (
	contact = registration.Contact
	wish    = registration.Wish
	refusal = registration.Refusal
)

func refuse(status int, reason, format string, args ...any) *refusal {
	return registration.Refuse(status, reason, format, args...)
}

func (c *CSCF) rules() registration.Rules {
	i := c.intervals()
	return registration.Rules{Default: i.Default, Min: i.Min, Max: i.Max, MaxContacts: c.cfg.MaxContacts, Ours: c.ours}
}

// ours reports whether a URI names an entry of the cluster, which is no phone:
// requests for it would come back to us. Names are not looked up.
func (c *CSCF) ours(u sipmsg.URI) bool {
	addr, ok := u.HostPort()
	if !ok {
		return false
	}
	at := addr.Addr().Unmap()
	for n := range c.core.State().Nodes() {
		if (at == n.Service || at == n.Service6) && (addr.Port() == n.P || addr.Port() == n.I || addr.Port() == n.S) {
			return true
		}
	}
	return false
}
