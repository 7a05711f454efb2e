// Package home maps the URIs that phones write to the identities of the home
// network. A phone that was given only a server writes that server wherever a
// domain stands, and handsets write a local number in several forms.
//
// The package is pure and authenticates nobody. Fronts and roles both use it, so
// they read a request alike.
//
// Invariant: a URI that is a subscriber's public identity as written means that
// identity. Failure mode: a URI that names no user has no identity.
package home

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// maxIdentity is the length in bytes of the longest identity.
const maxIdentity = 512

var unescapeNumber = strings.NewReplacer("%2B", "+", "%2b", "+", "%23", "#")

// Network is the home network as a node is configured.
type Network struct {
	Domain  string   // lower case
	Aliases []string // other names and addresses that mean Domain, as sipmsg.URI.AOR writes hosts
}

// Contains reports whether the host of a URI is the home domain, an alias, or a
// service address of the cluster. So is an MSISDN, which a Samsung whose identity is a tel
// URI writes for the domain.
func (n Network) Contains(st *state.State, host string) bool {
	if host == "" || n.Domain == "" {
		return false
	}
	if host == n.Domain || isMSISDN(host) {
		return true
	}
	host = strings.TrimPrefix(sipmsg.URI{Scheme: "sip", Host: host}.AOR(), "sip:")
	if host == n.Domain || slices.Contains(n.Aliases, host) {
		return true
	}
	addr, err := netip.ParseAddr(strings.Trim(host, "[]"))
	if err != nil {
		return false
	}
	addr = st.LocalAddr(addr)
	for node := range st.Nodes() {
		if addr == node.Service.Unmap() || addr == node.Service6 {
			return true
		}
	}
	return false
}

// Spellings returns canonical identities, and those of the home domain also with each
// alias and service address in its place.
func (n Network) Spellings(st *state.State, identities []string) []string {
	hosts := slices.Clone(n.Aliases)
	for node := range st.Nodes() {
		public := st.PublicAddresses()
		for _, addr := range []netip.Addr{node.Service, node.Service6, public[node.Service], public[node.Service6]} {
			if addr.Is4() {
				hosts = append(hosts, addr.String())
			} else if addr.Is6() {
				hosts = append(hosts, "["+addr.String()+"]")
			}
		}
	}
	all := slices.Clone(identities)
	for _, aor := range identities {
		if user, ok := strings.CutSuffix(aor, "@"+n.Domain); ok {
			for _, host := range hosts {
				all = append(all, user+"@"+host)
			}
		}
	}
	return all
}

// Identity returns the public identity that a URI means, in canonical form. For a
// URI that means no subscriber, that is the URI with the home domain in place of an
// alias. The result is false if the URI names no user.
func (n Network) Identity(st *state.State, uri string) (string, bool) {
	u, err := sipmsg.ParseURI(uri)
	if err != nil || u.User == "" || u.Scheme != "sip" && u.Scheme != "sips" && u.Scheme != "tel" {
		return "", false
	}
	aor := u.AOR()
	if !subscribed(st, aor) {
		aor = n.lookup(st, n.withDomain(st, u))
	}
	return aor, len(aor) <= maxIdentity
}

// Target returns the Request-URI with which an initial request goes into the core:
// with the home domain in place of an alias, and a subscriber's identity in place of
// a local number, or of a global one whose + is escaped or missing in the identity.
// A sips URI stays one.
func (n Network) Target(st *state.State, uri string) string {
	written, err := sipmsg.ParseURI(uri)
	if err != nil {
		return uri
	}
	u := n.withDomain(st, written)
	if identity := cmp.Or(n.MSISDN(st, u), n.AbsentNumber(st, u)); identity != "" {
		return identity
	}
	if _, local := n.LocalNumber(st, u); local || strings.HasPrefix(u.User, "%2") {
		switch aor := n.lookup(st, u); {
		case aor == u.AOR():
		case u.Scheme != "sips":
			return aor
		case strings.HasPrefix(aor, "sip:"):
			return "sips:" + aor[len("sip:"):]
		}
	}
	if u == written {
		return uri
	}
	return u.String()
}

// LocalNumber returns the digits of a URI that is a local number of the home
// network (RFC 3966 §5.1.5, RFC 3261 §19.1.6). A missing or geo-local phone-context counts as
// the home network's.
func (n Network) LocalNumber(st *state.State, u sipmsg.URI) (string, bool) {
	tel, ok := n.number(st, u)
	if !ok || strings.HasPrefix(tel.User, "+") {
		return "", false
	}
	if context, ok := tel.Params.Value("phone-context"); ok && !n.Contains(st, context) && !n.geoLocal(context) {
		return "", false
	}
	tel.Params = ""
	return strings.TrimPrefix(tel.AOR(), "tel:"), true
}

// number returns a tel URI as it is, and the user part of a SIP URI of the home
// network as a tel URI.
func (n Network) number(st *state.State, u sipmsg.URI) (sipmsg.URI, bool) {
	if u.Scheme == "tel" {
		return u, true
	}
	user := u.User
	if strings.Contains(user, "%") {
		user = unescapeNumber.Replace(user)
	}
	digits, _, _ := strings.Cut(user, ";")
	// A name such as "abe" would be a number in hex digits.
	if strings.Trim(digits, "0123456789+*#-.()") != "" || !n.Contains(st, u.Host) {
		return sipmsg.URI{}, false
	}
	tel, err := sipmsg.ParseURI("tel:" + user)
	return tel, err == nil
}

func (n Network) withDomain(st *state.State, u sipmsg.URI) sipmsg.URI {
	if !strings.EqualFold(u.Host, n.Domain) && n.Contains(st, u.Host) {
		u.Host, u.Port = n.Domain, 0
	}
	return u
}

// lookup returns the first form of u that is a subscriber's identity, or else a distinct
// PSI, or else a wildcarded PSI, or else its MSISDN, or else the canonical form of u.
func (n Network) lookup(st *state.State, u sipmsg.URI) string {
	forms := []string{u.AOR()}
	if digits, local := n.LocalNumber(st, u); local {
		forms = append(forms, "tel:"+digits+";phone-context="+n.Domain, sipmsg.URI{Scheme: "sip", User: digits, Host: n.Domain}.AOR(), "tel:"+digits)
	} else if tel, ok := n.number(st, u); ok {
		forms = append(forms, tel.AOR())
	}
	for _, aor := range forms {
		if subscribed(st, aor) {
			return aor
		}
	}
	for _, aor := range forms {
		if st.PSI(aor) != nil {
			return aor
		}
	}
	for _, aor := range forms {
		if _, wildcard := st.MatchPSI(aor); wildcard != nil {
			return aor
		}
	}
	return cmp.Or(n.MSISDN(st, u), forms[0])
}

func subscribed(st *state.State, aor string) bool {
	_, ok := st.SubscriptionByIdentity(aor)
	return ok
}
