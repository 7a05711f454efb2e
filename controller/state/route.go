package state

import (
	"strconv"
	"strings"
)

// The limits of routes.
const (
	MaxRoutes       = 500_000
	MaxRouteChanges = 100 // in one command, which then fits MaxCommandSize
	MaxRouteUsers   = 16

	maxAlternatives = 128 // routes for one number or prefix
	maxDigits       = 32
)

// MatchEmergency is the Match of an outgoing route for all emergency numbers.
const MatchEmergency = "emergency"

// Route says where calls go. It has exactly one target: Trunk, Users, Mailbox,
// Subscribers or Block. A Route that a State returns must not be changed.
type Route struct {
	Incoming bool `cbor:"i,omitempty"`
	// Match of an outgoing route is a prefix of international numbers ("+49", "+") or of
	// extensions ("8"), a domain ("@example.org"), or MatchEmergency. Match of an
	// incoming route is a whole number, a prefix with a star ("+4930123*"), or "*".
	Match string `cbor:"m"`
	From  string `cbor:"f,omitempty"` // incoming: only from this trunk

	Trunk       string   `cbor:"t,omitempty"`
	Users       []string `cbor:"u,omitempty"` // canonical identities that ring together
	Mailbox     string   `cbor:"v,omitempty"` // a canonical identity
	Subscribers bool     `cbor:"a,omitempty"` // the subscriber with the called number or name
	Block       bool     `cbor:"b,omitempty"` // no further route is tried
	// Holders has, for each of Identities, the user that it was when the route was added, or 0.
	Holders []Holder `cbor:"h,omitempty"`

	Priority    int    `cbor:"p,omitempty"` // the lowest first
	Weight      int    `cbor:"w,omitempty"` // share among equal priorities; 0 counts as 1
	RingSeconds int    `cbor:"r,omitempty"` // until the next route; 0: no limit
	Strip       int    `cbor:"s,omitempty"` // leading digits to remove, at most those of Match
	Prepend     string `cbor:"e,omitempty"`
	Class       string `cbor:"c,omitempty"` // needed in place of the number's, except for premium rates
}

// PutRoutes returns the command that adds or replaces at most MaxRouteChanges routes.
func PutRoutes(routes ...Route) Command { return Command{DialPlan: &DialPlanChange{PutRoutes: routes}} }

// Target describes where the route leads.
func (r *Route) Target() string {
	switch {
	case r.Trunk != "":
		return "trunk " + r.Trunk
	case r.Mailbox != "":
		return "voicemail " + r.Mailbox
	case r.Subscribers:
		return "subscribers"
	case r.Block:
		return "block"
	}
	return strings.Join(r.Users, " ")
}

// ID distinguishes routes by direction, match, source and target.
func (r *Route) ID() string {
	return strconv.FormatBool(r.Incoming) + " " + r.Match + " " + r.From + " " + r.Target()
}

// Exact reports whether the route is for one incoming number.
func (r *Route) Exact() bool { return r.Incoming && !strings.HasSuffix(r.Match, "*") }

// Rewrite applies Strip and Prepend to a number that the route matches. Either removes the +.
func (r *Route) Rewrite(number string) string {
	if r.Strip == 0 && r.Prepend == "" {
		return number
	}
	number = strings.TrimPrefix(number, "+")
	return r.Prepend + number[min(r.Strip, len(number)):]
}

func (r *Route) key() string { return strings.TrimSuffix(r.Match, "*") }

// Validate checks the route by itself. Apply checks its trunks, and the proposer its users.
func (r *Route) Validate() error {
	digits, err := r.matchedDigits()
	switch {
	case err != nil:
		return err
	case countTrue(r.Trunk != "", len(r.Users) > 0, r.Mailbox != "", r.Subscribers, r.Block) != 1:
		return invalid("a route needs exactly one target: a trunk, users, a mailbox, all subscribers, or block")
	case !r.Incoming && (r.From != "" || r.Trunk == "" && !r.Block):
		return invalid("only an incoming route can have a source trunk, or lead to users or a mailbox")
	case r.Incoming && r.Trunk != "" && r.From == "":
		return invalid("an incoming route to a trunk must name the trunk that the calls come from")
	case r.Match == MatchEmergency && (r.Block || r.Class != ""):
		return invalid("emergency calls cannot be blocked or limited to a class")
	case r.Trunk == "" && (r.Class != "" || !r.Subscribers && (r.Strip != 0 || r.Prepend != "")):
		return invalid("class, strip and prepend have no effect with this target; leave them out")
	case len(r.Prepend) > maxDigits || strings.Trim(strings.TrimPrefix(r.Prepend, "+"), "0123456789*#") != "":
		return invalid("cannot prepend %.40q; use digits, * and #, after an optional +", r.Prepend)
	case len(r.Holders) > 0 && len(r.Holders) != len(r.Identities()):
		return invalid("the route has %d holders for %d identities", len(r.Holders), len(r.Identities()))
	case r.Strip < 0 || r.Strip > digits:
		return invalid("cannot strip %d digits: %s has %d", r.Strip, r.Match, digits)
	}
	errs := []error{
		checkClass(r.Class), checkRange("the number of users", len(r.Users), 0, MaxRouteUsers),
		checkRange("the priority", r.Priority, 0, 65535), checkRange("the weight", r.Weight, 0, 65535),
		checkRange("the ring time in seconds", r.RingSeconds, 0, 180),
	}
	for _, name := range []string{r.From, r.Trunk} {
		if name != "" {
			errs = append(errs, checkName("trunk name", name))
		}
	}
	for _, user := range r.Users {
		errs = append(errs, checkAOR(user))
	}
	if r.Mailbox != "" {
		errs = append(errs, checkAOR(r.Mailbox))
	}
	return firstError(errs...)
}

func (r *Route) matchedDigits() (int, error) {
	number := r.Match
	switch {
	case r.Incoming:
		number = r.key()
	case r.Match == MatchEmergency:
		return 0, nil
	case strings.HasPrefix(r.Match, "@"):
		return 0, checkName("domain", r.Match[1:])
	}
	digits := strings.TrimPrefix(number, "+")
	if r.Match == "" || r.Exact() && digits == "" || len(digits) > maxDigits || !onlyDigits(digits) || strings.HasPrefix(number, "+0") {
		return 0, invalid("%.40q is not a number or a prefix such as +4930", r.Match)
	}
	return len(digits), nil
}
