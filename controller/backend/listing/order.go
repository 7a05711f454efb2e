package listing

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/state"
)

// Order is what a list is ordered by. Those who have the same there come by IMPI or,
// with ByPCSCF, by identity.
type Order string

// The orders. Those by worker are of users only, BySecret is of subscribers.
const (
	// Found is the order in which a text is found the fastest: whose IMPI begins with
	// it, then whose identity does, then all others. Without a text it is ByIMPI.
	Found      Order = ""
	ByIMPI     Order = "impi"
	ByIdentity Order = "identity" // of a subscriber who is no user: the first one
	BySecret   Order = "secret"
	ByPCSCF    Order = "p-cscf" // the home; who has none comes last, Down or not
	BySCSCF    Order = "s-cscf" // the home
)

// pass is one way through the state: through the keys of a tree that begin with a
// text. Passes are ordered by their names.
type pass struct {
	name  string
	tree  tree
	begin string
	group state.GroupID                               // only its users; 0: all
	takes func(key string, sub state.Subscriber) bool // who else belongs there; nil: all
	one   bool                                        // a user is listed with the identity that is the key
}

// tree is a part of the state with keys in order.
type tree int

const (
	subscribers tree = iota // by IMPI
	identities
	atPCSCF // users by public identity
	atSCSCF // users by IMPI
)

// everybody is the tree with all that may be listed by IMPI.
func (l *lister) everybody() tree {
	if l.q.Registered {
		return atSCSCF
	}
	return subscribers
}

// order are the passes of the order that was asked for.
func (l *lister) order() []pass {
	switch l.q.Order {
	case ByIMPI:
		return []pass{{name: "0", tree: l.everybody()}}
	case ByIdentity:
		return []pass{{name: "0", tree: identities, one: l.q.Registered, takes: func(aor string, sub state.Subscriber) bool {
			if l.q.Registered {
				return slices.ContainsFunc(Registered(l.st, sub), func(id state.Identity) bool { return id.URI == aor })
			}
			return sub.Identities[0].URI == aor
		}}}
	case BySecret:
		return l.bySecret()
	case ByPCSCF:
		return l.byWorker(state.PCSCF)
	case BySCSCF:
		return l.byWorker(state.SCSCF)
	}
	return l.quick(strings.TrimSpace(l.q.Match))
}

// quick are the ways on which a text is found, the fastest first. The last goes
// through everybody. Somebody who is found by several is listed by the first of them.
func (l *lister) quick(match string) []pass {
	var out []pass
	add := func(t tree, begin string) {
		out = append(out, pass{name: strconv.Itoa(len(out)), tree: t, begin: begin})
	}
	for _, begin := range slices.Compact([]string{match, strings.ToLower(match)}) {
		if begin == "" {
			break
		}
		add(l.everybody(), begin)
		if strings.Contains(begin, ":") {
			add(identities, begin)
			continue
		}
		for _, scheme := range []string{"sip:", "tel:", "tel:+"} {
			add(identities, scheme+begin)
		}
	}
	add(l.everybody(), "")
	return out
}

// earlier reports whether a pass before number i lists a subscriber, or whether that
// one does under another key.
func (l *lister) earlier(i int, key string, sub state.Subscriber) bool {
	p := l.passes[i]
	return slices.ContainsFunc(l.passes[:i], func(p pass) bool { return p.key(sub) != "" }) ||
		p.tree == identities && p.key(sub) != key
}

// key is the least one under which a pass meets a subscriber, "" if it does not.
func (p pass) key(sub state.Subscriber) string {
	if p.tree != identities {
		if strings.HasPrefix(sub.IMPI, p.begin) {
			return sub.IMPI
		}
		return ""
	}
	least := ""
	for _, id := range sub.Identities {
		if strings.HasPrefix(id.URI, p.begin) && (least == "" || id.URI < least) {
			least = id.URI
		}
	}
	return least
}

// byWorker has a pass for each worker that is somebody's home.
func (l *lister) byWorker(k state.Kind) []pass {
	var out []pass
	t := atSCSCF
	if k == state.PCSCF {
		t = atPCSCF
		out = append(out, l.homeless())
	}
	for g := range l.st.Groups() {
		if g.Kind == k && g.Serving != "" && g.Users > 0 {
			out = append(out, pass{name: g.Home, tree: t, group: g.ID, one: k == state.PCSCF})
		}
	}
	if len(out) == 0 {
		return []pass{{name: "0", tree: atSCSCF}} // nobody is registered
	}
	slices.SortFunc(out, func(a, b pass) int { return cmp.Compare(a.name, b.name) })
	return out
}

// homeless are the users without a P-CSCF. Who that is is not known until everybody
// has been looked at: they come last in both directions.
func (l *lister) homeless() pass {
	p := pass{name: "~", tree: atSCSCF, takes: func(_ string, sub state.Subscriber) bool {
		_, ok := l.st.Assignment(state.PCSCF, Registered(l.st, sub)[0].URI)
		return !ok
	}}
	if l.q.Down {
		p.name = " "
	}
	return p
}

// bySecret has a pass for each set of secrets that somebody has: none, passwords,
// passwords and a SIM, a SIM.
func (l *lister) bySecret() []pass {
	var out []pass
	for i, set := range []state.Schemes{
		0, state.DigestMD5, state.DigestMD5 | state.AKAv1, state.DigestMD5 | state.DigestSHA256, state.DigestMD5 | state.DigestSHA256 | state.AKAv1,
		state.DigestSHA256, state.DigestSHA256 | state.AKAv1, state.AKAv1,
	} {
		if l.st.With(set) > 0 {
			out = append(out, pass{name: strconv.Itoa(i), takes: func(_ string, sub state.Subscriber) bool { return sub.Schemes() == set }})
		}
	}
	if len(out) == 0 {
		return []pass{{name: "0"}}
	}
	return out
}

// shown is a subscriber as the pass lists it.
func (p pass) shown(key string, sub state.Subscriber) state.Subscriber {
	if i := slices.IndexFunc(sub.Identities, func(id state.Identity) bool { return id.URI == key }); p.one && i >= 0 {
		sub.Identities = sub.Identities[i : i+1]
	}
	return sub
}

// Registered are the identities under which a user is listed: those that have a
// P-CSCF or, where none has, the first that is not barred.
func Registered(st *state.State, sub state.Subscriber) []state.Identity {
	var out []state.Identity
	for _, id := range sub.Identities {
		if _, ok := st.Assignment(state.PCSCF, id.URI); ok {
			out = append(out, id)
		}
	}
	if len(out) == 0 {
		i := max(0, slices.IndexFunc(sub.Identities, func(id state.Identity) bool { return !id.Barred }))
		out = sub.Identities[i : i+1]
	}
	return out
}
