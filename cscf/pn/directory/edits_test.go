package directory

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// side is the records of one key at a PN, of which Chord keeps the later version.
type side struct {
	key     string
	writer  uint32
	records map[string]chord.Record
	clock   *int64 // in microseconds; the sides share it
	shown   listing
}

func sides(key string, n int) (all []*side) {
	clock := new(int64(1))
	for i := range n {
		all = append(all, &side{key, uint32(i + 1), map[string]chord.Record{}, clock, listing{}})
	}
	return all
}

func (s *side) stored() []chord.Record {
	return slices.DeleteFunc(slices.Collect(maps.Values(s.records)), func(r chord.Record) bool { return r.Value == nil })
}

func (s *side) store(records ...chord.Record) {
	*s.clock++
	for _, r := range records {
		r.Version = uint64(*s.clock)
		s.records[r.Name] = r
	}
}

func (s *side) put(r kv.Record) {
	changes := []chord.Record{{Name: r.Name, Value: r.Value}}
	s.store(append(changes, editsFor(s.key, s.stored(), changes, s.shown, s.writer, time.UnixMicro(*s.clock), func(*recordKind) bool { return false })...)...)
}

func (s *side) get(name string) []byte {
	r, _ := kv.Find(plain(visible(s.key, s.stored())), name)
	return r.Value
}

func (s *side) repair() { s.store(repairsOf(s.key, s.stored(), s.writer, time.UnixMicro(*s.clock))...) }

func (s *side) conflicts() (all []string) {
	for _, c := range conflictsOf(s.key, s.stored(), func(string) listing { return listing{} }) {
		all = append(all, c.What+": "+c.InForce+", not "+c.Other)
	}
	return slices.Sorted(slices.Values(all))
}

func heal(all ...*side) {
	for range 2 {
		for _, from := range all {
			for _, to := range all {
				for name, r := range from.records {
					if r.Version > to.records[name].Version {
						to.records[name] = r
					}
				}
			}
		}
	}
}

func (s *side) edit(change func(*state.Extension)) {
	e := decodeExtension("60", s.get("60"))
	change(&e)
	s.put(serviceRecord("60", e))
}

func group(members ...state.Target) *state.RingGroup {
	return &state.RingGroup{Members: members, Strategy: state.RingAll, RingSeconds: 20}
}

func TestWhatAHealMakesOfTwoEdits(t *testing.T) {
	type edit = func(*state.Extension)
	var (
		remove  = func(e *state.Extension) { *e = state.Extension{Number: "60"} }
		longer  = func(e *state.Extension) { e.Group.RingSeconds = 30 }
		shorter = func(e *state.Extension) { e.Group.RingSeconds = 10 }
		larger  = func(e *state.Extension) { e.Group.Members = []state.Target{"21", "22"} }
		unnamed = func(e *state.Extension) { e.Name = "" }
		renamed = func(e *state.Extension) { e.Name = "Shop" }
		room    = func(e *state.Extension) { e.Room = &state.Room{PIN: "1234"} }
		anew    = func(e *state.Extension) { e.Group = group("25") }
		hours   = func(e *state.Extension) { e.Hours = &state.OpeningHours{Closed: "21"} }
		mark    = func(name string) edit { return func(e *state.Extension) { e.Internal = state.NamesOf(name) } }
	)
	for name, tt := range map[string]struct {
		first, second, want []edit
		conflicts           []string
	}{
		"two fields":              {[]edit{larger}, []edit{longer}, []edit{larger, longer}, nil},
		"the same value":          {[]edit{longer}, []edit{longer}, []edit{longer}, nil},
		"one field":               {[]edit{longer}, []edit{shorter}, []edit{shorter}, []string{`ring seconds of the number 60: "10", not "30"`}},
		"a removed field":         {[]edit{unnamed}, []edit{renamed}, []edit{unnamed}, []string{`name of the number 60: none, not "Shop"`}},
		"a removed group":         {[]edit{remove}, []edit{longer}, []edit{remove}, nil},
		"a removal that is later": {[]edit{hours}, []edit{remove}, []edit{remove, hours}, nil},
		"a group made anew":       {[]edit{remove, anew}, []edit{larger}, []edit{remove, anew, larger}, []string{`members of the number 60: "21 22", not "25"`}},
		"marks":                   {[]edit{mark("21")}, []edit{mark("22")}, []edit{func(e *state.Extension) { e.Internal = state.NamesOf("21", "22") }}, nil},
		"a group and a room":      {[]edit{remove, room}, []edit{remove, anew}, []edit{remove, room}, []string{`group of the number 60: none, not one that exists`}},
	} {
		t.Run(name, func(t *testing.T) {
			both, want := sides(extensionKey("60"), 2), state.Extension{Number: "60", Name: "Sales", Group: group("21")}
			both[0].put(serviceRecord("60", want))
			heal(both...)
			for i, edits := range [][]edit{tt.first, tt.second} {
				for _, change := range edits {
					both[i].edit(change)
				}
			}
			for _, change := range tt.want {
				change(&want)
			}
			heal(both...)
			check := func(when string, conflicts []string) {
				if got := decodeExtension("60", both[1].get("60")); !reflect.DeepEqual(got, want) || !slices.Equal(both[1].conflicts(), conflicts) {
					t.Errorf("%s: got %+v %+v with %q, want %+v %+v with %q", when, got, got.Group, both[1].conflicts(), want, want.Group, conflicts)
				}
			}
			check("at the heal", tt.conflicts)
			both[1].repair()
			check("after the repair", tt.conflicts)
			maps.DeleteFunc(both[1].records, func(_ string, r chord.Record) bool { return isEdit(r) })
			check("when the edits have expired", nil)
		})
	}
}

func TestARemovedTrunkStaysRemovedAndAConflictShowsNoSecret(t *testing.T) {
	both := sides(trunkPrefix+"acme", 2)
	put := func(s *side, password string) {
		s.put(kv.Record{Name: trunkName, Value: marshal(storedTrunk{Trunk: state.Trunk{Name: "acme", Server: "sip:192.0.2.9", User: "u", Password: password}})})
	}
	put(both[0], "first")
	put(both[1], "second")
	heal(both...)
	if got := both[0].conflicts(); !slices.Equal(got, []string{"password of the trunk acme: the later one, not the earlier one"}) {
		t.Errorf("the conflicts are %q", got)
	}
	both[0].put(kv.Record{Name: trunkName})
	put(both[1], "third")
	heal(both...)
	if value, conflicts := both[1].get(trunkName), both[1].conflicts(); value != nil || conflicts != nil {
		t.Errorf("the trunk is %q, with %q", value, conflicts)
	}
}

// Each value is used once, and each side knows exactly which it has seen replaced.
func TestEachEditIsInForceReplacedOrListed(t *testing.T) {
	const impi = "21@example.org"
	for seed := range uint64(300) {
		random, all := rand.New(rand.NewPCG(seed, 0)), sides(shardOf(callersPrefix, impi, userShards), 4)
		type knowledge struct{ set, replaced map[[2]int]bool }
		known := map[*side]knowledge{}
		for _, s := range all {
			known[s] = knowledge{map[[2]int]bool{}, map[[2]int]bool{}}
		}
		read := func(s *side) (c state.Caller) {
			_ = cbor.Unmarshal(s.get(impi), &c)
			return c
		}
		for value := 1; value < 30; value++ {
			s, other, field := all[random.IntN(4)], all[random.IntN(4)], random.IntN(2)
			switch random.IntN(4) {
			case 0:
				heal(s, other)
				for _, pair := range [][2]*side{{s, other}, {other, s}} {
					maps.Copy(known[pair[0]].set, known[pair[1]].set)
					maps.Copy(known[pair[0]].replaced, known[pair[1]].replaced)
				}
			case 1:
				s.repair()
			default:
				c := read(s)
				c.IMPI, *[]*int{&c.MaxCalls, &c.MaxMinutes}[field] = impi, value
				s.put(kv.Record{Name: impi, Value: marshal(c)})
				for change := range known[s].set {
					known[s].replaced[change] = known[s].replaced[change] || change[0] == field
				}
				maps.DeleteFunc(known[s].replaced, func(_ [2]int, replaced bool) bool { return !replaced })
				known[s].set[[2]int{field, value}] = true
			}
			c, conflicts := read(s), strings.Join(s.conflicts(), "\n")+"\n"
			for change := range known[s].set {
				shown := []int{c.MaxCalls, c.MaxMinutes}[change[0]] == change[1] || strings.Contains(conflicts, fmt.Sprintf("not \"%d\"\n", change[1]))
				if shown == known[s].replaced[change] {
					t.Fatalf("seed %d: the change %v is replaced: %t; the caller is %+v with\n%s", seed, change, shown, c, conflicts)
				}
			}
		}
	}
}

func FuzzEdits(f *testing.F) {
	both := sides(extensionKey("60"), 1)
	both[0].edit(func(e *state.Extension) { e.Group = group("21") })
	f.Add(both[0].records["60"].Value, both[0].records[editName(1, "60")].Value, []byte{0xa0})
	f.Fuzz(func(t *testing.T, value, one, other []byte) {
		s := sides(extensionKey("60"), 1)[0]
		s.store(chord.Record{Name: "60", Value: value}, chord.Record{Name: editName(2, "60"), Value: one}, chord.Record{Name: editName(3, "60"), Value: other})
		s.conflicts()
		s.repair()
		if slices.ContainsFunc(visible(s.key, s.stored()), isEdit) {
			t.Error("a reader gets edits")
		}
	})
}

func TestAnEditReplacesTheNameThatOnlyTheDirectoryHasBrought(t *testing.T) {
	for shown, want := range map[bool][]string{true: nil, false: {`the name of 101: "Bob", not "Ann"`}} {
		all := sides("sip:101@example.org", 2)
		all[0].put(passwordRecord(0, Password{}))
		heal(all...)
		all[0].put(nameRecord(0, "Ann"))
		if shown {
			all[1].shown = storedListing(all[0].key, all[0].stored())
		}
		all[1].put(nameRecord(0, "Bob"))
		heal(all...)
		if got := all[0].conflicts(); string(all[0].get(displayNameName)) != "Bob" || !slices.Equal(got, want) {
			t.Errorf("shown %v: the name is %s, and the conflicts are %q", shown, all[0].get(displayNameName), got)
		}
	}
}
