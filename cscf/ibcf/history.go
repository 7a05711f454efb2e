package ibcf

import (
	"cmp"
	"fmt"
	"iter"
	"net/url"
	"slices"
	"strings"

	"bellwether/cscf/service"
	"bellwether/cscf/sipmsg"
)

const (
	historyHeader = "History-Info" // RFC 7044
	anonymousURI  = "sip:anonymous@anonymous.invalid"
)

// causes are those of RFC 4458 for the reasons of Diversion (RFC 7544 §5); any other is 404.
var causes = map[string]int{"unconditional": 302, "user-busy": 486, "no-answer": 408, "deflection": 480, "unavailable": 503}

// entries goes through the well-formed addresses of a header.
func entries(m *sipmsg.Message, header string) iter.Seq[sipmsg.NameAddr] {
	return func(yield func(sipmsg.NameAddr) bool) {
		for line := range m.Named(header) {
			for element := range sipmsg.SplitElements(line) {
				if a, err := sipmsg.ParseNameAddr(element); err == nil && !yield(a) {
					return
				}
			}
		}
	}
}

// copyHistory copies a trunk's Diversion and History-Info into the core, without the names and
// numbers that are withheld (RFC 5806 §4, RFC 7044 §10.1.2).
func copyHistory(to, from *sipmsg.Message) {
	for a := range service.Diversions(from) {
		privacy, _ := a.Params.Value("privacy")
		switch strings.ToLower(strings.Trim(privacy, `"`)) {
		case "", "off":
		case "name":
			a.Display = ""
		default:
			a.Display, a.URI = "", anonymousURI
		}
		to.AddNamed(service.DiversionHeader, a.String())
	}
	for a := range entries(from, historyHeader) {
		uri, escaped, _ := strings.Cut(a.URI, "?")
		headers, _ := url.PathUnescape(escaped)
		privacy, _ := from.Value(sipmsg.Privacy)
		if asked := strings.ToLower(privacy + " " + headers); strings.Contains(asked, "history") || strings.Contains(asked, "header") {
			u, _ := sipmsg.ParseURI(uri)
			a.Display, a.URI = "", anonymousURI
			if cause, ok := u.Params.Value("cause"); ok {
				a.URI += ";cause=" + cause
			}
		}
		to.AddNamed(historyHeader, a.String())
	}
}

// restoreDiversion undoes that for a call that goes on to another trunk, which may bill by the numbers.
func restoreDiversion(to, from *sipmsg.Message) {
	to.RemoveNamed(service.DiversionHeader)
	copyHeaders(to, from, service.DiversionHeader)
}

// addHistory gives the INVITE to a trunk the History-Info that another trunk has written into m, and
// then that of our own diversion.
func addHistory(invite, m *sipmsg.Message, domain string) {
	var history []sipmsg.NameAddr
	if partyOf(m).Trunk != "" {
		history = slices.Collect(entries(m, historyHeader))
	}
	index := "1"
	for _, a := range history {
		invite.AddNamed(historyHeader, a.String())
		if last, _ := a.Params.Value("index"); last != "" && strings.Trim(last, "0123456789.") == "" {
			index = last + ".1"
		}
	}
	by, ok := ownDiversion(invite, domain)
	if !ok {
		return
	}
	reason, _ := by.Params.Value("reason")
	target := sipURI(userOf(invite.RequestURI()), domain)
	invite.AddNamed(historyHeader, fmt.Sprintf("<%s>;index=%s, <%s;cause=%d>;index=%[2]s.1;mp=%[2]s", by.URI, index, target, cmp.Or(causes[reason], 404)))
}

// ownDiversion returns the latest entry of Diversion if that names a number in a trunk's domain.
func ownDiversion(m *sipmsg.Message, domain string) (sipmsg.NameAddr, bool) {
	for a := range service.Diversions(m) {
		u, _ := sipmsg.ParseURI(a.URI)
		return a, u.Host == domain
	}
	return sipmsg.NameAddr{}, false
}
