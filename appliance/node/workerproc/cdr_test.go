package workerproc

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/appliance/config"
	"bellwether/cscf/report/cdr"
)

// chargesBench is a process of which only the writer of call records runs.
func chargesBench(t *testing.T) *Process {
	t.Helper()
	p := &Process{cfg: &config.Config{Node: config.Node{DataDir: t.TempDir()}, CDR: config.CDR{KeepDays: 30}}, log: slog.New(slog.DiscardHandler), charges: newCharges()}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	alone := func(_ time.Time, written []func()) {
		for _, f := range written {
			f()
		}
	}
	go func() { defer close(done); p.writeCharges(ctx, alone) }()
	t.Cleanup(func() { cancel(); <-done })
	return p
}

func (p *Process) listed(t *testing.T) (ids []string) {
	t.Helper()
	records, _, err := cdr.List(p.cdrDir(), cdr.Query{})
	if err != nil {
		t.Fatal(err)
	}
	for _, rec := range records {
		ids = append(ids, rec.ID)
	}
	slices.Sort(ids)
	return ids
}

func TestCallRecordsAreWrittenBeforeTheStoreForgetsThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := chargesBench(t)
		var mu sync.Mutex
		var written []string
		for i := range 3 {
			id := fmt.Sprint(i)
			p.charges.put(cdr.Record{ID: id, End: time.Now()}, func() bool { return id != "1" }, func() {
				mu.Lock()
				defer mu.Unlock()
				if id != "1" && !slices.Contains(p.listed(t), id) {
					t.Errorf("%s is in no file", id)
				}
				written = append(written, id)
			})
		}
		time.Sleep(time.Second)
		mu.Lock()
		defer mu.Unlock()
		if got := p.listed(t); !slices.Equal(got, []string{"0", "2"}) || len(written) != 3 {
			t.Errorf("the files have %q, %q are done; 1 is for somebody else", got, written)
		}
	})
}

func TestCallRecordsWaitForADiskThatTakesNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := chargesBench(t)
		blocker := filepath.Join(p.cfg.Node.DataDir, "cdr")
		if err := os.WriteFile(blocker, nil, 0o600); err != nil { // no folder can be made
			t.Fatal(err)
		}
		var done atomic.Int64
		p.charges.put(cdr.Record{ID: "1"}, func() bool { return true }, func() { done.Add(1) })
		time.Sleep(10 * time.Second)
		if err, _ := p.charges.trouble(); err == "" || done.Load() != 0 {
			t.Errorf("trouble %q, %d done", err, done.Load())
		}
		for range maxCharges {
			p.charges.put(cdr.Record{ID: "2"}, func() bool { return true }, func() { done.Add(1) })
		}
		if _, lost := p.charges.trouble(); lost != 1 || done.Load() != 1 {
			t.Errorf("%d lost, %d given up", lost, done.Load())
		}
		if err := os.Remove(blocker); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if err, _ := p.charges.trouble(); err != "" || done.Load() != maxCharges+1 || len(p.charges.next()) != 0 {
			t.Errorf("trouble %q, %d done", err, done.Load())
		}
		if got := p.listed(t); !slices.Equal(got, []string{"1", "2"}) {
			t.Errorf("the files have %q", got)
		}
	})
}

func TestABusyNodeSyncsCallRecordsOnceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := chargesBench(t)
		var mu sync.Mutex
		synctest.Wait()
		syncs := map[time.Time]bool{}
		for i := range 40 {
			p.charges.put(cdr.Record{ID: fmt.Sprint(i), End: time.Now()}, func() bool { return true }, func() {
				mu.Lock()
				defer mu.Unlock()
				syncs[time.Now()] = true
			})
			time.Sleep(11 * time.Millisecond)
		}
		time.Sleep(time.Second)
		mu.Lock()
		defer mu.Unlock()
		if n := len(p.listed(t)); n != 40 || len(syncs) != 2 {
			t.Errorf("%d records in %d syncs, want 40 in 2", n, len(syncs))
		}
	})
}
