package ha

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// flip damages each entry of the first segment that contains a text.
func flip(d *fakeDisk, text string) {
	f := d.names["d/"+fileName(segmentFile, 1)]
	f.data = bytes.ReplaceAll(f.data, []byte(text), []byte("?"+text[1:]))
}

// serveAlone has a restart and write without its standby, and returns its records.
func serveAlone(t *testing.T, w *world) map[string]string {
	w.start("a")
	a := w.serve()
	a.SetAlone(1, true)
	write(t, a, "alone", "changed", "added later")
	must(t, remove(a, 1, "deleted later"))
	defer w.stop("a")
	return content(a, 1)
}

// wantAfterStart starts both nodes, and checks their records once they are in sync.
func (w *world) wantAfterStart(t *testing.T, want map[string]string) {
	t.Helper()
	w.start("a")
	w.start("b")
	w.serve()
	w.awaitSync(1)
	wantContent(t, w.nodes["a"].r, want, 1)
	w.wantSame(1)
}

// Without a quorum, a process gets the cluster state of the last Raft snapshot.
func TestAStartInAnOldEpochDoesNotMakeACopyOlder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, _, want := stoppedPair(t, 0)
		w.change(func() { w.state[1].epoch = 3 })
		w.wantAfterStart(t, want)
		time.Sleep(time.Second)
		w.stop("a", "b")
		want = serveAlone(t, w)
		w.change(func() { w.state[1].epoch = 1 })
		w.start("a")
		w.serve()
		w.stop("a")
		w.change(func() { w.state[1].epoch = 3 })
		w.wantAfterStart(t, want)
		if loss := w.nodes["a"].r.Loss(); !loss.At.IsZero() {
			t.Errorf("reported %+v", loss)
		}
	})
}

// With worker serve-alone, the cluster state does not learn that the standby is out of sync.
func TestWritesSinceARestartOutliveATakeover(t *testing.T) {
	for restarts := range 2 {
		synctest.Test(t, func(t *testing.T) {
			w, _, _ := stoppedPair(t, 0)
			want := serveAlone(t, w)
			for range restarts {
				w.start("a")
				w.serve()
				w.stop("a")
			}
			w.takeover(1, true)
			w.wantAfterStart(t, want)
			if loss := w.nodes["a"].r.Loss(); !loss.At.IsZero() {
				t.Errorf("reported %+v", loss)
			}
		})
	}
}

func TestWritesToAnOlderCopyAreSetAsideAfterATakeover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, older, want := stoppedPair(t, 0)
		w.nodes["a"].disk = older["a"]
		serveAlone(t, w)
		w.takeover(1, true)
		w.wantAfterStart(t, want)
		if !strings.Contains(aside(w.nodes["a"].disk), "added lateralone") {
			t.Error("the writes are gone")
		}
		if w.nodes["a"].r.Loss().Served.IsZero() {
			t.Error("no loss is reported")
		}
	})
}

func TestADamagedCopyKeepsWhatTheOtherLacks(t *testing.T) {
	const position = `"head"`
	for name, tt := range map[string]struct{ damage, standby string }{
		"both are damaged":                   {"keptfirst", "damaged"},
		"the standby is empty":               {"changedfirst", "empty"},
		"the standby is behind":              {"keptfirst", "behind"},
		"no position, the standby is empty":  {position, "empty"},
		"no position, the standby is behind": {position, "behind"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, older, want := stoppedPair(t, 0)
				flip(w.nodes["a"].disk, tt.damage)
				switch b := w.nodes["b"]; tt.standby {
				case "damaged":
					flip(b.disk, "deleted laterfirst")
				case "empty":
					b.disk = newFakeDisk()
				case "behind":
					b.disk = older["b"]
					w.change(func() { w.state[1].synced = false })
				}
				w.wantAfterStart(t, want)
			})
		})
	}
}
