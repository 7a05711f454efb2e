//go:build soak

package demo

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
)

// few is enough to lose, and is soon registered.
// With the race detector a message costs ten times as much: more of them would
// overload the cluster, and none would be answered in time any more.
var few = stake{
	users: 30, confirmed: 4, ringing: 5, load: crowd.Load{Registrations: 5, Calls: 2}, pace: 100 * time.Millisecond,
	habits: []phone.Habit{phone.Linphone, phone.JsSIP},
}

// toll runs Chaos and returns what it printed.
func toll(t *testing.T, ctx context.Context, o Options, out interface{ Bytes() []byte }, said *progress) Toll {
	t.Helper()
	e2e.Progress("%s", t.Name())
	err := Chaos(ctx, o)
	var got Toll
	if jerr := json.Unmarshal(out.Bytes(), &got); err != nil || jerr != nil {
		t.Fatalf("%v, %v; it said:\n%s\n%s", err, jerr, out, said)
	}
	if got.Seed > 1<<53 {
		t.Errorf("the seed %d is larger than what a reader of JSON must know exactly (RFC 8259 §6)", got.Seed)
	}
	for _, key := range []string{"outage_ms_p50", "outage_ms_p99", "outage_ms_max", "registrations_lost", "confirmed_lost", "ringing_lost", "seed", "kinds", "web_calls_lost", "web_gap_ms_p95", "transports", "calls_missed"} {
		if !strings.Contains(string(out.Bytes()), `"`+key+`"`) {
			t.Errorf("the result lacks %s", key)
		}
	}
	return got
}

func TestOneFaultOfAKindAfterTheOther(t *testing.T) {
	o, tmp, out, said := options(t)
	o.JSON, o.stake, o.Chaos = true, &few, Havoc{Kills: 1, Kinds: []string{"worker", "leader", "frozen", "switch", "none"}, Seed: 7}
	got := toll(t, t.Context(), o, out, said)
	if got.Seed != 7 || got.Faults != 5 || got.Interrupted || got.RegistrationsLost+got.ConfirmedLost+got.RingingLost > 0 {
		t.Errorf("it found %+v; it said:\n%s", got, said)
	}
	for _, k := range []string{"worker", "leader", "frozen", "switch", "none"} {
		if f := got.Kinds[k]; f.Faults != 1 || f.OutageMSMax == 0 {
			t.Errorf("of the kind %s it found %+v", k, f)
		}
	}
	if got.Work.Registrations == 0 || got.Work.Calls == 0 {
		t.Errorf("nothing went on meanwhile: %+v", got.Work)
	}
	if got := left(t, tmp); len(got) > 0 {
		t.Errorf("left are %q", got)
	}
}

func TestInterruptedChaosSaysWhatItFound(t *testing.T) {
	o, tmp, out, said := options(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	o.JSON, o.stake, o.Chaos = true, &few, Havoc{Kills: 100, Kinds: []string{"switch"}}
	said.word, said.do = "; 99 to go", cancel
	got := toll(t, ctx, o, out, said)
	if !got.Interrupted || got.Faults != 1 || len(got.Failures) > 0 {
		t.Errorf("it found %+v; it said:\n%s", got, said)
	}
	if got := left(t, tmp); len(got) > 0 {
		t.Errorf("left are %q", got)
	}
	if !slices.Equal(Kinds(), []string{"worker", "node", "leader", "frozen", "switch", "none"}) {
		t.Errorf("the kinds are %v", Kinds())
	}
}
