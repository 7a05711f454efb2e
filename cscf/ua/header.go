package ua

import (
	"errors"
	"iter"
	"net/netip"
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua/dialog"
)

func contains(list iter.Seq[string], token string) bool {
	for element := range list {
		if strings.EqualFold(element, token) {
			return true
		}
	}
	return false
}

// Supports reports whether a message has an option tag in Supported or Require.
func Supports(m *sipmsg.Message, option string) bool {
	return contains(m.Elements(sipmsg.Supported), option) || contains(m.Elements(sipmsg.Require), option)
}

// named returns the first value of a header; "" if there is none.
func named(m *sipmsg.Message, name string) string {
	for value := range m.Named(name) {
		return value
	}
	return ""
}

// phraseOf returns the reason phrase that an error of Media asks for, or "".
func phraseOf(err error) string {
	var phrased interface{ ReasonPhrase() string }
	if errors.As(err, &phrased) {
		return phrased.ReasonPhrase()
	}
	return ""
}

// reasonOf returns the phrase of a response, with the text of its Warning (RFC 3261 §20.43).
func reasonOf(m *sipmsg.Message) string {
	warning, _ := m.Value(sipmsg.Warning)
	if _, text, ok := strings.Cut(warning, `"`); ok {
		return m.Reason() + ": " + dialog.Text(strings.TrimSuffix(text, `"`), 120)
	}
	return m.Reason()
}

// hasUnknownBody reports a body that is not SDP and may not be ignored (RFC 3261 §20.11).
func hasUnknownBody(m *sipmsg.Message) bool {
	kind := dialog.ContentType(m)
	return len(m.Body()) > 0 && kind != sdp.ContentType && !strings.HasPrefix(kind, "multipart/") &&
		!strings.Contains(strings.ToLower(named(m, "Content-Disposition")), "optional")
}

func descriptionOf(m *sipmsg.Message, source netip.Addr) Description {
	return Description{SDP: sdp.Body(m), Message: m, Source: source}
}

// or returns other if only that has SDP.
func (d Description) or(other Description) Description {
	if d.SDP == nil && other.SDP != nil {
		return other
	}
	return d
}
