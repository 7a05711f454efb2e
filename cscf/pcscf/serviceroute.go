package pcscf

import (
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
)

// routeVia returns a Service-Route as a phone is shown it: its first entry keeps the
// S-CSCF's token, and names the address and transport of the phone's flow. A phone
// without an outbound proxy sends its requests to that entry (RFC 3608 §6.1), and the
// S-CSCF accepts none from a phone. enforceRoute puts the stored route back.
func (c *CSCF) routeVia(flow sipmsg.Flow, route []string) []string {
	first, err := sipmsg.ParseNameAddr(route[0])
	if _, ours := c.tokenIn(first); err != nil || !ours {
		return route
	}
	user, _, _ := strings.Cut(first.URI, "@")
	return slices.Concat([]string{"<" + user + "@" + c.advertised(flow).String() + transportParam(flow) + ";lr>"}, route[1:])
}

// sameHop reports whether two Route entries are equal but for what routeVia changes.
func sameHop(a, b string) bool {
	a, _, _ = strings.Cut(a, "@")
	b, _, _ = strings.Cut(b, "@")
	return a == b
}
