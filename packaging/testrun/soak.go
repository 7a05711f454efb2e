package main

import (
	"hash/crc32"

	"bellwether/packaging/tier"
)

// part is a part of the soak.
type part struct {
	dirs []string // a test belongs to the longest that it is in; parts that name the same one share its tests
	make []string // arguments of a make that follows the tests
}

// parts are to take at most 30 minutes each, on two cores.
var parts = []part{
	{dirs: []string{"controller", "ha", "media", "packaging", "tui"}},
	{dirs: []string{"cscf", e2e + "phones"}},
	{dirs: []string{"appliance"}, make: []string{"test-deb", "DEBIAN=13"}},
	{dirs: []string{simulation}},
	{dirs: []string{cscftest}},
	{make: []string{"sim", "FAULTS=300", "CHANGES=50", "test-deb", "DEBIAN=12"}},
	{dirs: []string{acceptance}},
	{dirs: []string{e2e + "chaos"}},
	{dirs: []string{e2e + "chaos"}},
	{dirs: []string{e2e + "chaos"}},
	{dirs: []string{e2e + "release", e2e + "seam"}},
	{dirs: []string{e2e + "ring"}},
	{dirs: []string{e2e + "webcall"}},
	{dirs: []string{e2e + "reconnect"}},
	{dirs: []string{"appliance/test"}},
	{make: []string{"interop"}},
}

// shard gives a name one of n numbers, which other names do not change.
func shard(name string, n int) int { return int(crc32.ChecksumIEEE([]byte(name)) % uint32(n)) }

// inPart reports whether a test belongs to the part with this index.
func inPart(t test, index int) bool {
	longest, sharing := "", map[string][]int{}
	for i, p := range parts {
		for _, dir := range p.dirs {
			if t.in(dir) {
				longest, sharing[dir] = max(longest, dir), append(sharing[dir], i)
			}
		}
	}
	among := sharing[longest]
	return len(among) > 0 && among[shard(t.Name, len(among))] == index
}

// soakSteps are the tests of a part, and its share of a starved make test.
func soakSteps(index int) []step {
	// The race detector would make hours of the simulation's long tests.
	raced := func(t test) bool { return !t.in(simulation) || t.Tier == tier.Short }
	steps := []step{
		step{name: "simulation", tag: "soak", packages: busy, selects: everything}.
			only(func(t test) bool { return !raced(t) }),
		step{name: "its short cases", tag: "soak", race: true, short: true, packages: busy, selects: wholeIf(raced)}.
			only(func(t test) bool { return !raced(t) }),
		step{name: "race detector", tag: "soak", race: true, packages: busy, selects: everything}.
			only(func(t test) bool { return raced(t) && !isTimed(t) }),
		step{name: "real-time bounds", tag: "soak", race: true, packages: 1, parallel: 1, selects: everything}.
			only(isTimed),
	}
	for i, s := range steps {
		steps[i] = s.only(func(t test) bool {
			return inPart(t, index) && (t.pkg.concurrent || t.pkg.soaks || t.Tier == tier.All)
		})
	}
	for _, s := range quickSteps(true) {
		steps = append(steps, s.only(func(t test) bool { return shard(t.pkg.dir, len(parts)) == index }))
	}
	return steps
}

// isTimed reports whether a test may bound real time, and so has to run alone.
func isTimed(t test) bool { return t.pkg.nodes || t.pkg.timed && !t.in(simulation, cscftest) }
