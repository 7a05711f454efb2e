package state

import (
	"iter"
	"reflect"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MMTelVersion is the first Version that has MMTel and Extension.
const MMTelVersion = 4

// InternalTargetsVersion is the first Version that has MMTel.Internal and Extension.Internal.
const InternalTargetsVersion = 5

// CallWaitingVersion is the first Version that has MMTel.NoCallWaiting and MMTel.PickupGroup.
const CallWaitingVersion = 5

// The limits and defaults of MMTel and Extension.
const (
	MaxBlocked         = 200
	MaxRingSeconds     = 170 // below Timer C (RFC 3261 §16.6)
	DefaultRingSeconds = 20

	maxPickupGroup = 32
	maxTarget      = 128
	maxInternal    = 4 * MaxGroupMembers // leaves room for concurrent edits
)

// Target is where a call goes on: what a phone would dial, such as 22, alice or +4930123456, or
// MailboxPrefix and a user. "" is none.
type Target string

// MailboxPrefix begins a Target that is a user's mailbox.
const MailboxPrefix = "mailbox:"

// Mailbox returns the user of a target that is a mailbox.
func (t Target) Mailbox() (user string, ok bool) { return strings.CutPrefix(string(t), MailboxPrefix) }

// Validate checks the form of a target, and not whether it exists.
func (t Target) Validate() error {
	if user, _ := t.Mailbox(); t != "" && !isDialable(user) {
		return invalid("%.60q is not a target such as 22, alice, +4930123456 or %s22", string(t), MailboxPrefix)
	}
	return nil
}

// isDialable reports whether a text is a user part that needs no escaping (RFC 3261 §25.1).
func isDialable(user string) bool {
	return user != "" && len(user) <= maxTarget && !strings.ContainsFunc(user, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && !strings.ContainsRune("0123456789+*-_.", r)
	})
}

func isOutsideGroupName(r rune) bool {
	return !unicode.In(r, unicode.Letter, unicode.Mark, unicode.Digit) && !strings.ContainsRune("+*-_.", r)
}

// MMTel is a subscriber's supplementary services (TS 24.173). Its slices must not be changed.
type MMTel struct {
	IMPI string `cbor:"i"`

	// Communication diversion (TS 24.604).
	ForwardAlways      Target `cbor:"u,omitempty"`
	ForwardBusy        Target `cbor:"b,omitempty"`
	ForwardNoAnswer    Target `cbor:"n,omitempty"`
	ForwardUnreachable Target `cbor:"r,omitempty"`
	RingSeconds        int    `cbor:"s,omitempty"` // until ForwardNoAnswer; 0: the mailbox's, or DefaultRingSeconds

	AlsoRing     Target `cbor:"m,omitempty"` // together with the user's phones
	DoNotDisturb bool   `cbor:"d,omitempty"` // calls are treated as busy
	Withhold     bool   `cbor:"w,omitempty"` // the user's number from outside parties (TS 24.607)

	// Incoming communication barring (TS 24.611).
	Blocked        []string `cbor:"x,omitempty"` // callers: +E.164 or a user; a final * makes it a prefix
	BlockAnonymous bool     `cbor:"a,omitempty"`

	NoCallWaiting bool   `cbor:"c,omitempty"` // a user who is in a call or dials one is busy (TS 24.615)
	PickupGroup   string `cbor:"p,omitempty"` // the users with this name pick up each other's calls

	// Internal has the marks of the Targets; see Names.Mark.
	Internal Names `cbor:"t,omitempty"`
}

// Targets returns where the services send calls. Some may be "".
func (u MMTel) Targets() []Target {
	return []Target{u.ForwardAlways, u.ForwardBusy, u.ForwardNoAnswer, u.ForwardUnreachable, u.AlsoRing}
}

// since is MMTelVersion for nil.
func (u *MMTel) since() int {
	switch {
	case u == nil:
	case u.NoCallWaiting || u.PickupGroup != "":
		return CallWaitingVersion
	case len(u.Internal) > 0:
		return InternalTargetsVersion
	}
	return MMTelVersion
}

// Empty reports whether no service is set.
func (u MMTel) Empty() bool {
	blocked := u.Blocked
	u.IMPI, u.Blocked, u.Internal = "", nil, nil
	return len(blocked) == 0 && reflect.ValueOf(u).IsZero()
}

// Put returns the command that stores the services, or removes Empty ones.
func (u MMTel) Put() Command { return Command{DialPlan: &DialPlanChange{PutMMTel: &u}} }

// Validate checks the services by themselves.
func (u MMTel) Validate() error {
	for _, caller := range u.Blocked {
		if !isDialable(caller) {
			return invalid("%.60q is not a caller such as +4930123456, +49900* or 22", caller)
		}
	}
	if _, mailbox := u.AlsoRing.Mailbox(); mailbox {
		return invalid("a mailbox cannot ring together with the phones")
	}
	if g := u.PickupGroup; utf8.RuneCountInString(g) > maxPickupGroup || strings.ContainsFunc(g, isOutsideGroupName) {
		return invalid("%.60q is not the name of a pickup group; give up to %d letters, digits or hyphens", g, maxPickupGroup)
	}
	return firstError(checkText("IMPI", u.IMPI, maxName),
		u.ForwardAlways.Validate(), u.ForwardBusy.Validate(), u.ForwardNoAnswer.Validate(), u.ForwardUnreachable.Validate(), u.AlsoRing.Validate(),
		checkRange("the ring time in seconds", u.RingSeconds, 0, MaxRingSeconds),
		checkRange("the number of blocked callers", len(u.Blocked), 0, MaxBlocked),
		u.Internal.validate("internal targets", maxInternal))
}

// MMTel returns a subscriber's services; false if they are Empty.
func (s *State) MMTel(impi string) (MMTel, bool) {
	u, ok := valueAt(s.dial.mmtel, impi)
	u.IMPI = impi
	return u, ok
}

// MMTelOf is MMTel for the subscriber of a canonical identity. Empty services may lack the IMPI.
func (s *State) MMTelOf(identity string) (MMTel, bool) {
	if s.dial.mmtel.n == 0 {
		return MMTel{}, false
	}
	impi, _ := s.PrivateIdentity(identity)
	return s.MMTel(impi)
}

// AllMMTel goes through the subscribers that have services.
func (s *State) AllMMTel() iter.Seq[MMTel] { return valuesOf(s.dial.mmtel) }

func (p *dialPlan) putMMTel(u MMTel) {
	users := open(p.mmtel)
	if u.Empty() {
		users.remove(u.IMPI)
	} else {
		users.put(u.IMPI, u)
	}
	p.mmtel = users.fixed()
}
