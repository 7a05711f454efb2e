package mesh

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestWhichWayIsTaken feeds a choice with the answers of a direct way and of one
// round by "c", every 25 ms for so many steps each, and looks where it ends.
func TestWhichWayIsTaken(t *testing.T) {
	type phase struct {
		steps         int
		direct, round bool
		refused       bool // the direct way, instead
	}
	stood := phase{} // no looks and no answers for a second
	for _, tt := range []struct {
		name   string
		phases []phase
		want   string
	}{
		{"while it answers, the direct way", []phase{{100, true, true, false}}, ""},
		{"one lost packet is no cut", []phase{{20, true, true, false}, {9, false, true, false}, {1, true, true, false}}, ""},
		{"a cut one is left for the other that answers", []phase{{20, true, false, false}, {20, false, true, false}}, "c"},
		{"one that never answered, too", []phase{{20, false, true, false}}, "c"},
		{"who is silent by every way is left where it is", []phase{{20, true, true, false}, {400, false, false, false}}, ""},
		{"answers from before the silence say nothing", []phase{{40, true, true, false}, {12, false, false, false}}, ""},
		{"after a cut the direct way is tried for a while first", []phase{{20, false, true, false}, {70, true, true, false}}, "c"},
		{"and taken again when it answers without a gap", []phase{{20, false, true, false}, {100, true, true, false}}, ""},
		{"one that flaps is not", []phase{{20, false, true, false}, {60, true, true, false}, {16, false, true, false}, {60, true, true, false}}, "c"},
		{"at once, if the way round breaks meanwhile", []phase{{20, false, true, false}, {16, true, false, false}}, ""},
		{"a way round that breaks is kept while there is no other", []phase{{20, false, true, false}, {40, false, false, false}}, "c"},
		{"one over which the node says no works", []phase{{20, true, true, false}, {60, false, true, true}}, ""},
		{"who stood still itself accuses nobody", []phase{{20, true, true, false}, stood, {10, false, true, false}}, ""},
		{"but for long", []phase{{20, true, true, false}, stood, {20, false, true, false}}, "c"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			now := time.Duration(0)
			c := newChoice(now)
			c.round["c"] = new(route)
			for _, p := range tt.phases {
				if p == stood {
					now += time.Second
				}
				for range p.steps {
					now += 25 * time.Millisecond
					if p.direct {
						c.direct.heard(now - time.Millisecond)
					}
					if p.refused {
						c.floor = now
					}
					if p.round {
						c.round["c"].heard(now - time.Millisecond)
					}
					c.look(now)
				}
			}
			if c.via != tt.want {
				t.Errorf("the way is %q, want %q", c.via, tt.want)
			}
		})
	}
}

// TestOnlyANodeThatAnswersReconnects: one that died when a way changed is not waited for.
func TestOnlyANodeThatAnswersReconnects(t *testing.T) {
	const ms = time.Millisecond
	for _, tt := range []struct {
		name                string
		direct, round, busy time.Duration // ago; 0: never
		want                bool
	}{
		{"directly", 50 * ms, 0, 0, true},
		{"by a way round", 900 * ms, 50 * ms, 0, true},
		{"no longer", 300 * ms, 400 * ms, 0, false},
		{"late, as all do", 300 * ms, 0, 200 * ms, true},
		{"not for a lease, however late all do", 800 * ms, 0, patience, false},
		{"never", 0, 0, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := &Mesh{began: time.Now().Add(-time.Minute)}
			w := &way{m: m, began: m.began, choice: newChoice(0)}
			m.roster.Store(&roster{ways: map[string]*way{"b": w}})
			w.choice.busy, w.choice.round["c"] = tt.busy, new(route)
			for r, ago := range map[*route]time.Duration{&w.choice.direct: tt.direct, w.choice.round["c"]: tt.round} {
				if ago != 0 {
					r.heard(time.Minute - ago)
				}
			}
			if m.Reconnecting("b") {
				t.Errorf("it answers %s, and reconnects though no way changed", tt.name)
			}
			if m.stir(); m.Reconnecting("b") != tt.want {
				t.Errorf("it answers %s: reconnects is not %v", tt.name, tt.want)
			}
		})
	}
}

// TestABrokenWayRoundIsLeftForAnother: if there is one, and not to and fro.
func TestABrokenWayRoundIsLeftForAnother(t *testing.T) {
	c := newChoice(0)
	c.round["c"], c.round["d"] = new(route), new(route)
	now := time.Duration(0)
	run := func(steps int, answers ...string) {
		for range steps {
			now += 25 * time.Millisecond
			for _, via := range answers {
				c.round[via].heard(now - time.Millisecond)
			}
			c.look(now)
		}
	}
	run(20, "c")
	if c.via != "c" {
		t.Fatalf("the way is %q, want c", c.via)
	}
	run(20, "d")
	if c.via != "d" {
		t.Errorf("the way is %q, want d", c.via)
	}
	run(20, "c", "d")
	if c.via != "d" {
		t.Errorf("the way is %q, want d still: it works", c.via)
	}
}

// When a cluster starts, nodes answer late, and ways round would cost them the
// time that they do not have.
func TestANodeThatHasNotAnsweredYetIsGivenTime(t *testing.T) {
	c := newChoice(0)
	for now := time.Duration(0); now <= strange; now += pingEvery {
		if c.look(now); c.doubtful(now) {
			t.Fatalf("ways round are tried after %v", now)
		}
	}
	if c.look(strange + pingEvery); !c.doubtful(strange + pingEvery) {
		t.Error("they are never tried")
	}
	c.direct.heard(2 * time.Second)
	if now := 2*time.Second + doubt + 1; !c.doubtful(now) {
		t.Error("one that has answered is in doubt no sooner")
	}
}

// Where answers are late anyway, silence is believed later, and not for ever.
func TestABusyMachineAccusesNobodySoon(t *testing.T) {
	for _, tt := range []struct {
		took, after, want time.Duration
	}{
		{time.Millisecond, 0, 2 * time.Millisecond},
		{100 * time.Millisecond, 0, 200 * time.Millisecond},
		{100 * time.Millisecond, calmAfter / 2, 100 * time.Millisecond},
		{100 * time.Millisecond, 2 * calmAfter, 0},
		{time.Minute, 0, patience},
	} {
		var s slowness
		s.answered(time.Second, tt.took)
		s.answered(time.Second, tt.took/10) // the worst counts
		if got := s.allows(time.Second + tt.after); got != tt.want {
			t.Errorf("answers took %v, %v ago: %v more are allowed, want %v", tt.took, tt.after, got, tt.want)
		}
	}
	c := newChoice(0)
	c.round["c"] = new(route)
	c.busy = 200 * time.Millisecond
	c.direct.heard(time.Millisecond)
	for now := 25 * time.Millisecond; c.via == ""; now += 25 * time.Millisecond {
		c.round["c"].heard(now - time.Millisecond)
		if c.look(now); c.via != "" && now <= quiet+c.busy || now > 2*(quiet+c.busy) {
			t.Fatalf("after %v the way is %q", now, c.via)
		}
	}
}
