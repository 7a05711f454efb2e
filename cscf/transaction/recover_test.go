package transaction

import (
	"fmt"
	"testing"
	"time"
)

const second = time.Second

func tales() []tale {
	both := [][]Peer{{bob, carol}}
	return []tale{
		{
			name: "answered after it rang", groups: [][]Peer{{bob}}, want: "200",
			acts: map[Peer][]act{bob: {{0, 180}, {3 * second, 200}}}, ends: map[Peer]string{bob: "200"},
		},
		{
			name: "answered at once", groups: [][]Peer{{bob}}, want: "200",
			acts: map[Peer][]act{bob: {{0, 200}}}, ends: map[Peer]string{bob: "200"},
		},
		{
			name: "busy", groups: [][]Peer{{bob}}, want: "486",
			acts: map[Peer][]act{bob: {{0, 180}, {3 * second, 486}}}, ends: map[Peer]string{bob: "486"},
		},
		{
			name: "of two phones one is busy, the other answers", groups: both, want: "200",
			acts: map[Peer][]act{bob: {{0, 180}, {2 * second, 486}}, carol: {{0, 180}, {5 * second, 200}}},
			ends: map[Peer]string{bob: "486", carol: "200"},
		},
		{
			name: "two phones are busy", groups: both, want: "486",
			acts: map[Peer][]act{bob: {{2 * second, 486}}, carol: {{0, 180}, {5 * second, 486}}},
			ends: map[Peer]string{bob: "486", carol: "486"},
		},
		{
			name: "of two phones one answers, the other stops ringing", groups: both, want: "200",
			acts: map[Peer][]act{bob: {{0, 180}, {5 * second, 200}}, carol: {{0, 180}}},
			ends: map[Peer]string{bob: "200", carol: "487"},
		},
		{
			name: "one phone speaks for all", groups: both, want: "603",
			acts: map[Peer][]act{bob: {{0, 180}, {5 * second, 603}}, carol: {{0, 180}}},
			ends: map[Peer]string{bob: "603", carol: "487"},
		},
		{
			name: "the second phone rings when the first is busy", groups: [][]Peer{{bob}, {carol}}, want: "200",
			acts: map[Peer][]act{bob: {{0, 180}, {2 * second, 486}}, carol: {{0, 180}, {5 * second, 200}}},
			ends: map[Peer]string{bob: "486", carol: "200"},
		},
		{
			name: "cancelled while it rings", groups: [][]Peer{{bob}}, cancel: 4 * second, want: "487",
			acts: map[Peer][]act{bob: {{0, 180}}}, ends: map[Peer]string{bob: "487"},
		},
		{
			name: "cancelled before the phone says anything", groups: [][]Peer{{bob}}, cancel: 1500 * time.Millisecond, want: "487",
			acts: map[Peer][]act{bob: {{5 * second, 180}}}, ends: map[Peer]string{bob: "487"},
		},
		{
			name: "cancelled at two phones", groups: both, cancel: 4 * second, want: "487",
			acts: map[Peer][]act{bob: {{0, 180}}, carol: {{0, 183}}}, ends: map[Peer]string{bob: "487", carol: "487"},
		},
		{
			name: "cancelled while the second phone rings", groups: [][]Peer{{bob}, {carol}}, cancel: 6 * second, want: "487",
			acts: map[Peer][]act{bob: {{2 * second, 480}}, carol: {{0, 180}}}, ends: map[Peer]string{bob: "480", carol: "487"},
		},
		{
			name: "nobody answers", groups: [][]Peer{{bob}}, want: "408", within: [2]time.Duration{181 * second, 185*second + slack},
			acts: map[Peer][]act{bob: {{0, 180}}}, ends: map[Peer]string{bob: "487"},
		},
	}
}

// An I-CSCF has no records, and any other one carries on: its neighbours, who
// repeat what is under way, must never have been told too much.
func TestACallThroughALayerWithoutRecordsEndsAsItsCalleeDecides(t *testing.T) {
	cfg := testConfig
	cfg.Promiseless, cfg.Inherits, cfg.Recovery = true, true, -1
	for _, tl := range tales() {
		if len(tl.groups) > 1 || len(tl.groups[0]) > 1 || tl.within[1] > 0 {
			continue // Timer C is then its neighbours'
		}
		t.Run(tl.name, func(t *testing.T) {
			steps := play(t, tl, &stage{cfg: cfg, heir: true})
			for n := 1; n <= steps && !t.Failed(); n++ {
				play(t, tl, &stage{cfg: cfg, heir: true, dieAt: []int{n}})
				play(t, tl, &stage{cfg: cfg, heir: true, dieAt: []int{n, n + 2}})
			}
		})
	}
}

// Where the records are lost, the callee's word still reaches the caller, and a
// CANCEL the phone.
func TestACallWhoseRecordIsLostGoesOnByItsBranches(t *testing.T) {
	cfg := testConfig
	cfg.Inherits = true
	for _, tl := range tales() {
		if len(tl.groups) > 1 || len(tl.groups[0]) > 1 || tl.within[1] > 0 {
			continue
		}
		t.Run(tl.name, func(t *testing.T) {
			for n := 3; n <= 5; n++ { // the INVITE has left, and nothing was promised
				play(t, tl, &stage{cfg: cfg, keeps: true, forget: true, heir: true, dieAt: []int{n}})
			}
		})
	}
}

// One layer dies after each step that it takes, in turn: whatever has happened
// by then, the call ends as the phones and the caller want it to, and no phone
// rings twice.
func TestACallEndsAsItsCalleeDecidesWhoeverDies(t *testing.T) {
	for _, tl := range tales() {
		t.Run(tl.name, func(t *testing.T) {
			steps := play(t, tl, &stage{cfg: testConfig, keeps: true})
			if t.Failed() {
				return
			}
			for n := 1; n <= steps; n++ {
				for _, lossy := range []bool{false, true} {
					play(t, tl, &stage{cfg: testConfig, keeps: true, dieAt: []int{n}, lossy: lossy})
					play(t, tl, &stage{cfg: testConfig, keeps: true, dieAt: []int{n, n + 2}, lossy: lossy})
					if t.Failed() {
						t.Fatal(fmt.Sprintf("died after step %d of %d", n, steps))
					}
				}
			}
		})
	}
}
