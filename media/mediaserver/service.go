package mediaserver

import (
	"net/url"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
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
	if name := dialog.Name(from.Display, 64); name != "" {
		c.From = name + " <" + c.From + ">"
	}
	if number := strings.ReplaceAll(u.User, "-", ""); len(number) <= 20 && strings.Trim(number, "+0123456789") == "" {
		c.Number = number
	}
	return c
}
