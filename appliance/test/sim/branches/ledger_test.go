//go:build !race || soak

package branches

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/pn/directory"
)

// field is one that operators set to numbers. Each number is used once, so a value names its change.
type field struct {
	name   string // as a conflict has it
	record string // "": it is never removed
	set    func(b *branch, n int) error
	get    func(b *branch) int // 0: none
}

const edited, editedGroup, editedTrunk = "1101", "60", "acme"

func planOf(b *branch) *state.State {
	st, _ := b.Directory.DialPlan()
	return st
}

func failure[T any](_ T, err error) error { return err }

func numberIn(text string) int {
	n, _ := strconv.Atoi(strings.TrimLeft(text, "n"))
	return n
}

func callerField(name string, change func(string) api.CallerChange, get func(state.Caller) int) field {
	return field{name + " of the caller " + edited, "", func(b *branch, n int) error {
		c := change(strconv.Itoa(n))
		c.User = edited
		return failure(b.admin().DialPlan().SetCaller(b.Context(), c))
	}, func(b *branch) int { return get(planOf(b).Caller(edited + "@" + domain)) }}
}

func serviceField(name string, change func(int) api.ServicesChange, get func(state.MMTel) int) field {
	return field{name + " of the services of " + edited, "", func(b *branch, n int) error {
		c := change(n)
		c.User = edited
		return failure(b.admin().DialPlan().SetUserServices(b.Context(), c))
	}, func(b *branch) int {
		u, _ := planOf(b).MMTel(edited + "@" + domain)
		return get(u)
	}}
}

func groupField(name string, change func(int) api.RingGroupChange, get func(state.Extension) int) field {
	return field{name + " of the number " + editedGroup, editedGroup, func(b *branch, n int) error {
		c := change(n)
		c.Number = editedGroup
		return failure(b.admin().DialPlan().SetRingGroup(b.Context(), c)) // without members it adds none
	}, func(b *branch) int {
		if e, _ := planOf(b).Extension(editedGroup); e.Group != nil {
			return get(e)
		}
		return 0
	}}
}

func trunkField(name string, change func(*api.TrunkSettings, int), get func(*state.Trunk) int) field {
	return field{name + " of the trunk " + editedTrunk, editedTrunk, func(b *branch, n int) error {
		t, err := b.admin().DialPlan().Trunk(b.Context(), editedTrunk)
		if err != nil {
			return err
		}
		change(&t.TrunkSettings, n)
		return failure(b.admin().DialPlan().PutTrunk(b.Context(), api.TrunkChange{Settings: t.TrunkSettings, Replace: true}))
	}, func(b *branch) int {
		if t, ok := planOf(b).Trunk(editedTrunk); ok {
			return get(t)
		}
		return 0
	}}
}

func named(n int) *string { return new(fmt.Sprint("n", n)) }

// editedFields come in pairs of one record, or of one user.
var editedFields = []field{
	callerField("max calls", func(n string) api.CallerChange { return api.CallerChange{MaxCalls: n} }, func(c state.Caller) int { return c.MaxCalls }),
	callerField("max minutes", func(n string) api.CallerChange { return api.CallerChange{MaxMinutes: n} }, func(c state.Caller) int { return c.MaxMinutes }),
	serviceField("ring seconds", func(n int) api.ServicesChange { return api.ServicesChange{RingSeconds: &n} }, func(u state.MMTel) int { return u.RingSeconds }),
	serviceField("pickup group", func(n int) api.ServicesChange { return api.ServicesChange{PickupGroup: named(n)} }, func(u state.MMTel) int { return numberIn(u.PickupGroup) }),
	groupField("name", func(n int) api.RingGroupChange { return api.RingGroupChange{Name: named(n)} }, func(e state.Extension) int { return numberIn(e.Name) }),
	groupField("ring seconds", func(n int) api.RingGroupChange { return api.RingGroupChange{RingSeconds: &n} }, func(e state.Extension) int { return e.Group.RingSeconds }),
	trunkField("max calls", func(s *api.TrunkSettings, n int) { s.MaxCalls = n }, func(t *state.Trunk) int { return t.MaxCalls }),
	trunkField("user", func(s *api.TrunkSettings, n int) { s.User = *named(n) }, func(t *state.Trunk) int { return numberIn(t.User) }),
	{"the name of " + edited, "", func(b *branch, n int) error {
		u, err := b.Directory.User(b.Context(), edited)
		if err != nil {
			return err
		}
		return b.Directory.PutSubscriber(b.Context(), u, nil, *named(n))
	}, func(b *branch) int { return numberIn(planOf(b).NameOf("sip:" + edited + "@" + domain)) }},
	{"the setting " + state.MaxCallsSetting, "", func(b *branch, n int) error {
		return failure(b.admin().Set(b.Context(), state.MaxCallsSetting, strconv.Itoa(n), nil, 0))
	}, func(b *branch) int { return planOf(b).Number(state.MaxCallsSetting, 0) }},
}

// change is an attempt to set a field.
type change struct {
	field, value int
	acknowledged bool
	replaces     int              // the value that its PN showed before
	heardBy      map[*branch]bool // the PNs that may know of it
	superseded   bool             // a PN that may have known of it has changed the field since
}

// ledger has operators edit a few records, and knows nothing of how the ring merges them.
type ledger struct {
	*firm
	random  *rand.Rand
	pairs   []int // of editedFields, which this chain edits
	cut     map[[2]*branch]bool
	changes []*change
	removed map[string]bool // whether an attempt to remove a record was acknowledged
}

func newLedger(f *firm, random *rand.Rand) *ledger {
	plan, trunk := f.branches[0].admin().DialPlan(), api.DefaultTrunk()
	trunk.Name, trunk.Server, trunk.ProbeSeconds = editedTrunk, "192.0.2.9", 0
	f.must(failure(plan.PutTrunk(f.Context(), api.TrunkChange{Settings: trunk})))
	f.must(failure(plan.SetRingGroup(f.Context(), api.RingGroupChange{Number: editedGroup, Members: []string{edited}, RingSeconds: new(5)})))
	time.Sleep(time.Second)
	return &ledger{firm: f, random: random, pairs: random.Perm(len(editedFields) / 2)[:2], cut: map[[2]*branch]bool{}, removed: map[string]bool{}}
}

func (l *ledger) sever(from, to []*branch) {
	l.spread()
	for _, a := range from {
		for _, b := range to {
			l.net.Cut(a.host, b.host)
			l.cut[[2]*branch{a, b}] = true
		}
	}
}

// spread lets each change reach the PNs to which packets can flow.
func (l *ledger) spread() {
	for range l.branches {
		for _, c := range l.changes {
			for _, to := range l.branches {
				c.heardBy[to] = slices.ContainsFunc(l.branches, func(from *branch) bool { return c.heardBy[from] && !l.cut[[2]*branch{from, to}] })
			}
		}
	}
}

// act makes a random change at a PN, which may refuse it.
func (l *ledger) act(b *branch) {
	i := 2*l.pairs[l.random.IntN(len(l.pairs))] + l.random.IntN(2)
	f := editedFields[i]
	if f.record != "" && l.random.IntN(20) == 0 {
		l.remove(b, f.record)
		return
	}
	c := &change{field: i, value: 6 + len(l.changes), replaces: f.get(b), heardBy: map[*branch]bool{b: true}}
	err := f.set(b, c.value)
	l.Logf("%v sets %s from %d to %d: %v", b, f.name, c.replaces, c.value, err)
	c.acknowledged, l.changes = err == nil, append(l.changes, c)
	l.spread()
	for _, earlier := range l.changes[:len(l.changes)-1] {
		met := slices.ContainsFunc(l.branches, func(at *branch) bool { return earlier.heardBy[at] && c.heardBy[at] })
		earlier.superseded = earlier.superseded || earlier.field == i && met
	}
}

func (l *ledger) remove(b *branch, record string) {
	plan := b.admin().DialPlan()
	var err error
	if record == editedTrunk {
		_, err = plan.RemoveTrunk(l.Context(), api.TrunkRemoval{Name: record})
	} else {
		_, err = plan.RemoveExtension(l.Context(), api.ExtensionRemoval{Number: record, Part: "group"})
	}
	l.Logf("%v removes %s: %v", b, record, err)
	l.removed[record] = l.removed[record] || err == nil
}

// check follows a heal.
func (l *ledger) check() {
	l.spread()
	var conflicts []directory.Conflict
	for _, b := range l.branches {
		conflicts = append(conflicts, b.Directory.Conflicts()...)
	}
	for i, f := range editedFields {
		inForce := f.get(l.branches[0])
		for _, b := range l.branches {
			if got := f.get(b); got != inForce {
				l.Fatalf("%s is %d at %v, and %d at %v", f.name, inForce, l.branches[0], got, b)
			}
		}
		acknowledged, attempted := l.removed[f.record]
		if acknowledged && inForce != 0 {
			l.Fatalf("%s is %d after its removal", f.name, inForce)
		}
		if !attempted || inForce != 0 {
			l.checkChanges(i, inForce, conflicts)
		}
	}
}

func (l *ledger) checkChanges(field, inForce int, conflicts []directory.Conflict) {
	name := editedFields[field].name
	for _, c := range l.changes {
		listed := slices.ContainsFunc(conflicts, func(x directory.Conflict) bool {
			return x.What == name && numberIn(strings.Trim(x.Other, `"`)) == c.value && numberIn(strings.Trim(x.InForce, `"`)) == inForce
		})
		replaced := slices.ContainsFunc(l.changes, func(later *change) bool {
			return later.field == field && later.acknowledged && later.replaces == c.value
		})
		switch {
		case c.field != field:
		case c.acknowledged && c.value != inForce && !c.superseded && !listed:
			l.Fatalf("%s has lost the value %d to %d; the conflicts are %+v", name, c.value, inForce, conflicts)
		case replaced && (c.value == inForce || listed):
			l.Fatalf("%s has got the value %d back; it is %d, and the conflicts are %+v", name, c.value, inForce, conflicts)
		}
	}
}
