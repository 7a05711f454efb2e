package state

import (
	"errors"
	"slices"
	"testing"
)

// download stores a SIM with its barred identity and some others.
func download(impi string, identities ...string) Command {
	sub := Subscriber{IMPI: impi, Identities: []Identity{{URI: "sip:" + impi, Barred: true}}}
	for _, uri := range identities {
		sub.Identities = append(sub.Identities, Identity{URI: uri})
	}
	return Command{PutExternal: &PutExternal{Subscriber: sub, Take: true}}
}

func TestAReleasedSubscriberStays(t *testing.T) {
	story := []Command{
		download("a@x", "tel:1"), {Rename: &Rename{IMPI: "a@x", Name: "Ann"}}, MMTel{IMPI: "a@x", DoNotDisturb: true}.Put(),
		{RemoveExternal: &RemoveExternal{IMPI: "a@x", Revision: 1, Keep: true}},
	}
	first, _ := applyWithSnapshots(t, story[0])
	for released, commands := range map[bool][]Command{true: story, false: append(slices.Clone(story), story[0])} {
		s, _ := applyWithSnapshots(t, commands...)
		if s.Released("a@x") != released || s.HolderOf("tel:1") != first.HolderOf("tel:1") || s.NameOf("tel:1") != "Ann" {
			t.Errorf("released is %t, want %t; the name is %q", s.Released("a@x"), released, s.NameOf("tel:1"))
		}
	}
	s, _ := applyWithSnapshots(t, append(story, Command{RemoveExternal: &RemoveExternal{IMPI: "a@x", Revision: 1, Permanent: true}})...)
	if _, services := s.MMTel("a@x"); services || s.External("a@x") {
		t.Errorf("after a permanent termination: services %t, stored %t", services, s.External("a@x"))
	}
}

func TestANumberMovesToAnotherSIM(t *testing.T) {
	before := []Command{
		download("old@x", "tel:1"), {Rename: &Rename{IMPI: "old@x", Name: "Ann"}}, MMTel{IMPI: "old@x", DoNotDisturb: true}.Put(),
		{DialPlan: &DialPlanChange{PutCaller: &Caller{IMPI: "old@x", MaxCalls: 3}}},
		Extension{Number: "60", Hours: &OpeningHours{Closed: "61", NightBy: &NightRight{Users: Names{"old@x"}}}}.Put(),
		{SMS: &SMSChange{Submit: []SMS{{Queue: "old@x", TPDU: Secret{1}}}}},
		{PutSubscribers: &PutSubscribers{Subscribers: []Subscriber{{IMPI: "local@x", Identities: []Identity{{URI: "tel:2"}}}}}},
	}
	first, _ := applyWithSnapshots(t, before...)
	move, replace := download("new@x", "tel:1"), Command{ReplaceExternal: &ReplaceExternal{Old: "old@x", New: "new@x"}}
	for _, c := range []struct {
		name     string
		commands []Command
		refusal  Code
		owner    string
		same     bool // the number has all that it had
	}{
		{"the new SIM is a new holder", []Command{move}, "", "new@x", false},
		{"a refused download takes nothing", []Command{download("new@x", "tel:1", "tel:2")}, Conflict, "old@x", true},
		{"a replacement is the same holder", []Command{move, replace}, "", "new@x", true},
		{"also after its next download", []Command{move, replace, move}, "", "new@x", true},
		{"also if it has taken every identity", []Command{{PutExternal: &PutExternal{Subscriber: Subscriber{IMPI: "old@x", Identities: []Identity{{URI: "tel:1"}}}}}, move, replace}, "", "new@x", true},
		{"the old SIM is nobody afterwards", []Command{move, replace, download("old@x", "tel:1")}, "", "old@x", false},
		{"a SIM with a number is not replaced", []Command{download("new@x", "tel:3"), replace}, Conflict, "old@x", true},
		{"a local subscriber replaces nobody", []Command{move, {ReplaceExternal: &ReplaceExternal{Old: "old@x", New: "local@x"}}}, NotFound, "new@x", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, last := applyWithSnapshots(t, slices.Concat(before, c.commands)...)
			if err := last.Check(); (err != nil || c.refusal != "") && !errors.Is(err, &Error{Code: c.refusal}) {
				t.Fatalf("got %v, want %q", err, c.refusal)
			}
			owner, _ := s.PrivateIdentity("tel:1")
			services, _ := s.MMTel(owner)
			hours, _ := s.Extension("60")
			has := []bool{
				s.HolderOf("tel:1") == first.HolderOf("tel:1"), s.NameOf("tel:1") == "Ann", services.DoNotDisturb, s.Caller(owner).MaxCalls == 3,
				slices.Contains(hours.Hours.NightBy.Users, owner), len(slices.Collect(s.QueuedSMS(owner))) == 1,
			}
			if owner != c.owner || slices.Contains(has, !c.same) {
				t.Errorf("%s has the number, and of holder, name, services, limits, right and text: %v", owner, has)
			}
		})
	}
}
