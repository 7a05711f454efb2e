package service

import (
	"net/url"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg"
)

// The user parts of a Request-URI that select a service of the media server.
const (
	VoicemailUser    = "voicemail"
	AttendantUser    = "attendant"
	AnnouncementUser = "annc"  // RFC 4240 §3
	ConferencePrefix = "conf=" // and the number of a room (RFC 4240 §5)
)

// IsMedia reports whether a URI of the home domain names a service of the media server.
func IsMedia(u sipmsg.URI) bool { return u.User == VoicemailUser || u.User == AttendantUser }

// IsDeposit reports whether a URI of the home domain is that of a mailbox.
func IsDeposit(u sipmsg.URI) bool { return u.User == VoicemailUser && u.Params.Has("target") }

// IsOutsideLogin reports whether a URI has AnyMailboxCode in place of a mailbox. It asks an outside
// caller for a mailbox and its PIN, so only an operator may name it.
func IsOutsideLogin(u sipmsg.URI) bool {
	escaped, _ := u.Params.Value("target")
	target, _ := url.PathUnescape(escaped)
	return IsAnyMailbox(target)
}

// IsLogin reports whether a URI lets its caller listen to a mailbox.
func IsLogin(u sipmsg.URI) bool {
	return u.User == VoicemailUser && (!IsDeposit(u) || IsOutsideLogin(u))
}

// RetrievalURI returns the Request-URI that opens the caller's own mailbox.
func RetrievalURI(host string) string { return "sip:" + VoicemailUser + "@" + host }

// LoginURI returns the Request-URI that asks for a mailbox number.
func LoginURI(host string) string { return RetrievalURI(host) + ";prompt=mailbox" }

// MailboxURI returns the URI of the mailbox of aor (RFC 4458).
func MailboxURI(host, aor string) string { return RetrievalURI(host) + ";target=" + escape(aor) }

// DepositURI returns the Request-URI that leaves a message for aor. The cause 486 or 600 selects
// the greeting for busy.
func DepositURI(host, aor string, cause int) string {
	return MailboxURI(host, aor) + ";cause=" + strconv.Itoa(cause)
}

// AttendantURI returns the Request-URI of the attendant of aor.
func AttendantURI(host, aor string) string {
	return "sip:" + AttendantUser + "@" + host + ";target=" + escape(aor)
}

// RoomURI returns the Request-URI of a conference room.
func RoomURI(host, number string) string { return "sip:" + ConferencePrefix + number + "@" + host }

// Announcement names what the media server says before it hangs up.
type Announcement string

// The announcements that confirm a feature code.
const (
	ForwardingOn    Announcement = "forwarding-on"
	ForwardingOff   Announcement = "forwarding-off"
	DoNotDisturbOn  Announcement = "dnd-on"
	DoNotDisturbOff Announcement = "dnd-off"
	Activated       Announcement = "activated"
	Deactivated     Announcement = "deactivated"
	InvalidNumber   Announcement = "invalid-number"
	Unavailable     Announcement = "unavailable"
)

// AnnouncementURI returns the Request-URI that says an announcement, and then the digits, if any.
func AnnouncementURI(host string, a Announcement, digits string) string {
	uri := "sip:" + AnnouncementUser + "@" + host + ";play=" + string(a)
	if digits != "" {
		uri += ";digits=" + escape(digits)
	}
	return uri
}

func escape(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") }
