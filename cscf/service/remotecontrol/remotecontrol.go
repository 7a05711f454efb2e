// Package remotecontrol keeps one phone from operating another. Many desk phones obey whoever asks
// them to answer by themselves, to reboot, to fetch their settings or to dial.
//
// It is pure, and knows neither users nor dialogs. The P-CSCF and the PN apply it to what a phone
// sends; the IBCF needs no filter, since it writes new messages. The spellings are model-compiled.
//
// Invariant: Strip leaves an ordinary message, and does not edit one that asks for nothing.
// Failure mode: a phone that is set up to obey a header of its own, with none of the known words in
// its name, still obeys.
package remotecontrol

import (
	"net/url"
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
)

// harmlessEvents are the event packages that report a state. Each maker has its own for commands,
// such as check-sync, resync, talk and aastra-xml, so an unknown one counts as a command. So does
// ua-profile, which has a phone load settings (RFC 6080).
var harmlessEvents = []string{
	"", "refer", "keep-alive", "dialog", "presence", "presence.winfo", "message-summary", "reg", "kpml",
	"conference", "call-completion",
}

// IsCommand reports whether a request would have its recipient act without its user: a REFER outside
// a dialog, or a NOTIFY of an event that is not known to be harmless. A phone's gets 403.
func IsCommand(m *sipmsg.Message) bool {
	switch method := m.Method(); { // a lenient phone ignores its case
	case strings.EqualFold(method, "REFER"):
		return m.ToTag() == ""
	case strings.EqualFold(method, "NOTIFY"):
		value, _ := m.Value(sipmsg.Event)
		event, _, _ := strings.Cut(value, ";")
		return !slices.Contains(harmlessEvents, strings.ToLower(strings.TrimSpace(event)))
	}
	return false
}

// Strip removes each request for an automatic answer: from a request, and from the targets that a
// REFER or a redirection names.
func Strip(m *sipmsg.Message) {
	if !m.IsRequest() {
		if m.Status()/100 == 3 {
			stripAddresses(m, sipmsg.Contact)
		}
		return
	}
	var names []string
	for name := range m.Headers() {
		if isAnswerHeader(name) {
			names = append(names, name)
		}
	}
	for _, name := range names { // at most sipmsg.MaxHeaders
		m.RemoveNamed(name)
	}
	stripAddresses(m, sipmsg.ReferTo)
	if !strings.EqualFold(m.Method(), "INVITE") {
		return
	}
	if uri := stripURI(m.RequestURI()); uri != m.RequestURI() {
		m.SetRequestURI(uri)
	}
	stripAddresses(m, sipmsg.To)
	stripAddresses(m, sipmsg.From)
}

// MentionsAnswer reports whether a text has a word by which phones are asked to answer, as in
// answer-after, Priv-Answer-Mode, alert-autoanswer and intercom=true.
func MentionsAnswer(text string) bool {
	const answer, intercom = "answer", "intercom"
	for i := 0; i+len(answer) <= len(text); i++ {
		if text[i]|lowerCase == 'a' && hasPrefixFold(text[i:], answer) || text[i]|lowerCase == 'i' && hasPrefixFold(text[i:], intercom) {
			return true
		}
	}
	return false
}

// lowerCase is the bit that tells the ASCII letters' cases apart.
const lowerCase = 0x20

func hasPrefixFold(s, prefix string) bool {
	return len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix)
}

// isAnswerHeader takes Alert-Info and Call-Info whatever their values, since a phone's settings can
// give any text that meaning. Join enters a call without ringing (RFC 3911).
func isAnswerHeader(name string) bool {
	for _, known := range [...]string{"Alert-Info", "Call-Info", "P-Alerting-Mode", "Join"} {
		if len(name) == len(known) && strings.EqualFold(name, known) {
			return true
		}
	}
	return MentionsAnswer(name)
}

// mayAsk spares most addresses the parsing.
func mayAsk(address string) bool {
	return strings.IndexByte(address, '?') >= 0 || strings.IndexByte(address, '%') >= 0 || MentionsAnswer(address)
}

func stripAddresses(m *sipmsg.Message, h sipmsg.Header) {
	changes := false
	for address := range m.Elements(h) {
		changes = changes || stripAddress(address) != address
	}
	if !changes {
		return
	}
	addresses := slices.Collect(m.Elements(h))
	m.Remove(h)
	for _, address := range addresses {
		m.Add(h, stripAddress(address))
	}
}

func stripAddress(address string) string {
	if !mayAsk(address) {
		return address
	}
	a, err := sipmsg.ParseNameAddr(address)
	if err != nil { // a lenient phone may read it all the same
		return stripURI(address)
	}
	stripped := sipmsg.NameAddr{Display: a.Display, URI: stripURI(a.URI), Params: stripParams(a.Params)}
	if stripped == a {
		return address
	}
	return stripped.String()
}

func stripParams(params sipmsg.Params) sipmsg.Params {
	var kept strings.Builder
	asks := false
	for name, value := range params.All() {
		if MentionsAnswer(name) {
			asks = true
			continue
		}
		kept.WriteString(string(sipmsg.Params("").With(name, value)))
	}
	if !asks {
		return params
	}
	return sipmsg.Params(kept.String())
}

// stripURI removes parameters, also of the user part, and embedded headers (RFC 3261 §19.1.1).
func stripURI(uri string) string {
	if !mayAsk(uri) {
		return uri
	}
	base, embedded, hasHeaders := strings.Cut(uri, "?")
	parts := strings.Split(base, "@")
	for i, part := range parts {
		fields := strings.Split(part, ";")
		params := slices.DeleteFunc(fields[1:], isAnswerParam)
		parts[i] = strings.Join(fields[:1+len(params)], ";")
	}
	base = strings.Join(parts, "@")
	headers := slices.DeleteFunc(strings.Split(embedded, "&"), embedsAnswerHeader)
	if !hasHeaders || len(headers) == 0 {
		return base
	}
	return base + "?" + strings.Join(headers, "&")
}

func isAnswerParam(param string) bool {
	escaped, _, _ := strings.Cut(param, "=")
	name, err := url.PathUnescape(escaped)
	return err != nil || MentionsAnswer(name)
}

// embedsAnswerHeader also takes a line break, behind which any header could follow.
func embedsAnswerHeader(escaped string) bool {
	header, err := url.PathUnescape(escaped)
	name, _, _ := strings.Cut(header, "=")
	return err != nil || isAnswerHeader(strings.TrimSpace(name)) || strings.ContainsAny(header, "\r\n")
}
