package pcscf

import (
	"slices"
	"strings"

	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
)

// Inside the cluster a request goes by tokens alone. So where an INVITE would not fit a frame, the
// callee gets those of the inner hops as a parameter of our own entry of Record-Route.

const packedParam = ";next="

// packRoutes is transaction.Target.Fit. It packs up to the caller's P-CSCF, or to the first entry
// that says more than its token.
func (c *CSCF) packRoutes(entries []string) []string {
	tokens := make([]token.Token, 0, 8)
	for _, entry := range entries[min(1, len(entries)):] {
		t, ok := c.cfg.Sealer.Open(bareToken(entry))
		if !ok {
			break
		}
		if tokens = append(tokens, t); t.Mode == token.Binding {
			break
		}
	}
	if len(tokens) == 0 {
		return entries
	}
	own := strings.Replace(entries[0], ";lr", packedParam+c.cfg.Sealer.Pack(tokens)+";lr", 1)
	return append([]string{own}, entries[1+len(tokens):]...)
}

// bareToken returns the user part of a sip: entry that has no parameter but transport and lr, or "".
func bareToken(entry string) string {
	uri, plain := strings.CutPrefix(entry, "<sip:")
	uri, loose := strings.CutSuffix(uri, ";lr>")
	if !plain || !loose || strings.Count(uri, ";") > strings.Count(uri, ";transport=") {
		return ""
	}
	user, _, _ := strings.Cut(uri, "@")
	return user
}

// unpackRoutes puts the hops that our own URI names, if any, on top of a request's Route.
func (c *CSCF) unpackRoutes(m *sipmsg.Message, own string) {
	_, packed, found := strings.Cut(strings.ToLower(own), packedParam)
	if !found {
		return
	}
	packed, _, _ = strings.Cut(packed, ";")
	for _, t := range slices.Backward(c.cfg.Sealer.Unpack(packed)) {
		m.Push(sipmsg.Route, "<sip:"+c.cfg.Sealer.Seal(t)+"@"+c.cfg.Domain+";lr>")
	}
}
