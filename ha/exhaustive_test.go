//go:build !race || soak

package ha

import (
	"errors"
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"
)

// Bad input (a damaged journal): a journal or snapshot that is truncated or altered at any byte
// opens with its readable records, reports the damage, and fetches the rest from the partner.
//
//test:long
func TestDamageAnywhereIsFetchedFromThePartner(t *testing.T) {
	d := newFakeDisk()
	server := mustOpen(t, "s", Options{fs: newFakeDisk()})
	var keys, values []string
	// In a bubble each compaction ends before the next record, so the files are always the same.
	synctest.Test(t, func(t *testing.T) {
		j := mustOpen(t, "d", Options{fs: d, CompactAt: 900, SegmentSize: 500, Gather: -1})
		for i, tail := 0, 0; tail < 8; i++ {
			keys, values = append(keys, fmt.Sprint("key", i%7)), append(values, fmt.Sprint("value", i))
			must(t, put(j, 1, keys[i], values[i], time.Time{}))
			if synctest.Wait(); j.Stats().Compactions > 0 {
				tail++
			}
		}
		must(t, remove(j, 1, "key3"))
		must(t, j.Close())
	})
	for i, key := range keys {
		must(t, put(server, 1, key, values[i], time.Time{}))
	}
	must(t, remove(server, 1, "key3"))
	want := content(server, 1)
	count := 0
	damaged(d, func(what string, bad *fakeDisk) {
		o := Options{Identity: "cluster/a", fs: bad, Log: quiet, Salvage: true}
		plain, err := tryOpen(bad.afterPowerCut(nil))
		if err == nil {
			must(t, plain.Close())
		}
		j, err2 := OpenJournal("d", o)
		if err2 != nil {
			t.Fatalf("%s: %v", what, err2)
		}
		if rep := j.Recovery(); (rep.Damage != "") != errors.Is(err, ErrCorrupt) || (rep.Damage != "") != rep.Unproven {
			t.Fatalf("%s: report %+v, without salvage: %v", what, rep, err)
		}
		catchUp(t, server, j, 1)
		if got := content(j, 1); !maps.Equal(got, want) {
			t.Fatalf("%s: %v, want %v", what, got, want)
		}
		must(t, j.Close())
		// And it is whole again, whether or not it is proven.
		after := bad.afterPowerCut(nil)
		j, err = tryOpen(after)
		if err != nil {
			t.Fatalf("%s: opened again: %v", what, err)
		}
		if got := content(j, 1); !maps.Equal(got, want) {
			t.Fatalf("%s: opened again: %v, want %v", what, got, want)
		}
		must(t, j.Close())
		count++
	})
	if count < 1000 {
		t.Errorf("only %d kinds of damage", count)
	}
}

//test:long
func TestEveryFlippedByteIsNoticed(t *testing.T) {
	s := newSmall(t)
	for name, d := range map[string]*fakeDisk{"closed": s.closed, "unclosed": s.unclosed} {
		full := len(d.names[s.name].data)
		final := len(s.states) - 1
		cuts := 0
		for at := range full {
			for _, mask := range []byte{0x01, 0x80, 0xff} {
				bad := s.with(d, func(b []byte) []byte { b[at] ^= mask; return b })
				before := bad.content()
				j, err := tryOpen(bad)
				if err != nil {
					if !errors.Is(err, ErrCorrupt) && !errors.Is(err, ErrVersion) {
						t.Fatalf("%s, byte %d: %v", name, at, err)
					}
					if !maps.Equal(before, bad.content()) {
						t.Fatalf("%s, byte %d: refused, but the files changed", name, at)
					}
					continue
				}
				// Only the very last group may be taken for a torn write,
				// and then that is reported.
				cuts++
				rep := j.Recovery()
				lost := final - int(rep.LastSeq)
				if rep.CutFile == "" || lost > 1 || name == "closed" && lost > 0 {
					t.Errorf("%s, byte %d: opened with %+v", name, at, rep)
				}
				if got := content(j, 1, 2); !maps.Equal(got, s.states[rep.LastSeq]) {
					t.Errorf("%s, byte %d: %v", name, at, got)
				}
				must(t, j.Close())
			}
		}
		if cuts == 0 || cuts > 3*(entryPrefix+entryFixed+20) {
			t.Errorf("%s: %d flips were taken for a torn write", name, cuts)
		}
	}
}
