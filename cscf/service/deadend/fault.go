package deadend

import (
	"fmt"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// fault is why a call ends, in an operator's words.
type fault struct {
	cause, remedy string
	key           string // of the first menu, if the caller has pressed one
	afterHours    bool   // only the menu of a closed attendant leads to it
	meant         bool   // a member is closed, so another fault says more
}

// placeKind is a kind of record that names targets.
type placeKind int

const (
	inRoute placeKind = iota
	inHours
	inGroup
	inForwarding
	inMenu
	inRoom
)

// placeTexts have the name of each kind, and the command that gives it another target.
var placeTexts = [...]struct{ name, remedy string }{
	inRoute:      {"the route of %s", "give it a target with 'bellwether route add %s --user USER'"},
	inHours:      {"the closed target of %s", "run 'bellwether hours set %s --closed TARGET'"},
	inGroup:      {"group %s", "run 'bellwether group set %s --members USERS'"},
	inForwarding: {"the forwarding of %s", "run 'bellwether user services %s --forward off', or give another target"},
	inMenu:       {"the menu of %s", "correct the menu, and store it with 'bellwether attendant set %s FILE'"},
	inRoom:       {"room %s", "see 'bellwether room list' for %s"},
}

// place is the record that sends a call on.
type place struct {
	kind  placeKind
	owner string // its number or user
}

func (p place) String() string { return fmt.Sprintf(placeTexts[p.kind].name, p.owner) }

func (p place) remedy() string {
	owner := p.owner
	if owner == "*" {
		owner = "any"
	} else if strings.HasSuffix(owner, "*") { // a shell would expand it
		owner = `"` + owner + `"`
	}
	return fmt.Sprintf(placeTexts[p.kind].remedy, owner)
}

// leadsTo returns the fault of a target with a problem, which is a predicate such as "is barred".
func (p place) leadsTo(target, problem string) *fault {
	target, _, _ = strings.Cut(target, "~") // see dialplan.IsFormer
	if problem == "too many diversions" {
		problem = "is one diversion too many"
	} else if rest, ok := strings.CutPrefix(problem, "a mailbox "); ok {
		problem = rest
	}
	verb := "leads to"
	if p.kind == inHours {
		verb = "is"
	}
	return &fault{cause: fmt.Sprintf("%s %s %s, which %s", p, verb, target, problem), remedy: p.remedy()}
}

func (f *fault) advise(format string, args ...any) *fault {
	f.remedy = fmt.Sprintf(format, args...)
	return f
}

func mailboxOf(user string) string { return "mailbox " + user }

func noRoute(number string) *fault {
	return &fault{
		cause:  "it has opening hours, but no incoming route",
		remedy: "run 'bellwether route add " + number + " --user USER', or 'bellwether hours remove " + number + "'",
	}
}

func trunkWithoutRoute(t *state.Trunk) *fault {
	return &fault{
		cause:  "it is the number of trunk " + t.Name + ", but has no incoming route",
		remedy: "run 'bellwether route add " + t.Number + " --user USER'",
	}
}

func lockedOut(at place, user string) *fault {
	return at.leadsTo(user, "has no password").advise("run 'bellwether user set %s --new-password', or %s", user, at.remedy())
}

func noMailbox(at place, user string) *fault {
	return at.leadsTo(mailboxOf(user), "is not set up").advise("run 'bellwether voicemail set %s'", user)
}

func fullMailbox(at place, user string) *fault {
	return at.leadsTo(mailboxOf(user), "is full").
		advise("hear or delete its messages, or run 'bellwether voicemail set %s --max-messages N'", user)
}

func noMediaServer(at place, target string) *fault {
	if at.kind == inRoom || at.kind == inMenu {
		target = at.String()
	}
	return &fault{cause: target + " needs a voicemail worker, and the cluster has none", remedy: "run 'bellwether worker add ID --kind voicemail --node NODE'"}
}

func notShared(at place, trunk string) *fault {
	return at.leadsTo("an outside number", "only trunk "+trunk+" of another site carries").advise("run 'bellwether trunk set %s --share'", trunk)
}

func trunkLacksClass(at place, trunk, class string) *fault {
	return at.leadsTo("an outside number", "needs the class "+class).advise("run 'bellwether trunk set %s --class %s'", trunk, class)
}

// refused returns the fault of an outside number that the dial plan gives no trunk.
func refused(at place, number string, d dialplan.Decision) *fault {
	switch d.Reason {
	case dialplan.ReasonClass:
		return at.leadsTo(number, "needs the class "+d.Needs).advise("raise the class of %s, or %s", at.owner, at.remedy())
	case dialplan.ReasonBlocked:
		return at.leadsTo(number, "is blocked by a route")
	case dialplan.ReasonIncomplete:
		return at.leadsTo(number, "has a wrong country code or length")
	}
	return at.leadsTo(number, "has no route").advise("run 'bellwether route add %s --trunk NAME', or %s", number, at.remedy())
}
