package ibcf

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// relayed are the methods that cross the border.
var relayed = []string{"INVITE", "ACK", "CANCEL", "BYE", "OPTIONS", "PRACK", "UPDATE", "INFO"}

// extensions are the option tags that work from end to end.
var extensions = []string{"100rel", "timer", "precondition"}

// endToEnd are the headers that cross the border as they are. Alert-Info and Call-Info are not
// among them, since they can make a phone answer by itself.
var endToEnd = []string{
	"Max-Forwards", "Require", "Unsupported", "RSeq", "Session-Expires", "Min-SE", "Reason", "Retry-After", "Accept",
	"Content-Disposition", "Content-Encoding", "Info-Package", "Recv-Info", "P-Early-Media", "Priority", "Subject",
	"Geolocation", "Geolocation-Routing", "User-to-User",
}

func setAllow(m *sipmsg.Message) { m.Set(sipmsg.Allow, strings.Join(relayed, ", ")) }

func copyHeaders(to, from *sipmsg.Message, names ...string) {
	for _, name := range names {
		for v := range from.Named(name) {
			to.AddNamed(name, v)
		}
	}
}

// copyElements copies the allowed elements of a list, and adds more.
func copyElements(to, from *sipmsg.Message, h sipmsg.Header, allowed []string, more ...string) {
	list := slices.DeleteFunc(slices.Collect(from.Elements(h)), func(v string) bool { return !slices.Contains(allowed, v) })
	if len(list) > 0 {
		to.Add(h, strings.Join(append(list, more...), ", "))
	}
}

// copyContent copies what crosses the border into a message for the leg.
func (g *leg) copyContent(to, from *sipmsg.Message) {
	copyHeaders(to, from, endToEnd...)
	copyElements(to, from, sipmsg.Supported, extensions)
	if g.Trunk == "" {
		copyElements(to, from, sipmsg.Allow, relayed, "REFER", "NOTIFY")
		copyHistory(to, from)
		private.CopyMedia(to, from)
	} else {
		copyElements(to, from, sipmsg.Allow, relayed)
	}
	contentType, _ := from.Value(sipmsg.ContentType)
	to.SetBody(contentType, from.Body())
	private.CopySource(to, from) // the ALG sets and removes it at the trunk
}

// request is the request of the leg for one from the other side.
func (g *leg) request(from *sipmsg.Message, cseq uint32) *sipmsg.Message {
	m := g.NewRequest(from.Method(), cseq, g.Contact)
	if rack, ok := from.Value(sipmsg.RAck); ok {
		rseq, _, _ := strings.Cut(rack, " ")
		m.Add(sipmsg.RAck, fmt.Sprint(rseq, " ", g.Invite.CSeq, " INVITE"))
	}
	g.copyContent(m, from)
	return m
}

// response answers a request of the leg with a response from the other side.
func (g *leg) response(request, from *sipmsg.Message) *sipmsg.Message {
	status, reason := from.Status(), from.Reason()
	switch {
	case status == 401 || status == 407: // the other side has no credentials for that
		status, reason = 502, "Authentication Failed"
	case status/100 == 3:
		status, reason = 480, reasonRedirected
	}
	m := g.Response(request, status, reason, g.Contact)
	g.copyContent(m, from)
	return m
}

// firstAddress is the first name-addr of a header; zero if there is none.
func firstAddress(m *sipmsg.Message, h sipmsg.Header) sipmsg.NameAddr {
	for v := range m.Elements(h) {
		if a, err := sipmsg.ParseNameAddr(v); err == nil {
			return a
		}
	}
	return sipmsg.NameAddr{}
}

func nameAddr(display, uri string) string {
	return sipmsg.NameAddr{Display: display, URI: uri}.String()
}

// userOf is the user or the number of a URI, without parameters.
func userOf(uri string) string {
	u, _ := sipmsg.ParseURI(uri)
	user, _, _ := strings.Cut(u.User, ";")
	return user
}

func sipURI(user, host string) string {
	return "sip:" + strings.NewReplacer("#", "%23", "@", "%40").Replace(user) + "@" + host
}

// anonymous reports whether a caller withholds the identity (RFC 3323 §4).
func anonymous(m *sipmsg.Message) bool {
	return m.WithholdsIdentity() || strings.EqualFold(userOf(firstAddress(m, sipmsg.From).URI), "anonymous")
}

const anonymousAddress = `"Anonymous" <sip:anonymous@anonymous.invalid>`

// seconds reads the number at the start of a header; 0 if there is none.
func seconds(m *sipmsg.Message, h sipmsg.Header) time.Duration {
	v, _ := m.Value(h)
	return parseSeconds(v)
}

func parseSeconds(v string) time.Duration {
	n, _ := strconv.ParseUint(v[:len(v)-len(strings.TrimLeft(v, "0123456789"))], 10, 32)
	return time.Duration(n) * time.Second
}
