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
		folder, prune, damaged := t.TempDir(), d.chance(75), d.chance(25)
		must(0, os.WriteFile(filepath.Join(folder, configfile.InFolder), []byte(d.drawEdit()), 0o600))
		if damaged {
			d.did(nil, s.RemoveSubscriber(t.Context(), pick(d, "20", "21", "22")+"@"+s.domain))
			d.did(nil, s.RemoveAttendant(t.Context(), "23"))
		}
		before := s.returnable()
		p := must(s.PlanConfig(t.Context(), api.ConfigRequest{Config: s.load(folder), Prune: prune}))
		if len(p.Problems) > 0 || len(p.Changes) == 0 {
			continue
		}
		applied++
		t.Logf("edit %d, prune %t:\n%s", applied, prune, read(folder))
		s.apply(folder, prune, d.random.IntN(8))
		s.apply(folder, prune, -1)
		if again := s.plan(api.ConfigRequest{Config: s.load(folder), Prune: prune}, read(folder)); len(again.Changes) > 0 || !slices.Equal(again.Extra, p.Extra) {
			t.Fatalf("after the plan %+v over\n%s\na second apply has the plan %+v", p, before, again)
		}
		if d.chance(50) {
			continue
		}
		back := s.plan(api.ConfigRequest{Rollback: true}, "the saved configuration")
		s.run(api.ConfigRequest{Rollback: true}, -1, before)
		if !slices.ContainsFunc(back.Warnings, func(text string) bool { return strings.Contains(text, "cannot return") }) {
			s.compare("the export after a rollback", before, s.returnable())
		}
	}
}
