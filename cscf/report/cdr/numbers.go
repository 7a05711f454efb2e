package cdr

import (
	"net/url"
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// maxNumber is how many bytes of a number a record has.
const maxNumber = 64

// Withheld stands for a calling number that its owner withholds.
const Withheld = "anonymous"

// Numbers is what the IBCF tells the writer of a record about the trunk's leg. It is
// private.Trunk.Numbers.
type Numbers string

const transferMark = "transfer"

// NewNumbers takes the calling and called numbers as the trunk has them, and the called one as the
// dial plan reads it.
func NewNumbers(from, to, dialled string) Numbers {
	n := private.NumbersPrefix
	for _, number := range []string{from, to, dialled} {
		n += url.PathEscape(cutNumber(number)) + "/"
	}
	return Numbers(n)
}

func cutNumber(s string) string { return strings.ToValidUTF8(s[:min(len(s), maxNumber)], "?") }

// AddTo adds the numbers to a message that has its trunk's name. transfer says that it is the
// INVITE to the target of a transfer.
func (n Numbers) AddTo(m *sipmsg.Message, transfer bool) {
	if n == "" { // an earlier release has stored the call
		n = NewNumbers("", "", "")
	}
	if transfer {
		n += transferMark
	}
	private.Trunk{Numbers: string(n)}.AddTo(m)
}

// NumbersOf returns the numbers in a message, or "".
func NumbersOf(m *sipmsg.Message) Numbers {
	if value := private.TrunkOf(m).Numbers; len(value) <= 10*maxNumber {
		return Numbers(strings.Clone(strings.ToValidUTF8(value, "?")))
	}
	return ""
}

func (n Numbers) parse() (from, to, dialled string, transfer bool) {
	var parts [3]string
	rest := strings.TrimPrefix(string(n), private.NumbersPrefix)
	for i := range parts {
		parts[i], rest, _ = strings.Cut(rest, "/")
		number, _ := url.PathUnescape(parts[i]) // a malformed one is left out
		parts[i] = cutNumber(number)
	}
	return parts[0], parts[1], parts[2], rest == transferMark
}

// SetNumbers completes a record that has its trunks with the numbers of the INVITE and of its response.
func (r *Record) SetNumbers(invite, response Numbers) {
	switch {
	case invite == "":
	case r.TrunkIn != "":
		r.TrunkInFrom, r.TrunkInTo, r.Dialled, r.Transfer = invite.parse()
	case r.TrunkOut != "": // an outgoing call is transferred
		r.TrunkOutFrom, r.TrunkOutTo, _, r.Transfer = invite.parse()
	}
	if response != "" && r.TrunkOut != "" {
		r.TrunkOutFrom, r.TrunkOutTo, _, _ = response.parse()
	}
}

// WithDialled fills in Dialled from To, for a call that a phone has made.
func (r Record) WithDialled() Record {
	if r.Dialled == "" && r.TrunkIn == "" && !r.Transfer && !r.rungInVain() {
		r.Dialled = NumberIn(r.To)
	}
	return r
}

// NumberIn returns a copy of the number or name in a URI, or "".
func NumberIn(uri string) string {
	u, _ := sipmsg.ParseURI(uri)
	number, _, _ := strings.Cut(u.User, ";")
	if plain, err := url.PathUnescape(number); err == nil {
		number = plain
	}
	return strings.Clone(cutNumber(number))
}

// The values of Record.AnsweredBy.
const (
	Mailbox     = "mailbox"
	FullMailbox = "mailbox full" // which has turned the caller away
	Attendant   = "attendant"
)

// IsMailbox reports whether a value of Record.AnsweredBy is a mailbox, full or not.
func IsMailbox(answeredBy string) bool { return answeredBy == Mailbox || answeredBy == FullMailbox }

// The parameters of a Contact by which a machine says what it is (RFC 3840, sip.actor).
const (
	MailboxActor     = `;actor="msg-taker"`
	FullMailboxActor = ";+bellwether.full" + MailboxActor
	AttendantActor   = `;actor="attendant"`
)

// AnsweredBy returns Mailbox, FullMailbox or Attendant if one of them has sent a 2xx, and else "".
func AnsweredBy(resp *sipmsg.Message) string {
	switch contact, _ := resp.Value(sipmsg.Contact); {
	case strings.HasSuffix(contact, FullMailboxActor):
		return FullMailbox
	case strings.HasSuffix(contact, MailboxActor):
		return Mailbox
	case strings.HasSuffix(contact, AttendantActor):
		return Attendant
	}
	return ""
}
