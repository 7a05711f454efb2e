package mediaserver

import (
	"fmt"
	"net/url"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// The user parts of a Request-URI that select a service.
const (
	VoicemailUser = "voicemail"
	AttendantUser = "attendant"
)

// The numbers that a proxy maps to RetrievalURI and to LoginURI.
const (
	RetrievalNumber = "*97"
	LoginNumber     = "*98"
)

// The prefixes of the names of records under a user's key, and of the keys of audio.
const (
	VoicemailPrefix = voicemail.Prefix
	AttendantPrefix = attendant.Prefix
	AudioPrefix     = kv.BlobPrefix
)

// Services returns what the records of a user's key amount to. It is pure.
func Services(records []kv.Record) state.UserServices {
	u := state.UserServices{Attendant: attendant.Exists(records)}
	if settings, ok := voicemail.SettingsOf(records); ok {
		u.RingSeconds, u.Owner = settings.RingSeconds, voicemail.OwnerOf(records)
	}
	return u
}

// DepositURI returns the Request-URI that leaves a message for aor (RFC 4458). host may
// have a port. The cause 486 or 600 selects the greeting for busy.
func DepositURI(host, aor string, cause int) string {
	return fmt.Sprintf("%s;target=%s;cause=%d", RetrievalURI(host), escape(aor), cause)
}

// RetrievalURI returns the Request-URI that opens the caller's own mailbox.
func RetrievalURI(host string) string { return "sip:" + VoicemailUser + "@" + host }

// LoginURI returns the Request-URI that asks for a mailbox number.
func LoginURI(host string) string { return RetrievalURI(host) + ";prompt=mailbox" }

// AttendantURI returns the Request-URI of the attendant of aor.
func AttendantURI(host, aor string) string {
	return "sip:" + AttendantUser + "@" + host + ";target=" + escape(aor)
}

func escape(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") }

// targetOf returns the canonical URI in the parameter target; "" if it has no SIP URI.
func targetOf(u sipmsg.URI) string {
	escaped, _ := u.Params.Value("target")
	target, _ := url.PathUnescape(escaped)
	return userAOR(target)
}

func userAOR(uri string) string {
	u, err := sipmsg.ParseURI(uri)
	if err != nil || u.User == "" || u.Host == "" {
		return ""
	}
	return u.AOR()
}

// asserted returns the SIP identity that the proxy asserts (RFC 3325); "" if none.
func asserted(m *sipmsg.Message) string {
	for element := range m.Elements(sipmsg.PAssertedIdentity) {
		identity, _ := sipmsg.ParseNameAddr(element)
		if aor := userAOR(identity.URI); aor != "" {
			return aor
		}
	}
	return ""
}

// callerOf describes the sender of an INVITE. It keeps an identity that is withheld (RFC 3323) to itself.
func callerOf(m *sipmsg.Message) voicemail.Caller {
	from, _ := m.From()
	if identity := asserted(m); identity != "" && !m.WithholdsIdentity() {
		from.URI = identity
	}
	u, _ := sipmsg.ParseURI(from.URI)
	c := voicemail.Caller{From: dialog.Text(u.AOR(), 80)}
	if name := dialog.Text(sipmsg.Unquote(from.Display), 64); name != "" {
		c.From = name + " <" + c.From + ">"
	}
	if number := strings.ReplaceAll(u.User, "-", ""); len(number) <= 20 && strings.Trim(number, "+0123456789") == "" {
		c.Number = number
	}
	return c
}
