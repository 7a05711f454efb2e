//go:build interop

package phones

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/test/sim/chain"
)

// line is a call on a softphone's display.
type line struct {
	id, peer string
	ringing  bool
	state    chain.State // unless it rings
	held     bool        // by the user
	referred bool        // the phone has left it for the target of a REFER
}

// softphone is a program with several lines.
type softphone interface {
	// lines returns the oldest first.
	lines() []line
	dial(number string)
	// press works the key of a verb of chain for a line. hold returns when the far end has agreed.
	press(verb string, l line, argument string) error
	// listen returns what ends the listening, and has the audio.
	listen() (stop func() []int16)
}

// user works a softphone as the model of chain means it.
type user struct {
	softphone
	*phone
}

func findLine(lines []line, matches func(line) bool) (line, bool) {
	if i := slices.IndexFunc(lines, matches); i >= 0 {
		return lines[i], true
	}
	return line{}, false
}

func rings(l line) bool   { return l.ringing }
func isCall(l line) bool  { return !l.ringing }
func isHeld(l line) bool  { return l.held }
func isAtEar(l line) bool { return !l.ringing && !l.held }

// shown puts the call that follows a REFER in place of the old one.
func (u user) shown() []line {
	lines := u.lines()
	for i := 0; i < len(lines); i++ {
		if next := slices.IndexFunc(lines[i+1:], isAtEar); lines[i].referred && next >= 0 {
			lines[i] = lines[i+1+next]
			lines = slices.Delete(lines, i+1+next, i+2+next)
		}
	}
	return lines
}

// on presses a key for the first line that one of the conditions finds. Some keys need a hold before.
func (u user) on(verb, argument string, conditions ...func(line) bool) error {
	lines := u.shown()
	for _, matches := range conditions {
		i := slices.IndexFunc(lines, matches)
		if i < 0 {
			continue
		}
		if slices.Contains([]string{"answer", "resume", "transfer"}, verb) {
			if err := u.holdCurrent(); err != nil {
				return err
			}
		}
		return u.press(verb, lines[i], argument)
	}
	return fmt.Errorf("%v has no line for %s: %+v", u.phone, verb, lines)
}

func (u user) holdCurrent() error {
	if l, ok := findLine(u.shown(), isAtEar); ok {
		return u.press("hold", l, "")
	}
	return nil
}

func (u user) call(number string) error {
	err := u.holdCurrent()
	u.dial(number)
	return err
}

func (u user) do(a chain.Action) error {
	number := chain.Dialled(a.Party, a.Target)
	switch uri := "sip:" + number + "@" + u.server; a.Verb {
	case "dial":
		return u.call(number)
	case "pickup":
		return u.pickUp(a.Target)
	case "answer":
		return u.on("answer", "", rings)
	case "resume":
		return u.on("resume", "", isHeld)
	case "transfer":
		return u.on("transfer", uri, isAtEar, isCall)
	case "reject":
		return u.on("hangup", "", rings)
	case "redirect":
		return u.on("redirect", uri, rings)
	case "cancel", "hangup":
		return u.hangUpCurrent()
	case "join":
		return u.join()
	}
	return u.on(a.Verb, a.Target, isAtEar)
}

// pickUp answers by hand if the phone rings for the call.
func (u user) pickUp(from string) error {
	err := u.call(chain.PickupCode(from))
	for until := time.Now().Add(time.Second); err == nil && time.Now().Before(until); <-time.After(50 * time.Millisecond) {
		if l, ok := findLine(u.lines(), rings); ok {
			return u.press("answer", l, "")
		}
	}
	return err
}

// hangUpCurrent also ends the call from which the line is being transferred.
func (u user) hangUpCurrent() error {
	lines := u.lines()
	if old, ok := findLine(lines, func(l line) bool { return l.referred }); ok && len(lines) > len(u.shown()) {
		defer func() { _ = u.press("hangup", old, "") }() // only hold can fail
	}
	return u.on("hangup", "", isAtEar, isCall)
}

func (u user) join() error {
	calls := slices.DeleteFunc(u.shown(), rings)
	if len(calls) != 2 {
		return fmt.Errorf("%v has not two calls: %+v", u.phone, calls)
	}
	return u.press("join", calls[0], calls[1].id)
}

func (u user) hangUpAll(alsoRinging bool) {
	for _, l := range u.lines() {
		if alsoRinging || !l.ringing {
			_ = u.press("hangup", l, "") // only hold can fail
		}
	}
}

func (u user) view(pcm []int16, window int) (v chain.View) {
	for _, l := range u.shown() {
		switch {
		case l.ringing && strings.HasPrefix(u.user, "+"): // an outside party
			v.Ringing = append(v.Ringing, "")
		case l.ringing:
			v.Ringing = append(v.Ringing, l.peer)
			slices.Sort(v.Ringing)
		case l.held:
			v.Held++
		case v.State != chain.Idle:
			v.State = "has two calls at its ear"
		default:
			v.State = l.state
		}
	}
	if v.State == chain.Talking {
		v.Tones, v.Sound = chain.Hear(pcm, max(window, 1))
	}
	return v
}
