package main

import (
	"runtime"
	"slices"
	"strings"

	"bellwether/packaging/tier"
)

// extent is how much of a test a step runs.
type extent int

const (
	none extent = iota
	shortCase
	whole
)

// step is one go test.
type step struct {
	name     string
	tag      string
	race     bool // also in the nodes, if the tag is soak
	short    bool // go test -short
	quota    int  // of a starved step, in percent of a core
	packages int  // at a time
	parallel int  // tests of a package at a time; 0: one for each core
	selects  func(test) extent
}

func (s step) builds(t test) bool {
	if s.race {
		return t.Builds(s.tag, "race")
	}
	return t.Builds(s.tag)
}

func (s step) extent(t test) extent {
	if !s.builds(t) {
		return none
	}
	return s.selects(t)
}

// only returns the step for fewer tests.
func (s step) only(keep func(test) bool) step {
	selects := s.selects
	s.selects = func(t test) extent {
		if !keep(t) {
			return none
		}
		return selects(t)
	}
	return s
}

func everything(test) extent { return whole }

// wholeIf selects all of some tests, and the short cases of the others.
func wholeIf(keep func(test) bool) func(test) extent {
	return func(t test) extent {
		switch {
		case keep(t):
			return whole
		case t.ShortCase:
			return shortCase
		}
		return none
	}
}

func isUnit(t test) bool  { return !t.pkg.nodes }
func isQuick(t test) bool { return !t.Long }
func inCI(t test) bool    { return t.Tier != tier.All || t.changed }

// isFlood reports whether a test takes all processors, and so has to run alone.
func isFlood(t test) bool {
	return t.in(acceptance) && (strings.HasPrefix(t.Name, "TestBadInput") || strings.Contains(t.Name, "Flood"))
}

const (
	e2e        = "appliance/test/"
	acceptance = e2e + "acceptance"
	simulation = e2e + "sim"
	cscftest   = "cscf/cscftest"
	lab        = "appliance/lab"
)

// raceCore are the packages that CI always runs with the race detector.
var raceCore = []string{"ha", "controller/consensus", "controller/front", "media/relay", "appliance/node/frontproc", "appliance/node/workerproc"}

// busy is how many packages keep all cores busy, as some tests wait.
var busy = runtime.NumCPU() + 1

// quickSteps are make test.
func quickSteps(starved bool) []step {
	unit := step{name: "unit tests", short: true, packages: busy, selects: wholeIf(isQuick)}.only(isUnit)
	smoke := step{name: "smoke tests", short: true, packages: 1, selects: wholeIf(isQuick)}.only(func(t test) bool { return t.pkg.nodes })
	if !starved {
		return []step{unit, smoke}
	}
	// Three idle nodes need 8 % of a core. With 10 % they miss Raft's timers, so there is a tenth for each.
	hasThreeNodes := func(t test) bool { return t.Name == "TestRegistrationsAndACallOutliveTheirNode" }
	three, others := smoke.only(hasThreeNodes), smoke.only(func(t test) bool { return !hasThreeNodes(t) })
	unit.quota, others.quota, three.quota = 10, 10, 30
	return []step{unit, others, three}
}

// furtherSteps are what make test-all adds to make test, or CI's selection of that.
func furtherSteps(ci bool) []step {
	long := step{name: "long tests", tag: "integration", packages: busy, selects: everything}.
		only(func(t test) bool { return isUnit(t) && t.Tier != tier.Short })
	race := step{name: "race detector", tag: "integration", race: true, packages: busy, selects: everything}.
		only(func(t test) bool { return isUnit(t) && t.pkg.concurrent })
	stories := everything
	if ci {
		long, stories = long.only(inCI), wholeIf(inCI)
		race = race.only(func(t test) bool { return isQuick(t) && (t.pkg.changed || slices.Contains(raceCore, t.pkg.dir)) })
	}
	clusters := func(name string, packages, parallel int, keep func(test) bool) step {
		return step{name: name, tag: "integration", packages: packages, parallel: parallel, selects: stories}.
			only(func(t test) bool { return t.pkg.nodes && t.Tier != tier.Short && keep(t) })
	}
	// In the lab, the code under test runs in the test's process.
	racedLab := func(t test) bool { return t.in(lab) && (!ci || t.pkg.changed) }
	labStep := clusters("lab", 1, 2, racedLab)
	labStep.race = true
	return []step{
		long, race, labStep,
		clusters("floods", 1, 1, isFlood),
		clusters("acceptance", 1, 4, func(t test) bool { return t.in(acceptance) && !isFlood(t) }),
		clusters("clusters", 2, 2, func(t test) bool { return !t.in(acceptance) && !racedLab(t) }),
	}
}
