package chain

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// State is that of the call at a party's ear.
type State string

// The states. A phone that follows a REFER shows the new call in place of the old.
const (
	Idle     State = ""
	Calling  State = "calls without a ringing tone"
	Alerting State = "hears it ring"
	Talking  State = "talks"
)

// View is what a party sees and hears.
type View struct {
	Ringing []string // the numbers and names that a phone shows, sorted; "" for each call of an outside party
	Held    int      // by the party, also for its transfer
	State   State
	Tones   []string // the sources of Hz that it hears
	Sound   bool     // anything else: music, speech or a ringing tone
	Garbled bool     // the packets of two senders alternate
}

func (v View) String() string {
	var parts []string
	add := func(when bool, format string, args ...any) {
		if when {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	add(len(v.Ringing) > 0, "rings for %q", v.Ringing)
	add(v.Held > 0, "holds (%d)", v.Held)
	add(v.State != Idle, "%s", v.State)
	add(len(v.Tones) > 0, "hears %s", strings.Join(v.Tones, " and "))
	add(len(v.Tones) == 0 && v.Sound, "hears music")
	add(len(v.Tones) == 0 && !v.Sound && v.State == Talking, "hears nobody")
	add(v.Garbled, "gets two streams at once")
	add(len(parts) == 0, "is idle")
	return strings.Join(parts, ", ")
}

// expectation is a View in which Sound must be heard only if it is set.
type expectation struct {
	View
	leastTones int
	mayMiss180 bool
}

func (e expectation) allows(v View) bool {
	if e.mayMiss180 && v.State == Calling {
		v.State = Alerting
	}
	unexpected := slices.ContainsFunc(v.Tones, func(tone string) bool { return !slices.Contains(e.Tones, tone) })
	return slices.EqualFunc(v.Ringing, e.Ringing, showsCaller) && v.Held == e.Held && v.State == e.State && !unexpected && len(v.Tones) >= e.leastTones && (v.Sound || !e.Sound) && !v.Garbled
}

// Cut follows the caller of an INVITE that fills its frame, and whose name may so have lost its end.
const Cut = "…"

func showsCaller(got, want string) bool {
	beginning, cut := strings.CutSuffix(got, Cut)
	return got == want || cut && strings.HasPrefix(want+" ", beginning)
}

func (w *world) expect(p *party) (e expectation) {
	for _, l := range p.legs {
		switch {
		case l.ringing != nil:
			e.Ringing = append(e.Ringing, shown(p, l.ringing.call))
			slices.Sort(e.Ringing)
		case l.held:
			e.Held++
		case l.call != nil && (p.outside() || p.habits.Has("pbx")) && l.answered:
			e.State = Talking // its ringing tone has pauses
		case l.call != nil:
			e.State, e.mayMiss180 = Alerting, l.call.mayMiss180
		default:
			e.State = Talking
			w.hear(&e, l)
		}
	}
	return e
}

// shown returns the number and the name by which a party sees a caller.
func shown(to *party, c *call) string {
	caller := c.caller.party
	switch {
	case to.outside():
		return ""
	case caller.habits.Has("anonymous"):
		return "anonymous"
	case caller.outside():
		return Public(caller.name)
	case c.name != "":
		return UserOf(caller.name) + " " + c.name
	case caller.habits.Has("own-name"):
		return UserOf(caller.name) + " " + OwnName
	}
	return UserOf(caller.name)
}

func (w *world) hear(e *expectation, l *leg) {
	switch far := l.peer; {
	case far.service == Room:
		for _, other := range w.room {
			if member := other.peer; other != far && !member.held {
				e.Tones = append(e.Tones, member.party.name)
			}
		}
		slices.Sort(e.Tones)
		e.leastTones = min(len(e.Tones), maxSpeakers-1) // the listener may be one of them
	case far.party == nil && far.sound == noTone:
	case far.party == nil:
		e.Tones = []string{far.service}
		if far.sound == ownTone {
			e.leastTones = 1
		}
	case far.held:
		e.Sound = w.hasMusic(l)
		if far.party.habits.Has("own-music") {
			e.Tones = []string{far.party.name}
		}
	default:
		e.Tones, e.leastTones = []string{far.party.name}, 1
	}
}

// hasMusic reports whether the office owes a held party music: not for the hold of an outside
// party, nor within SRTP between phones, nor after both have held.
func (w *world) hasMusic(l *leg) bool {
	holder := l.peer.party
	encrypted := !l.party.outside() && (l.party.habits.Has("srtp") || holder.habits.Has("srtp"))
	return !holder.outside() && !encrypted && !l.hasHeld
}

// compare returns the differences between what the parties see and what they expect.
func (w *world) compare(views map[string]View) error {
	errs := []error{checkFormer(views)}
	for _, p := range w.parties {
		if got, want := views[p.name], w.expect(p); !p.unplugged && !want.allows(got) {
			errs = append(errs, fmt.Errorf("%s %v; want: %v", p.name, got, want.View))
		}
	}
	return errors.Join(errs...)
}

// checkFormer wants the phones of removed users to be idle.
func checkFormer(views map[string]View) error {
	var errs []error
	for _, user := range Users {
		if got := views[Former(user)]; !(expectation{}).allows(got) {
			errs = append(errs, fmt.Errorf("%s %v; want: is idle", Former(user), got))
		}
	}
	return errors.Join(errs...)
}

// checkStreams is compare for calls that a fault may have ended or left as they were.
func (w *world) checkStreams(views map[string]View) error {
	var errs []error
	for _, p := range w.parties {
		if got := views[p.name]; got.Garbled {
			errs = append(errs, fmt.Errorf("%s %v; want one at most", p.name, got))
		}
	}
	return errors.Join(errs...)
}
