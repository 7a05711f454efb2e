package state

import "strings"

// Traits is a set of facts about a kind of worker.
type Traits uint16

// The traits.
const (
	Assigned     Traits = 1 << iota // users are assigned to its groups; only the P-CSCF and the S-CSCF have a table for that
	Replicated                      // its groups have records, which are replicated to a standby
	Balanced                        // any group takes any request, so the least loaded one is chosen
	SIPEntry                        // fronts listen for it at a port of their service addresses: see Node.Port
	Public                          // its entry takes requests without a token from anybody
	ReportsCalls                    // it reports calls
	Direct                          // it may route by method two, at its entry port + 10
	Default                         // a node whose configuration lists no workers runs one
)

// PN is the kind of a node of a P2P-SIP ring. The ring keeps its records.
const PN Kind = "pn"

// KindInfo is what every controller knows about a kind of worker.
type KindInfo struct {
	Kind   Kind
	Entry  byte // names the kind in link frames and in default worker ids; unique
	Traits Traits
	Since  int // the Version that every controller needs before a worker of the kind is accepted
}

// kinds is the only list of worker kinds. It is a literal, not filled by init
// functions, so that Apply does not depend on which packages are linked.
var kinds = [...]KindInfo{
	{PCSCF, 'p', Assigned | Replicated | SIPEntry | Public | Direct | Default, 1},
	{ICSCF, 'i', Balanced | SIPEntry | Direct | Default, 1},
	{SCSCF, 's', Assigned | Replicated | SIPEntry | ReportsCalls | Direct | Default, 1},
	{WebCall, 'w', Replicated | ReportsCalls, 3},
	{Voicemail, 'v', Replicated, 3},
	{PN, 'r', 0, 3},
}

// Info returns the facts about k, and false for an unknown kind.
func (k Kind) Info() (KindInfo, bool) {
	for i := range kinds {
		if kinds[i].Kind == k {
			return kinds[i], true
		}
	}
	return KindInfo{}, false
}

// Is reports whether k is a known kind that has all the traits t.
func (k Kind) Is(t Traits) bool {
	info, ok := k.Info()
	return ok && info.Traits&t == t
}

// Entry returns the byte that names k in link frames, 0 for an unknown kind.
func (k Kind) Entry() byte {
	info, _ := k.Info()
	return info.Entry
}

// KindOf returns the kind that an entry byte names.
func KindOf(entry byte) (Kind, bool) {
	for i := range kinds {
		if kinds[i].Entry == entry {
			return kinds[i].Kind, true
		}
	}
	return "", false
}

// KindsWith returns the kinds that have all the traits t, in the order of the
// table. With no traits it returns every kind.
func KindsWith(t Traits) []Kind {
	var out []Kind
	for _, info := range kinds {
		if info.Traits&t == t {
			out = append(out, info.Kind)
		}
	}
	return out
}

// KindNames lists the kinds that have all the traits t, for a message:
// "p-cscf, i-cscf or s-cscf".
func KindNames(t Traits) string {
	var b strings.Builder
	all := KindsWith(t)
	for i, k := range all {
		switch {
		case i == 0:
		case i == len(all)-1:
			b.WriteString(" or ")
		default:
			b.WriteString(", ")
		}
		b.WriteString(string(k))
	}
	return b.String()
}

// RecordsOnly reports whether groups of kind k have records but no assigned users.
// The cluster state cannot tell whether such a group is empty.
func (k Kind) RecordsOnly() bool { return k.Is(Replicated) && !k.Is(Assigned) }

// MayHaveRecords reports whether anything may be lost with the group.
func (g Group) MayHaveRecords() bool { return g.Users > 0 || g.Kind.RecordsOnly() }
