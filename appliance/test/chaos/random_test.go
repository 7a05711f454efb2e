//go:build soak

package chaos

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/packaging/soak"
)

// shortly is how long the random part lasts without CHAOS.
const shortly = 45 * time.Second

// large is what is at stake in TestRandomFaults.
var large = size{users: 100, calls: 20, ringing: 10}

// number reads a number that the environment may ask for.
func number(t testing.TB, name string, otherwise uint64) uint64 {
	s := os.Getenv(name)
	if s == "" {
		return otherwise
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// report is what a run of random faults found.
type report struct {
	Seed uint64 `json:"seed"`
	// Unharmed is how many faults in a row, the longest such row, cost nothing.
	Unharmed int                      `json:"in_a_row_without_loss"`
	All      crowd.Figures            `json:"all"`
	Kinds    map[string]crowd.Figures `json:"kinds"`
}

// TestRandomFaults breaks one thing after the other, each when the cluster is
// whole again: for a time, or as many as CHAOS_FAULTS says.
func TestRandomFaults(t *testing.T) {
	d, wanted := duration(t, "CHAOS", shortly), int(number(t, "CHAOS_FAULTS", 0))
	b := startFull(t, large, journal, raftLog)
	b.atRandom(t, append(b.processFaults(), b.nodeFaults()...), d, wanted)
}

// TestRandomFaultsOfProcesses is for the race detector: fewer phones and milder faults.
func TestRandomFaultsOfProcesses(t *testing.T) {
	b := start(t, small)
	b.atRandom(t, b.processFaults(), shortly, 0)
}

// atRandom draws as many faults as are wanted, or for 0 draws them for the time d.
func (b *bed) atRandom(t *testing.T, faults []func(r *rand.Rand) fault, d time.Duration, wanted int) {
	r := report{Seed: soak.Seed(t), Kinds: map[string]crowd.Figures{}}
	e2e.Progress("    CHAOS_SEED=%d", r.Seed)
	b.addStreams(r.Seed, phone.Linphone, phone.JsSIP, phone.PJSUA) // baresip would take two minutes a fault
	random := rand.New(rand.NewPCG(r.Seed, 0))
	row, until := 0, time.Now().Add(d)
	for n := 1; n <= wanted || wanted == 0 && time.Now().Before(until); n++ {
		f := faults[random.IntN(len(faults))](random)
		t.Logf("fault %d: %s", n, f.name)
		row++
		if b.suffer(f) {
			row = 0
		}
		r.Unharmed = max(r.Unharmed, row)
	}
	var all []crowd.Verdict
	for kind, verdicts := range b.verdicts {
		r.Kinds[kind] = crowd.Sum(verdicts)
		all = append(all, verdicts...)
	}
	r.All = crowd.Sum(all)
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%s", text)
}

// others are two different nodes.
func others(r *rand.Rand) (i, j int) {
	i = r.IntN(nodes)
	return i, (i + 1 + r.IntN(nodes-1)) % nodes
}

// processFaults are those of single processes.
func (b *bed) processFaults() []func(r *rand.Rand) fault {
	return []func(r *rand.Rand) fault{
		func(r *rand.Rand) fault { return b.killProcess(r.IntN(nodes), "worker") },
		func(r *rand.Rand) fault { return b.killProcess(r.IntN(nodes), "front") },
		func(r *rand.Rand) fault { return b.freezeProcesses(r.IntN(nodes), "worker") },
	}
}

// nodeFaults are those of nodes, of the network, of disks and of several
// processes.
func (b *bed) nodeFaults() []func(r *rand.Rand) fault {
	return []func(r *rand.Rand) fault{
		func(r *rand.Rand) fault { return b.killNode(r.IntN(nodes)) },
		func(*rand.Rand) fault { return b.killLeader() },
		func(r *rand.Rand) fault { return b.freezeProcesses(r.IntN(nodes), "front") },
		func(r *rand.Rand) fault { return b.freezeProcesses(r.IntN(nodes), "") },
		func(r *rand.Rand) fault { i, j := others(r); return b.betweenNodes(i, j) },
		func(r *rand.Rand) fault { i, j := others(r); return b.oneWay(i, j) },
		func(r *rand.Rand) fault { return b.alone(r.IntN(nodes)) },
		func(r *rand.Rand) fault { return b.unplugged(r.IntN(nodes)) },
		func(r *rand.Rand) fault { i, j := others(r); return b.inTurn(i, j, r.IntN(2) == 0) },
		func(r *rand.Rand) fault { return b.fillDisk(r.IntN(nodes), journal) },
		func(r *rand.Rand) fault { return b.fillDisk(r.IntN(nodes), raftLog) },
		func(r *rand.Rand) fault { return b.stallDisk(r.IntN(nodes), journal) },
		func(r *rand.Rand) fault { return b.stallDisk(r.IntN(nodes), raftLog) },
		func(r *rand.Rand) fault {
			return b.jumpClock(r.IntN(nodes), time.Duration(r.IntN(1200)-600)*time.Second)
		},
		func(*rand.Rand) fault { return b.restartAll() },
	}
}
