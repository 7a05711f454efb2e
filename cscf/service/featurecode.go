package service

import (
	"net/url"
	"strings"

	"bellwether/cscf/sipmsg"
)

// The feature codes.
const (
	OwnMailboxCode = "*97"
	AnyMailboxCode = "*98"
)

var features = map[string]func(caller User) Decision{
	OwnMailboxCode: ownMailbox,
	AnyMailboxCode: anyMailbox,
}

func ownMailbox(u User) Decision {
	if !u.Mailbox() {
		return anyMailbox(u)
	}
	return Decision{Target: RetrievalURI(u.Domain), Assert: u.Identity}
}

func anyMailbox(u User) Decision { return Decision{Target: LoginURI(u.Domain)} }

// IsFeatureCode reports whether a dialled number is one.
func IsFeatureCode(number string) bool { return features[number] != nil }

// DialsFeature reports whether the user part of a Request-URI is a feature code.
func DialsFeature(uri string) bool { return featureOf(uri) != nil }

// IsAnyMailbox reports whether the user part of a URI is AnyMailboxCode.
func IsAnyMailbox(uri string) bool { return codeIn(uri) == AnyMailboxCode }

func featureOf(uri string) func(User) Decision { return features[codeIn(uri)] }

func codeIn(uri string) string {
	u, _ := sipmsg.ParseURI(uri)
	code, _, _ := strings.Cut(u.User, ";")
	code, _ = url.PathUnescape(code)
	return code
}

// MessageAccount returns the URI that a phone's voicemail key dials (RFC 3842 §5.2).
func MessageAccount(domain string) string { return "sip:" + OwnMailboxCode + "@" + domain }
