package state

import (
	"slices"
	"testing"
)

func TestEachKindHasOneNameAndOneEntry(t *testing.T) {
	for _, row := range kinds {
		if got, ok := row.Kind.Info(); !ok || got != row {
			t.Errorf("%s: Info() = %v, want %v: the name is used twice", row.Kind, got, row)
		}
		if got, ok := KindOf(row.Entry); !ok || got != row.Kind {
			t.Errorf("KindOf(%q) = %s, want %s: the entry is used twice", row.Entry, got, row.Kind)
		}
		if row.Entry < 'a' || row.Entry > 'z' {
			t.Errorf("%s: entry %q is no letter of a worker id", row.Kind, row.Entry)
		}
		if row.Since < 1 || row.Since > Version {
			t.Errorf("%s: Since is %d, want 1 to %d", row.Kind, row.Since, Version)
		}
	}
}

func TestSomeTraitsAreClosedToNewKinds(t *testing.T) {
	for _, tt := range []struct {
		name  string
		trait Traits
		want  []Kind
	}{
		{"the state has two assignment tables", Assigned, []Kind{PCSCF, SCSCF}},
		{"the token without a group means any I-CSCF", Balanced, []Kind{ICSCF}},
		{"method two has three settings", Direct, []Kind{PCSCF, ICSCF, SCSCF}},
		{"an upgrade adds no worker to a node that lists none", Default, []Kind{PCSCF, ICSCF, SCSCF}},
	} {
		if got := KindsWith(tt.trait); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestTraitsComeWithWhatTheyNeed(t *testing.T) {
	for _, k := range Kinds {
		if k.Is(Assigned) && !k.Is(Replicated) {
			t.Errorf("%s is Assigned but not Replicated", k)
		}
		if (k.Is(Public) || k.Is(Direct)) && !k.Is(SIPEntry) {
			t.Errorf("%s is Public or Direct but has no SIPEntry", k)
		}
		if _, ok := SettingValues(MethodSetting + string(k)); ok != k.Is(Direct) {
			t.Errorf("%s: has a routing setting: %v, want %v", k, ok, k.Is(Direct))
		}
	}
}

func TestAnUnknownKindHasNoFacts(t *testing.T) {
	k := Kind("x-cscf")
	if _, ok := k.Info(); ok || k.Valid() || k.Is(0) || k.Entry() != 0 || k.RecordsOnly() {
		t.Errorf("%s has facts", k)
	}
	if got, ok := KindOf(0); ok {
		t.Errorf("KindOf(0) = %s, want none", got)
	}
}

func TestKindNames(t *testing.T) {
	for trait, want := range map[Traits]string{
		Balanced: "i-cscf", Assigned: "p-cscf or s-cscf", Default: "p-cscf, i-cscf or s-cscf",
	} {
		if got := KindNames(trait); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOnlyUsersCountAsRecordsOfTheCSCFs(t *testing.T) {
	for _, k := range KindsWith(Default) {
		if (Group{Kind: k}).MayHaveRecords() || !(Group{Kind: k, Users: 1}).MayHaveRecords() {
			t.Errorf("%s: MayHaveRecords does not follow the number of users", k)
		}
	}
}
