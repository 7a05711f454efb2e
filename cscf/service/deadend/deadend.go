// Package deadend answers whether each public number reaches somebody, or a mailbox with room,
// open and closed. The command check, an alarm and the plans of changes use it, in a cluster and in a ring.
//
// It routes nothing itself: it follows the decisions of dialplan and the plans of reach. Check and
// Update are pure; a Watch keeps their last result, and asks the media server.
//
// Invariants: a result depends on no clock and no registration, and not on whether a trunk is up.
// A user's phones count as somebody, also with do not disturb, unless none can register. What an operator
// has chosen in order to refuse calls, such as a blocking route or a menu that only speaks, is no dead end.
//
// Failure mode: what cannot be known counts as reached, such as a menu that cannot be read.
package deadend

import (
	"cmp"
	"hash/maphash"
	"maps"
	"reflect"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// Facts are all that the way of a call depends on. Their maps must not be changed once they are checked.
type Facts struct {
	State   *state.State
	Network dialplan.Network           // its PNs are not read
	Menus   map[string]api.MenuChoices // by the attendant's identity
	Full    map[string]bool            // the mailboxes that turn callers away, by identity

	addsMediaServer bool // State is planned, and storing it adds a voicemail worker
}

// platform is the part of the facts on which every number depends.
type platform struct {
	domain      string
	sites       dialplan.Sites
	mediaServer bool // that runs mailboxes, attendants and rooms
	viaCluster  bool // a ring may use the trunks of the cluster beside it
}

func (f Facts) platform() platform {
	p := platform{domain: f.Network.Domain, sites: f.Network.Sites}
	if f.Network.Decide == nil {
		_, stored := f.State.VoicemailGroup()
		p.mediaServer = stored || f.addsMediaServer
		return p
	}
	unrouted, _ := f.Network.Decide(f.State, p.sites, "", "sip:no.such.user@"+p.domain)
	p.mediaServer, p.viaCluster = true, unrouted.Cluster
	return p
}

// Result is the outcome of a check. It never changes. A nil Result has no dead ends.
type Result struct {
	facts    Facts
	platform platform
	direct   bool // an incoming route leads to all subscribers
	numbers  map[string]*outcome
	dead     []api.DeadEnd // by number
	routed   int
	followed int // numbers, by the check that made it
}

// outcome is the result of one number.
type outcome struct {
	dead     *api.DeadEnd
	routed   bool     // a route has this very match
	names    []uint64 // the keys of all users and numbers on its way
	outgoing bool     // its way depends on the outgoing routes
}

// keyOf is the same for all identities of one user part, with and without the +. It is a hash,
// since an update compares the keys of all numbers. A collision only has a number followed once more.
func keyOf(user string) uint64 { return maphash.String(keySeed, strings.TrimPrefix(user, "+")) }

var keySeed = maphash.MakeSeed()

// Check follows a call to each public number: each match of an incoming route, each public number
// with opening hours, each trunk's own, and each number that a route to all subscribers leads to a
// service or to a user who is locked out.
func Check(f Facts) *Result {
	r := &Result{facts: f, platform: f.platform(), numbers: map[string]*outcome{}}
	st, due := f.State, map[string]bool{}
	if len(st.Trunks()) == 0 {
		return r
	}
	for route := range st.Routes() {
		if !route.Incoming {
			break
		}
		due[route.Match] = true
		r.direct = r.direct || route.Subscribers
	}
	for e := range st.Extensions() {
		r.addNumbers(due, e.Number)
	}
	for _, t := range st.Trunks() {
		due[t.Number] = true
	}
	addSubscriber := func(sub state.Subscriber) {
		for _, id := range sub.Identities {
			r.addNumbers(due, dialplan.UserOf(id.URI))
		}
	}
	if r.direct { // any other subscriber only has phones that ring
		for u := range st.AllMMTel() {
			sub, _ := st.Subscription(u.IMPI)
			addSubscriber(sub)
		}
		for sub := range st.AllLockedOut() {
			addSubscriber(sub)
		}
		for identity := range f.Menus {
			r.addNumbers(due, dialplan.UserOf(identity))
		}
	}
	r.follow(due)
	return r
}

// addNumbers adds those by which a trunk may reach a user part without a route of its own.
func (r *Result) addNumbers(due map[string]bool, user string) {
	if dialplan.IsPublic(user) {
		due[user] = true
	} else if r.direct {
		due[dialplan.DirectNumber(r.facts.State, user)] = true
	}
}

// Update returns what Check does, and follows only the numbers on whose way something has changed.
func (r *Result) Update(f Facts) *Result {
	if r == nil || !reflect.DeepEqual(r.platform, f.platform()) {
		return Check(f)
	}
	changes := f.State.RoutingChangesSince(r.facts.State)
	if changes.All || len(f.State.Trunks()) == 0 {
		return Check(f)
	}
	changes.Identities = slices.Concat(changes.Identities, differing(r.facts.Menus, f.Menus), differing(r.facts.Full, f.Full))
	next := *r
	next.facts, next.followed = f, 0
	if changes.None() {
		return &next
	}
	due, changed := map[string]bool{}, map[uint64]bool{}
	for _, number := range changes.Numbers {
		due[number], changed[keyOf(number)] = true, true
		next.addNumbers(due, number)
	}
	for _, identity := range changes.Identities {
		changed[keyOf(dialplan.UserOf(identity))] = true
		next.addNumbers(due, dialplan.UserOf(identity))
	}
	for number, o := range r.numbers {
		if changes.Outgoing && o.outgoing || slices.ContainsFunc(o.names, func(key uint64) bool { return changed[key] }) {
			due[number] = true
		}
	}
	next.numbers = maps.Clone(r.numbers)
	next.follow(due)
	return &next
}

// Plan returns the dead ends that a planned change would add. A cluster without a voicemail worker
// adds one for a new mailbox, attendant or room.
func (r *Result) Plan(f Facts) api.NumberReport {
	f.addsMediaServer = !r.platform.mediaServer && addsMedia(r.facts.State, f.State)
	return r.Update(f).Since(r)
}

// addsMedia reports whether a planned state has a mailbox, an attendant or a room that the stored one lacks.
func addsMedia(stored, planned *state.State) bool {
	for identity, u := range planned.AllServices() {
		if old := stored.UserServices(identity); u.Mailbox() && !old.Mailbox() || u.Attendant && !old.Attendant {
			return true
		}
	}
	for e := range planned.Extensions() {
		if old, _ := stored.Extension(e.Number); e.Room != nil && old.Room == nil {
			return true
		}
	}
	return false
}

// differing returns the keys whose values differ, or that only one map has.
func differing[V any](a, b map[string]V) (keys []string) {
	for key, first := range a {
		if second, ok := b[key]; !ok || !reflect.DeepEqual(first, second) {
			keys = append(keys, key)
		}
	}
	for key := range b {
		if _, ok := a[key]; !ok {
			keys = append(keys, key)
		}
	}
	return keys
}

// follow replaces the outcomes of some numbers, in a Result that nobody has seen yet.
func (r *Result) follow(due map[string]bool) {
	delete(due, "")
	r.dead = slices.DeleteFunc(slices.Clone(r.dead), func(d api.DeadEnd) bool { return due[d.Number] })
	r.followed = len(due)
	w := walker{Facts: r.facts, platform: r.platform, weeks: map[weekKey]week{}}
	for number := range due {
		if old := r.numbers[number]; old != nil && old.routed {
			r.routed--
		}
		o := w.check(number)
		if o == nil {
			delete(r.numbers, number)
			continue
		}
		r.numbers[number] = o
		if o.routed {
			r.routed++
		}
		if o.dead != nil {
			r.dead = append(r.dead, *o.dead)
		}
	}
	slices.SortFunc(r.dead, func(a, b api.DeadEnd) int { return cmp.Compare(a.Number, b.Number) })
}

// Facts returns those that were checked.
func (r *Result) Facts() Facts { return r.facts }

// Report returns all dead ends.
func (r *Result) Report() api.NumberReport { return r.Since(nil) }

// Since returns the dead ends that an earlier result lacks, has for another cause, or has only at some times.
func (r *Result) Since(earlier *Result) api.NumberReport {
	report := api.NumberReport{DeadEnds: []api.DeadEnd{}}
	if r == nil {
		return report
	}
	report.Routed = r.routed
	for _, d := range r.dead {
		switch {
		case earlier.covers(d):
		case len(report.DeadEnds) == api.MaxDeadEnds:
			report.More++
		default:
			report.DeadEnds = append(report.DeadEnds, d)
		}
	}
	return report
}

// covers reports whether the number of a dead end leads nowhere for the same cause, at the same times or always.
func (r *Result) covers(d api.DeadEnd) bool {
	if r == nil {
		return false
	}
	o := r.numbers[d.Number]
	return o != nil && o.dead != nil && o.dead.Cause == d.Cause && (o.dead.When == "" || o.dead.When == d.When)
}
