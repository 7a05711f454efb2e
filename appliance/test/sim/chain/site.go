package chain

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// The numbers of every office. Each has the public number Public(number).
const (
	Menu  = "50"
	Group = "60"
	Route = "62" // has only its public number, whose route names several users
	Room  = "70"

	// SecondPhone is another phone of the user 22, in a site that names it.
	SecondPhone = "22b"
	// OwnMailbox is what a phone's key for voicemail redirects to.
	OwnMailbox = "*97"
	// DirectMailbox is the code for the mailbox of 24.
	DirectMailbox = OwnMailbox + "24"
	// MailboxPrefix and a user are a target.
	MailboxPrefix = "mailbox:"
)

// The settings of every office.
const (
	RingTime     = 20 * time.Second
	GreetingTime = 6 * time.Second
	PromptTime   = 20 * time.Second
	MenuTimeout  = 10 * time.Second // after its one prompt the menu hangs up
)

var (
	// Users have a phone each, of the same name.
	Users = []string{"21", "22", "23", "24", "25"}
	// Outside are the parties beyond the trunk. Nobody calls the last one, who may withhold the number.
	Outside = []string{"x1", "x2", "x3"}
	// MenuKeys are the targets of the menu's transfers.
	MenuKeys = map[string]string{"1": Group, "2": "22"}
	// Services are the flags of `user services` that take a target.
	Services = []string{"forward", "forward-busy", "forward-no-answer", "forward-unreachable", "also-ring"}
	// Switches are a user's services that are on or off. The site has one pickup group.
	Switches = []string{"dnd", "no-call-waiting", "pickup-group"}
)

// IsOutside reports whether a name is one of Outside.
func IsOutside(name string) bool { return slices.Contains(Outside, name) }

// UserOf returns the user of a phone.
func UserOf(phone string) string { return strings.TrimSuffix(phone, "b") }

// Public returns the number by which the world calls a party, or a number of the office.
func Public(name string) string {
	if IsOutside(name) {
		return "+49171000000" + name[1:]
	}
	return "+493055501" + UserOf(name)
}

// Dialled returns what a party dials for a target.
func Dialled(by, target string) string {
	if IsOutside(by) || IsOutside(target) || target == Route {
		return Public(target)
	}
	return target
}

// Habits are words, such as "tcp" or "nat=outer". A missing word is the plainest choice.
type Habits []string

// Has reports whether a word is there.
func (h Habits) Has(word string) bool { return slices.Contains(h, word) }

// Value returns what follows "key=", or "".
func (h Habits) Value(key string) string {
	for _, word := range h {
		if value, ok := strings.CutPrefix(word, key+"="); ok {
			return value
		}
	}
	return ""
}

// List returns the parts of a Value between its commas, or else the default.
func (h Habits) List(key string, otherwise ...string) []string {
	if value := h.Value(key); value != "" {
		return strings.Split(value, ",")
	}
	return otherwise
}

// Site has the habits of "site", "provider", each party, the Group and the Route.
type Site map[string]Habits

// habit is a word with the percentage of sites that have it. Those with the same key exclude each other.
type habit struct {
	word    string
	percent int
}

var (
	siteHabits = []habit{
		{"office", 50}, // nodes and phones share a private network behind a NAT router; else the nodes are public
		{"relay=always", 10},
		{"srtp=optional", 10},
		{"method=two", 30},
	}
	partyHabits = []habit{
		{"hold=inactive", 20},  // in place of sendonly
		{"refresh=empty", 30},  // its re-INVITE has no offer
		{"keys=info", 20},      // in place of RFC 4733
		{"refuses-merged", 30}, // RFC 3261 §8.2.2.2, until its transaction has terminated
	}
	phoneHabits = append([]habit{
		{"tcp", 20},
		{"nat=inner", 15}, // is behind a NAT, and writes its own address
		{"nat=outer", 15}, // writes the router's into Via and Contact, but not into SDP
		{"nat=stun", 5},   // writes the router's everywhere
		{"ports=changed", 40},
		{"codecs=opus", 8}, {"codecs=g722", 4}, {"codecs=pcmu", 8}, {"codecs=opus,g722,pcmu,pcma", 15}, {"codecs=g722,pcma", 15},
		{"srtp", 8},            // requires it; the others refuse it
		{"video", 8},           // offers it, and declines it
		{"server=address", 40}, // writes that in place of the domain
		{"refer-to=contact", 40},
		{"refer-in=consultation", 30},
		{"leaves", 50},      // hangs up when its REFER is accepted, unless that joins two answered calls
		{"holds-first", 50}, // before a REFER
		{"single", 20},      // refuses a second call
		{"anonymous", 5},
		{"keeps-replaces", 30}, // follows a REFER without Replaces with the one that has begun the old call
	}, partyHabits...)
	// programHabits are those of real programs, which are never drawn.
	programHabits = []string{
		"lacks",            // =verbs
		"rings",            // =a time, after which it refuses the call
		"leaves-failed",    // hangs up when its transfer has failed
		"keeps-from",       // follows a REFER with its address in the old call, which may be a group's or a colleague's
		"hides-hold",       // a provider that does not pass on the hold of an outside party
		"one-each",         // refuses a second call with the same party
		"declines-again",   // a call that its user has rejected, if that reaches it once more
		"takes-merged",     // rings for each branch of a call that reaches it
		"ignores-replaces", // rings for a party whom a colleague hands over in the held call
		"own-music",        // plays its tone to a party whom it holds
		"large",            // =tcp: sends each INVITE by TCP, although it has registered by UDP (RFC 3261 §18.1.1)
		"tied",             // ends a transaction with its connection, and responds over no other
		"lazy",             // with "tied": registers a minute after its connection has ended, and meanwhile opens one to repeat a 2xx once
		"pbx",              // the handset behind it does not know of a transfer, and is hung up if that fails
	}
	providerHabits = append([]habit{
		{"codecs=pcma", 40}, {"codecs=g722,pcma", 20},
		{"waits", 40},   // for the first packet after each description
		{"screens", 25}, // refuses a caller id that is not the office's
		{"early-media", 40},
		{"refuses=500", 50},  // a re-INVITE without a common codec
		{"diversions=5", 10}, // that its calls have had
	}, partyHabits...)
)

// Phones returns the names of the site's phones.
func (s Site) Phones() []string {
	if _, ok := s[SecondPhone]; ok {
		return append(slices.Clone(Users), SecondPhone)
	}
	return Users
}

// Parties returns Phones and Outside.
func (s Site) Parties() []string { return slices.Concat(s.Phones(), Outside) }

// With returns the site's numbers, mailboxes and services with other equipment: nodes, provider and
// phones have the habits that it names.
func (s Site) With(equipment Site) Site {
	with := Site{Group: s[Group], Route: s[Route]}
	maps.Copy(with, equipment)
	for _, user := range Users {
		for _, word := range s[user] {
			if key, _, _ := strings.Cut(word, "="); key == "mailbox" || (Action{Verb: key}).IsSetting() {
				with[user] = append(slices.Clone(with[user]), word)
			}
		}
	}
	return with
}

// Members returns those of the Group or the Route.
func (s Site) Members(number string) []string { return s[number].List("members", "22", "23") }

func (s Site) subjects() []string {
	first := []string{"site", "provider"}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(name string) bool { return slices.Contains(first, name) })
	return append(slices.DeleteFunc(first, func(name string) bool { return len(s[name]) == 0 }), others...)
}

// check finds a misspelt word.
func (s Site) check(subject string) error {
	var known []habit
	var further []string
	switch {
	case subject == "site":
		known, further = siteHabits, []string{"ring", "nodes"}
	case subject == Web:
		known, further = webHabits, []string{"agents", "draw"}
	case subject == "provider":
		known = providerHabits
	case subject == Group || subject == Route:
		further = []string{"members", "linear", "overflow", "team"}
	case IsOutside(subject):
		further = []string{"anonymous"}
	case slices.Contains(s.Phones(), subject):
		known, further = phoneHabits, slices.Concat([]string{"node", "mailbox", "name", "own-name"}, Switches, Services)
	default:
		return fmt.Errorf("%q is no part of an office", subject)
	}
	for _, word := range s[subject] {
		key, _, _ := strings.Cut(word, "=")
		if key != "codecs" && !slices.Contains(programHabits, key) && !slices.Contains(further, key) && !slices.ContainsFunc(known, func(h habit) bool { return h.word == word }) {
			return fmt.Errorf("%s has no habit %q", subject, word)
		}
	}
	return nil
}

// PickupCode returns what a phone dials for the call that rings a user, or for "" any.
func PickupCode(user string) string {
	if user == "" {
		return "*8"
	}
	return "**" + user
}
