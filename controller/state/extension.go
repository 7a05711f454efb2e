package state

import (
	"hash/fnv"
	"iter"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// The limits of extensions.
const (
	MaxExtensions   = 10_000
	MaxGroupMembers = 20 // Max-Breadth then leaves each three branches (RFC 5393)

	maxDisplayName = 64
	maxHours       = 2048
)

// Extension is a number of the home domain that is a ring group or a conference room, or any
// number that has opening hours. What a State returns must not be changed.
type Extension struct {
	Number string `cbor:"e"`           // user part, or a +E.164 number that trunks call
	Name   string `cbor:"n,omitempty"` // shown on the members' phones

	Group *RingGroup    `cbor:"g,omitempty"`
	Room  *Room         `cbor:"r,omitempty"`
	Hours *OpeningHours `cbor:"h,omitempty"`

	Internal Names `cbor:"t,omitempty"` // as in MMTel
}

// RingGroup is targets that ring for one number (TS 24.239).
type RingGroup struct {
	Members     []Target `cbor:"m,omitempty"`
	Strategy    string   `cbor:"s,omitempty"` // RingAll or Linear
	RingSeconds int      `cbor:"r,omitempty"` // of all, or of each in turn
	Overflow    Target   `cbor:"o,omitempty"` // takes what no member answers
}

// Room is an audio conference (TS 24.605).
type Room struct {
	PIN string `cbor:"p,omitempty" json:"-"` // "": none is asked for
}

// String omits the PIN.
func (Room) String() string { return "{room}" }

// OpeningHours say when the calls for a number go elsewhere. The texts are those of an
// AgentGroup, and the proposer checks their syntax.
type OpeningHours struct {
	Week       string `cbor:"w,omitempty"`
	Timezone   string `cbor:"z,omitempty"`
	ClosedDays string `cbor:"d,omitempty"`
	Closed     Target `cbor:"c,omitempty"` // takes the calls outside the hours
	Night      bool   `cbor:"n,omitempty"` // the night switch: closed, whatever the hours say

	NightBy *NightRight `cbor:"b,omitempty"` // nil: the hours are older than NightRightVersion; see Right
}

// Targets returns where the extension sends calls. Some may be "".
func (e Extension) Targets() (all []Target) {
	if g := e.Group; g != nil {
		all = append(slices.Clone(g.Members), g.Overflow)
	}
	if e.Hours != nil {
		all = append(all, e.Hours.Closed)
	}
	return all
}

// since is MMTelVersion for nil.
func (e *Extension) since() int {
	switch {
	case e != nil && e.Hours != nil && e.Hours.NightBy != nil:
		return NightRightVersion
	case e != nil && len(e.Internal) > 0:
		return InternalTargetsVersion
	}
	return MMTelVersion
}

// Answers reports whether the number is a group or a room.
func (e Extension) Answers() bool { return e.Group != nil || e.Room != nil }

// Empty reports whether there is nothing to store.
func (e Extension) Empty() bool { return !e.Answers() && e.Hours == nil }

// Put returns the command that stores the extension, or removes an Empty one.
func (e Extension) Put() Command { return Command{DialPlan: &DialPlanChange{PutExtension: &e}} }

// Validate checks the extension by itself.
func (e Extension) Validate() error {
	switch {
	case !isDialable(e.Number):
		return invalid("%.60q is not a number such as 60 or +4930123456", e.Number)
	case len(e.Name) > maxDisplayName || !utf8.ValidString(e.Name) || !printable(e.Name):
		return invalid("the name is not one line of at most %d bytes", maxDisplayName)
	case e.Group != nil && e.Room != nil:
		return invalid("%s cannot be both a group and a room", e.Number)
	case e.Room != nil && e.Room.PIN != "" && (len(e.Room.PIN) < 4 || len(e.Room.PIN) > 12 || !onlyDigits(e.Room.PIN)):
		return invalid("a room's PIN has 4 to 12 digits")
	}
	return firstError(e.Group.validate(), e.Hours.validate(), e.Internal.validate("internal targets", maxInternal))
}

func (g *RingGroup) validate() error {
	if g == nil {
		return nil
	}
	if err := checkRange("the number of members", len(g.Members), 1, MaxGroupMembers); err != nil {
		return err
	}
	for i, member := range g.Members {
		if !isDialable(string(member)) {
			return invalid("%.60q is not a member such as 22, alice or +4930123456", string(member))
		}
		if slices.Contains(g.Members[:i], member) {
			return invalid("%s is a member twice", member)
		}
	}
	return firstError(g.Overflow.Validate(), checkWord("strategy", g.Strategy, RingAll, Linear),
		checkRange("the ring time in seconds", g.RingSeconds, 1, MaxRingSeconds))
}

func (h *OpeningHours) validate() error {
	if h == nil {
		return nil
	}
	for _, text := range []string{h.Week, h.Timezone, h.ClosedDays} {
		if len(text) > maxHours || !utf8.ValidString(text) {
			return invalid("the opening hours are not text of at most %d bytes", maxHours)
		}
	}
	if h.Closed == "" {
		return invalid("opening hours need a target for the calls outside them")
	}
	return firstError(h.Closed.Validate(), h.NightBy.validate())
}

// Extension returns that of a number; false if it is Empty.
func (s *State) Extension(number string) (Extension, bool) {
	e, ok := valueAt(s.dial.extensions, number)
	e.Number = number
	return e, ok
}

// Extensions goes through all, by number.
func (s *State) Extensions() iter.Seq[Extension] { return valuesOf(s.dial.extensions) }

// HasExtensions reports whether there is any.
func (s *State) HasExtensions() bool { return s.dial.extensions.n > 0 }

// RoomGroup returns the media server that mixes a room, by rendezvous hashing.
func (s *State) RoomGroup(number string) (best Group, ok bool) {
	var highest uint64
	for g := range s.Groups() {
		if g.Kind != Voicemail {
			continue
		}
		h := fnv.New64a()
		_, _ = h.Write([]byte(strconv.FormatUint(uint64(g.ID), 10) + " " + number)) // it cannot fail
		sum := h.Sum64()
		if weight := (sum ^ sum>>32) * 0x9e3779b97f4a7c15; !ok || weight > highest { // FNV mixes its last bytes little
			best, highest, ok = g, weight, true
		}
	}
	return best, ok
}

func (p *dialPlan) putExtension(e Extension) *Error {
	extensions := open(p.extensions)
	if e.Empty() {
		extensions.remove(e.Number)
	} else {
		extensions.put(e.Number, e)
	}
	if p.extensions = extensions.fixed(); p.extensions.n > MaxExtensions {
		return refuse(Limit, "there cannot be more than %d groups, rooms and numbers with opening hours", MaxExtensions)
	}
	return nil
}

// removeUser removes what the dial plan has of a subscriber, so that the next holder of a number
// inherits nothing. The hours of a public number are those of its route.
func (p *dialPlan) removeUser(impi string, identities []Identity) {
	p.putCaller(Caller{IMPI: impi})
	p.putMMTel(MMTel{IMPI: impi})
	p.removeNightUser(impi)
	for _, id := range identities {
		number, _, _ := strings.Cut(strings.TrimPrefix(id.URI, "sip:"), "@")
		if e, ok := valueAt(p.extensions, number); ok && !e.Answers() && !strings.HasPrefix(number, "+") {
			_ = p.putExtension(Extension{Number: number}) // a removal passes no limit
		}
	}
}
