package view

import (
	"net/netip"
	"strings"
)

// ShortIdentity is a URI as lists show it: without scheme and parameters, and without
// the host if that is the home domain or an IP address.
func ShortIdentity(uri, domain string) string {
	for _, scheme := range []string{"sip:", "sips:", "tel:"} {
		uri = strings.TrimPrefix(uri, scheme)
	}
	user, host, _ := strings.Cut(uri, "@")
	user, _, _ = strings.Cut(user, ";")
	host, _, _ = strings.Cut(host, ";")
	_, notAddr := netip.ParseAddr(strings.Trim(host, "[]"))
	_, notAddrPort := netip.ParseAddrPort(host)
	if host == "" || user != "" && (strings.EqualFold(host, domain) || notAddr == nil || notAddrPort == nil) {
		return user
	}
	return user + "@" + host
}
