package consensus

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

var three = map[string]bool{"a": true, "b": true, "c": true}

func TestWhatConfirmsALead(t *testing.T) {
	at := func(ms int) time.Time { return time.UnixMilli(1_000_000).Add(time.Duration(ms) * time.Millisecond) }
	for _, tt := range []struct {
		name   string
		voters map[string]bool
		took   func(b *beats)
		want   bool
	}{
		{"nobody answered", three, func(*beats) {}, false},
		{"one of three took a heartbeat that left after the question", three, func(b *beats) { b.took("b", 5, at(100)) }, true},
		{"the answer was under way when the question came, and is seen after a freeze", three, func(b *beats) { b.took("b", 5, at(99)) }, false},
		{"it was taken in an earlier term", three, func(b *beats) { b.took("b", 4, at(100)) }, false},
		{"who took it has no vote", map[string]bool{"a": true, "b": false, "c": true, "d": true}, func(b *beats) { b.took("b", 5, at(100)) }, false},
		{"two of five", map[string]bool{"a": true, "b": true, "c": true, "d": true, "e": true}, func(b *beats) { b.took("b", 5, at(100)) }, false},
		{"the only one", map[string]bool{"a": true}, func(*beats) {}, true},
	} {
		b := newBeats(at(0))
		tt.took(b)
		if got, _ := b.confirm(tt.voters, "a", 5, at(100)); got != tt.want {
			t.Errorf("%s: %v", tt.name, got)
		}
	}
}

func TestWhenAnOlderLeaderWasFollowed(t *testing.T) {
	at := func(ms int) time.Time { return time.UnixMilli(1_000_000).Add(time.Duration(ms) * time.Millisecond) }
	for _, tt := range []struct {
		name  string
		beats [][2]int // term, time
		term  uint64
		want  int
	}{
		{"the process just began", nil, 5, 0},
		{"it voted, and has not heard the new leader", [][2]int{{4, 10}, {4, 50}}, 5, 50},
		{"it has heard the new leader", [][2]int{{4, 10}, {4, 50}, {5, 300}, {5, 340}}, 5, 50},
		{"it began after the election", [][2]int{{5, 300}, {5, 340}}, 5, 0},
		{"the old leader went on after a freeze", [][2]int{{4, 50}, {5, 300}, {4, 320}, {5, 340}}, 5, 320},
		{"and another leader came then", [][2]int{{4, 50}, {5, 300}, {4, 320}, {6, 340}}, 6, 320},
	} {
		b := newBeats(at(0))
		for _, beat := range tt.beats {
			b.follow(uint64(beat[0]), at(beat[1]))
		}
		if got := b.until(tt.term); !got.Equal(at(tt.want)) {
			t.Errorf("%s: %v after the process began, want %d ms", tt.name, got.Sub(at(0)), tt.want)
		}
	}
}

// Whatever is late, stands still, begins anew or is handed over: once a majority
// has said until when it followed older leaders, none of these has had or will have
// a question confirmed that came in later.
func TestNoOlderLeaderIsConfirmedAfterWhatAMajoritySays(t *testing.T) {
	type question struct {
		term uint64
		at   time.Time
	}
	names := []string{"a", "b", "c"}
	confirmed, newest := 0, 0
	for seed := range uint64(300) {
		rnd := rand.New(rand.NewPCG(seed, 3))
		now := time.UnixMilli(1_000_000)
		type event struct {
			at time.Time
			do func()
		}
		var todo []event
		after := func(longest int, do func()) {
			if rnd.IntN(8) == 0 {
				longest *= 40 // a freeze, or a way that is slow
			}
			todo = append(todo, event{now.Add(time.Duration(rnd.IntN(longest)) * time.Millisecond), do})
		}
		type member struct {
			b     *beats
			term  uint64 // as its raft knows it
			leads uint64
		}
		members := map[string]*member{}
		for _, n := range names {
			members[n] = &member{b: newBeats(now)}
		}
		var granted []question
		words := map[uint64]map[string]time.Time{} // by term and member
		term := uint64(0)
		for range 3000 {
			now = now.Add(time.Millisecond)
			for i := 0; i < len(todo); i++ {
				if e := todo[i]; !e.at.After(now) {
					todo = append(todo[:i], todo[i+1:]...)
					i--
					e.do()
				}
			}
			if rnd.IntN(150) == 0 { // an election, at once: as after a transfer
				term++
				won, votes := term, 0
				candidate := members[names[rnd.IntN(3)]]
				for _, m := range members {
					after(10, func() {
						if m.term >= won {
							return
						}
						m.term = won
						if votes++; votes == 2 && candidate.term == won {
							candidate.leads = won
						}
					})
				}
			}
			name := names[rnd.IntN(3)]
			m := members[name]
			switch rnd.IntN(10) {
			case 0, 1, 2: // a heartbeat
				if m.leads == 0 {
					break
				}
				sent, of, b := now, m.leads, m.b
				for _, to := range names {
					if other := members[to]; to != name {
						after(5, func() {
							heard := other.b
							heard.follow(of, now)
							after(3, func() { // raft looks at the term later
								if other.term <= of && heard == other.b {
									other.term = of
									after(5, func() { b.took(raft.ServerID(to), of, sent) })
								}
							})
						})
					}
				}
			case 3, 4, 5: // a question, as Verify does
				if m.leads == 0 {
					break
				}
				asked, of, b := now, m.leads, m.b
				b.follow(of, asked)
				if m.term != of {
					m.leads = 0
					break
				}
				if by := names[rnd.IntN(3)]; rnd.IntN(2) == 0 && majorityOfTwo(three, name, by) { // as VerifyWith and Follows do
					after(5, func() {
						if members[by].b.follow(of, now); members[by].term == of {
							granted = append(granted, question{of, asked})
						}
					})
				}
				after(50, func() {
					if ok, _ := b.confirm(three, name, of, asked); ok && m.term == of && b == m.b {
						granted = append(granted, question{of, asked})
					}
				})
			case 6, 7: // a word
				if words[m.term] == nil {
					words[m.term] = map[string]time.Time{}
				}
				if _, ok := words[m.term][name]; !ok {
					words[m.term][name] = m.b.until(m.term)
				}
			case 8:
				if rnd.IntN(20) == 0 { // it begins anew
					m.b, m.leads = newBeats(now), 0
				}
			}
		}
		confirmed += len(granted)
		for term, said := range words {
			for _, q := range granted {
				earlier := 0
				for _, until := range said {
					if until.Before(q.at) {
						earlier++
					}
				}
				if q.term < term && earlier > 1 {
					t.Fatalf("seed %d: a leader of term %d was confirmed after a majority had turned to term %d: %v", seed, q.term, term, said)
				}
			}
			newest = max(newest, int(term))
		}
	}
	if confirmed < 10_000 || newest < 10 {
		t.Errorf("only %d questions were confirmed, in %d terms", confirmed, newest)
	}
}

func TestTheBoundOnOlderLeasesNeverGoesBack(t *testing.T) {
	for _, terms := range [][]uint64{{1, 1}, {1, 2}, {2, 1}, {3, 1, 1}} {
		start := time.Now()
		b := newBeats(start)
		var want time.Time
		for i, term := range terms { // each caller read the clock before the previous one
			at := start.Add(time.Minute - time.Duration(i)*time.Second)
			if b.follow(term, at); term < 3 && want.IsZero() {
				want = at
			}
		}
		if got := b.until(3); !got.Equal(want) {
			t.Errorf("terms %v: the bound is %v before the last grant", terms, want.Sub(got))
		}
	}
}
