package workerproc

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/cdr/replica"
)

func TestANodeTakesOnlyMessagesThatItCanKeep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, st := chargesBench(t), state.New()
		p.replicator = p.newReplicator()
		p.replicator.State = func() *state.State { return st }
		l := &missedLog{p: p}
		takes := func(when, want string) {
			t.Helper()
			var got []string
			for _, kind := range []cdr.MissedKind{cdr.MissedCall, cdr.MissedMessage, cdr.MissedDone} {
				if l.Accepts(kind) == nil {
					got = append(got, string(kind))
				}
			}
			if strings.Join(got, " ") != want {
				t.Errorf("%s it takes %v, want %s", when, got, want)
			}
		}
		p.diskLow.Store(true)
		takes("with little space", "call done")
		p.diskLow.Store(false)

		blocker := filepath.Join(p.cfg.Node.DataDir, replica.MissedDir)
		if err := os.WriteFile(blocker, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := l.answer(ctx, []byte(`{"id":"x","kind":"done"}`)); err == nil {
			t.Error("an entry is confirmed that no file has")
		}
		takes("while writes fail", "call")
		if err := os.Remove(blocker); err != nil {
			t.Fatal(err)
		}
		if l.Write(cdr.Missed{ID: "long", Text: strings.Repeat("x", cdr.MaxMissedLine)}, nil) == nil {
			t.Error("a line is queued that no file takes")
		}

		for _, want := range []string{"message done", "done"} {
			for i := range 64 {
				if err := l.Write(cdr.Missed{ID: fmt.Sprint(want, i), Text: strings.Repeat("x", 32<<10)}, func() {}); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Minute)
			takes("after 2 MB more", want)
		}
		if ids := p.listed(t); len(ids) > 0 {
			t.Errorf("the call records have %v", ids)
		}
		time.Sleep(24 * time.Hour)
		takes("on the next day", "call message done")
		l.p = chargesBench(t)
		l.p.cfg.CDR.KeepDays, l.p.replicator = 0, p.replicator
		takes("without call records", "")
	})
}
