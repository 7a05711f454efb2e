package home

import (
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// Claim is what a request says about its sender. Nothing in it is verified.
type Claim struct {
	// Identities are the public identities that the sender wants asserted, by
	// preference (RFC 3325 §9.2): P-Preferred-Identity, then From. For an anonymous
	// From, the digest user name of Proxy-Authorization takes the place of From.
	Identities []string
	// From is the identity in From; "" if From is anonymous or names no user.
	From string
	// Anonymous reports that From hides the sender (RFC 3323 §4.1.1.3).
	Anonymous bool
	// Foreign reports that From is not anonymous and cannot be a subscriber's.
	Foreign bool
	// DigestUser is the identity of the subscriber whom the credentials of an INVITE name,
	// if From is somebody else's; see CorrectFrom.
	DigestUser string
}

// User returns the identity whose password the sender has to know, "" if the
// request names none.
func (c Claim) User() string {
	if c.From == "" && len(c.Identities) > 0 {
		return c.Identities[0]
	}
	return c.From
}

// Claim reads the claim of a request.
func (n Network) Claim(st *state.State, m *sipmsg.Message) Claim {
	var c Claim
	add := func(uri string) string {
		aor, ok := n.Identity(st, uri)
		if !ok {
			return ""
		}
		c.Identities = append(c.Identities, aor)
		return aor
	}
	for v := range m.Elements(sipmsg.PPreferredIdentity) {
		if a, err := sipmsg.ParseNameAddr(v); err == nil {
			add(a.URI)
		}
		if len(c.Identities) == 2 { // one sip and one tel at most
			break
		}
	}
	from, _ := m.From()
	u, _ := sipmsg.ParseURI(from.URI) // a malformed one has no host, and is foreign
	hidden := strings.EqualFold(u.Host, "anonymous.invalid")
	local := hidden || u.Scheme == "tel" || n.Contains(st, u.Host)
	if c.Anonymous = local && strings.EqualFold(u.User, "anonymous") || hidden && (u.User == "" || u.User == "thisis"); !c.Anonymous {
		if hidden { // the callee's display shows the user part, so that must be the sender's
			u.Host = n.Domain
			from.URI = u.String()
		}
		c.From = add(from.URI)
		c.Foreign = c.From == "" || !local && !subscribed(st, c.From)
		if uri := n.digestUser(st, m); uri != "" && m.Method() == "INVITE" {
			aor, _ := n.Identity(st, uri)
			owner, _ := st.SubscriptionByIdentity(c.From)
			if sub, ok := st.SubscriptionByIdentity(aor); ok && sub.IMPI != owner.IMPI {
				c.DigestUser = aor
			}
		}
		return c
	}
	if uri := n.digestUser(st, m); uri != "" {
		add(uri)
	}
	return c
}

// digestUser returns a URI for the user name of the first Proxy-Authorization, or "".
func (n Network) digestUser(st *state.State, m *sipmsg.Message) string {
	v, ok := m.Value(sipmsg.ProxyAuthorization)
	if !ok {
		return ""
	}
	_, params, err := sipmsg.ParseAuth(v)
	name, _ := params.Value("username")
	if err != nil || name == "" {
		return ""
	}
	if !strings.Contains(name, "@") {
		name += "@" + n.Domain
	}
	if sub, ok := st.Subscription(name); ok {
		return sub.Identities[0].URI
	}
	return "sip:" + name
}
