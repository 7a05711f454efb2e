package roundtrip

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/ops/configfile"
	"bellwether/controller/api"
)

// edits are the objects that Edit draws. N and M stand for numbers, so that these change their kinds and holders.
var edits = map[string][]string{
	"users": {
		"N: {}", "N: {mailbox: false, number: []}", "N: {mailbox: true, class: internal}", "N: {name: Anna, forward: M, number: '+4930555001'}", "N: {password: {env: A}, number: '+493055500M'}",
		"N: {password: {env: B}, mailbox: {pin: {env: PIN}, members: M}, dnd: on}",
	},
	"groups":     {"N: {members: M}", "N: {members: [M, 20], mailbox: true, overflow: 'mailbox:N'}"},
	"rooms":      {"N: {}", "N: {pin: {env: PIN}}"},
	"attendants": {"N: {menus: {main: {keys: {1: transfer M}}}}"},
	"hours":      {"N: {timezone: UTC, closed: M, night: on}"},
}

// drawEdit returns a file about four numbers, and the user 20.
func (d *drawer) drawEdit() string {
	numbers, sections := []string{"21", "22", "23", "24"}, map[string][]string{"users": {"20: {}"}}
	var given []string
	for _, n := range d.some(numbers...) {
		kinds := []string{pick(d, "users", "users", "groups", "rooms", "attendants"), "hours"}
		for _, kind := range kinds[:pick(d, 1, 1, 2)] {
			sections[kind] = append(sections[kind], strings.NewReplacer("N:", n+":", ":N", ":"+n, "M", pick(d, append(given, "20")...)).Replace(pick(d, edits[kind]...)))
		}
		given = append(given, n)
	}
	var text strings.Builder
	for _, kind := range slices.Sorted(maps.Keys(sections)) {
		fmt.Fprintf(&text, "%s:\n  %s\n", kind, strings.Join(sections[kind], "\n  "))
	}
	return text.String()
}

// Edit applies random files over each other, between an operator's removals. A file that is not
// refused must apply whole, also if it is cut off, as the plan has said, and must roll back.
func Edit(t *testing.T, c *api.Client, seed uint64, count int) {
	s, applied := newSystem(t, c), 0
	d := &drawer{system: s, random: rand.New(rand.NewPCG(seed, 0))}
	for s.empty(); applied < count; {
		prune, damaged := d.chance(75), d.chance(25)
		text := d.drawEdit()
		if damaged {
			d.did(nil, s.RemoveSubscriber(t.Context(), pick(d, "20", "21", "22")+"@"+s.domain))
			d.did(nil, s.RemoveAttendant(t.Context(), "23"))
		}
		if tried := s.edit(text, prune, d.random.IntN(8), d.chance(50)); tried {
			applied++
		}
	}
}

func (s system) write(text string) (folder string) {
	folder = s.t.TempDir()
	must(0, os.WriteFile(filepath.Join(folder, configfile.InFolder), []byte(text), 0o600))
	return folder
}

// edit applies a file, which it cuts off once, and reports whether that was neither refused nor without changes.
func (s system) edit(text string, prune bool, cutAt int, rollBack bool) bool {
	folder, before := s.write(text), s.returnable()
	p := must(s.PlanConfig(s.t.Context(), api.ConfigRequest{Config: s.load(folder), Prune: prune}))
	if len(p.Problems) > 0 || len(p.Changes) == 0 {
		return false
	}
	s.t.Logf("prune %t, cut at %d:\n%s", prune, cutAt, text)
	s.apply(folder, prune, cutAt)
	s.apply(folder, prune, -1)
	if again := s.plan(api.ConfigRequest{Config: s.load(folder), Prune: prune}, text); len(again.Changes) > 0 || !slices.Equal(again.Extra, p.Extra) {
		s.t.Fatalf("after the plan %+v over\n%s\na second apply has the plan %+v", p, before, again)
	}
	if !rollBack {
		return true
	}
	back := s.plan(api.ConfigRequest{Rollback: true}, "the saved configuration")
	s.run(api.ConfigRequest{Rollback: true}, -1, before)
	if !slices.ContainsFunc(back.Warnings, func(text string) bool { return strings.Contains(text, "cannot return") }) {
		s.compare("the export after a rollback", before, s.returnable())
	}
	return true
}

// GiveAway applies files that give a number to another owner. A group, a room or an attendant would be
// reached by whatever named its user; a file without those references must be applied as it is written.
func GiveAway(t *testing.T, c *api.Client, seed uint64, count int) {
	const (
		first = `
users: {20: {}, 21: {number: '+4930555001'}, 22: {forward: 21}}
groups: {23: {members: [21, 20], overflow: 21}}
hours: {21: {timezone: UTC, closed: 20, night: on}}
routes: [{match: '+4930555002', user: [21, 20]}]
`
		others = `
routes: [{match: '+4930555002', user: 20}]
users: {20: {}, 22: {forward: off}}
groups:
  23: {members: 20}
`
	)
	successors := []string{"  21: {members: 20}\n", "rooms: {21: {}}\n", "attendants: {21: {menus: {main: {keys: {1: transfer 20}}}}}\n"}
	s, random := newSystem(t, c), rand.New(rand.NewPCG(seed, 0))
	for i := range count {
		s.empty()
		s.apply(s.write(first), false, -1)
		must(0, s.RemoveSubscriber(t.Context(), "21@"+s.domain))
		if tried := s.edit(others+successors[i%3], i%2 == 0, random.IntN(8), true); !tried {
			t.Fatalf("the file with %s is refused", successors[i%3])
		}
	}

	// The next holder of a number is no member of a team mailbox.
	s.empty()
	s.apply(s.write("users: {20: {}, 21: {mailbox: {members: 20}}}"), false, -1)
	must(0, s.RemoveSubscriber(t.Context(), "20@"+s.domain))
	if p := s.plan(api.ConfigRequest{Config: s.load(s.write("users: {20: {}, 21: {mailbox: true}}"))}, ""); len(p.Changes) != 1 {
		t.Errorf("the addition of a user has the changes %+v", p.Changes)
	}

	// Nor does a number's next owner get the hours that have outlived an attendant.
	s.empty()
	s.apply(s.write("users: {20: {}}\nattendants: {21: {menus: {main: {keys: {1: transfer 20}}}}}\nhours: {21: {timezone: UTC, closed: 20, night: on}}"), false, -1)
	must(0, s.RemoveAttendant(t.Context(), "21"))
	settle()
	tried := s.edit("users: {21: {}}", false, -1, false)
	if after := s.returnable(); !tried || strings.Contains(after, "hours") {
		t.Errorf("after a user has got an attendant's number:\n%s", after)
	}

	// Hours that stay in the file are stored again for the next owner.
	const hours = "\nhours: {21: {timezone: UTC, closed: 20, night: on}}"
	for _, owner := range []string{"attendants: {21: {menus: {main: {keys: {1: transfer 20}}}}}", "rooms: {21: {}}"} {
		s.empty()
		s.apply(s.write("users: {20: {}}\n"+owner+hours), false, -1)
		if tried := s.edit("users: {20: {}, 21: {}}"+hours, true, -1, true); !tried {
			t.Fatalf("the file after %q is refused", owner)
		}
	}

	// The target of a menu, and a member whom the file takes out, changes its kind and is missing in between.
	const menu = "attendants:\n  22: {menus: {main: {keys: {1: transfer 21}}}}\n"
	for i := range 4 {
		s.empty()
		s.apply(s.write(menu+"  21: {menus: {main: {keys: {1: transfer 20}}}}\nusers: {20: {}}\ngroups: {23: {members: [21, 20]}}"), false, -1)
		owner := []string{"users: {20: {}}\nrooms: {21: {}}", "users: {20: {}, 21: {}}"}[i%2]
		if tried := s.edit(menu+"groups: {23: {members: 20}}\n"+owner, true, i/2, true); !tried {
			t.Fatalf("the file with %q is refused", owner)
		}
	}
}
