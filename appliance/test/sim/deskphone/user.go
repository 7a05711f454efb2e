package deskphone

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"bellwether/appliance/test/sim/chain"
	"bellwether/cscf/sipmsg"
)

// calls returns the lines that do not ring.
func (p *Party) calls() []*line {
	return slices.DeleteFunc(slices.Clone(p.slots), func(l *line) bool { return l.state == ringing })
}

func (l *line) onHold() bool { return l.held || l.transfer != nil }

func (p *Party) current() *line { return first(p.calls(), func(l *line) bool { return !l.onHold() }) }

func (p *Party) hold() {
	if l := p.current(); l != nil {
		l.setHeld(true)
	}
}

func (p *Party) dial(number string) {
	p.hold()
	if !p.isProvider() {
		p.slots = append(p.slots, p.call(p.uri(number)))
		return
	}
	var headers []string
	if counter := p.habits.Value("diversions"); counter != "" {
		headers = []string{"Diversion", "<" + p.uri("+49891234567") + ">;reason=unconditional;counter=" + counter}
	}
	_, host, _ := strings.Cut(uriOf(p.contact), "@")
	p.slots = append(p.slots, p.call("sip:"+number+"@"+host, headers...))
}

// Do begins an action of the party, on the line that the model means.
func (p *Party) Do(a chain.Action) {
	p.locked(func() {
		incoming := first(p.slots, func(l *line) bool { return l.state == ringing })
		selected := p.current()
		if calls := p.calls(); selected == nil && len(calls) > 0 {
			selected = calls[0]
		}
		switch number := chain.Dialled(p.name, a.Target); a.Verb {
		case "dial":
			p.dial(number)
		case "pickup":
			p.dial(chain.PickupCode(a.Target))
		case "answer":
			p.hold()
			incoming.accept()
		case "reject":
			incoming.refuse(486)
		case "redirect":
			incoming.refuse(302, "Contact", "<"+p.uri(number)+">")
		case "cancel", "hangup":
			selected.leaveCall()
		case "hold":
			p.hold()
		case "resume":
			held := first(p.calls(), (*line).onHold)
			p.hold()
			held.setHeld(false)
		case "refresh":
			selected.enqueue(func() { selected.reinvite(!p.habits.Has("refresh=empty")) })
		case "transfer":
			selected.refer(p.uri(number), &transfer{leaves: p.habits.Has("leaves")})
		case "join":
			p.join()
		case "write":
			selected.writeLine()
		case "key":
			selected.press(a.Target)
		default:
			panic(fmt.Sprintf("a phone cannot do %q", a))
		}
	})
}

// leaveCall also ends the call from which the line is being transferred.
func (l *line) leaveCall() {
	if old := l.referrer; old != nil {
		old.hangUp()
	}
	l.hangUp()
}

// HangUp ends all calls; those that ring only if asked to.
func (p *Party) HangUp(alsoRinging bool) {
	p.locked(func() {
		for _, l := range slices.Clone(p.slots) {
			if l.state != ringing || alsoRinging {
				l.leaveCall()
			}
		}
	})
}

// groupNames are what precedes the caller's name in a call to a group.
var groupNames = regexp.MustCompile(`^((Sales|\+\d+): )*`)

// cutGroupName is what may be left of one.
var cutGroupName = regexp.MustCompile(`^(S|Sa|Sal|Sale|Sales|\+\d*):?$`)

// anonymousName is the display name of RFC 3323 §4.1.1.3, which says no more than the number.
const anonymousName = "Anonymous"

// fullFrame is the size from which a UDP datagram has no room for a further character, of up to four
// bytes, in each of From and two asserted identities.
const fullFrame = 1472 - 3*4

// caller returns the number and the name that a ringing phone shows.
func (l *line) caller() string {
	if l.isProvider() {
		return ""
	}
	from, _ := l.incoming.request.From()
	number, name := userPart(from.URI), groupNames.ReplaceAllString(from.Display, "")
	if name == number || name == anonymousName {
		name = ""
	}
	for asserted := range l.incoming.request.Elements(sipmsg.PAssertedIdentity) {
		number = userPart(uriOf(asserted))
		break
	}
	if size := len(l.incoming.request.Bytes()); l.habits.Has("tcp") || size <= fullFrame {
		return strings.TrimSpace(number + " " + name)
	}
	if cutGroupName.MatchString(name) || strings.HasPrefix(number, name) || strings.HasPrefix(anonymousName, name) && number == "anonymous" {
		name = ""
	}
	return number + " " + name + chain.Cut
}

// Listen begins what View hears.
func (p *Party) Listen() {
	p.locked(func() {
		for _, l := range p.slots {
			l.heard, l.listening = nil, true
		}
	})
}

// View returns what the party sees, and has heard in a window of so many samples since Listen.
func (p *Party) View(window int) (v chain.View) {
	p.locked(func() {
		for _, l := range p.slots {
			switch l.listening = false; {
			case l.state == ringing:
				v.Ringing = append(v.Ringing, l.caller())
				slices.Sort(v.Ringing)
			case l.onHold():
				v.Held++
			case v.State != chain.Idle:
				v.State = "has two calls at its ear"
			default:
				v.State = map[lineState]chain.State{calling: chain.Calling, alerting: chain.Alerting, confirmed: chain.Talking}[l.state]
				v.Tones, v.Sound = chain.Hear(l.decode(), max(window, 1))
				v.Garbled = l.hasTwoSenders()
			}
		}
	})
	return v
}
