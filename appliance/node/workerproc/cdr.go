package workerproc

import (
	"context"
	"path/filepath"
	"sync"
	"time"

	"bellwether/controller/machine/size"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/cdr/replica"
)

const (
	maxCharges  = 20_000 // call records that wait to be written; more are lost and counted
	chargeBatch = 1000
	// chargeGather is how long a record waits for others: they share the disk's
	// attention.
	chargeGather = 100 * time.Millisecond
	// chargeGatherBusy replaces chargeGather after a batch of at least busyBatch records,
	// or twice as many within chargeGatherBusy: each batch costs a sync on two nodes.
	chargeGatherBusy = time.Second
	busyBatch        = 5
	chargeRetry      = 2 * time.Second
)

// charge is a call record that is to be written.
type charge struct {
	record  cdr.Record
	wanted  func() bool
	written func()
	missed  *cdr.Missed // instead of record and wanted
}

// charges are the call records that wait for a file. They are in the store, too,
// until they are written, so what waits here may be forgotten.
type charges struct {
	mu    sync.Mutex
	queue []charge
	lost  uint64 // for want of room
	err   string // why nothing can be written; "": it can
	wake  chan struct{}
}

func newCharges() *charges { return &charges{wake: make(chan struct{}, 1)} }

// put takes a record. It does not block.
func (c *charges) put(r cdr.Record, wanted func() bool, written func()) {
	if !c.add(charge{record: r, wanted: wanted, written: written}) {
		written() // the store is no place for them either
	}
}

// add reports false if the queue is full.
func (c *charges) add(next charge) bool {
	c.mu.Lock()
	full := len(c.queue) >= size.Scale(maxCharges)
	if full {
		c.lost++
	} else {
		c.queue = append(c.queue, next)
	}
	c.mu.Unlock()
	select {
	case c.wake <- struct{}{}:
	default:
	}
	return !full
}

// trouble says what is wrong with the call records, and how many were lost.
func (c *charges) trouble() (err string, lost uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err, c.lost
}

// next is what is to be written now; it stays in the queue until done.
func (c *charges) next() []charge {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.queue[:min(len(c.queue), chargeBatch)]
}

func (c *charges) done(n int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		c.err = err.Error()
		return
	}
	c.err = ""
	clear(c.queue[:n])
	if c.queue = c.queue[n:]; len(c.queue) == 0 {
		c.queue = nil
	}
}

// writeCharges writes call records until ctx ends. A disk that takes none is
// tried again: calls go on meanwhile. appended is that of replica.Replicator.
func (p *Process) writeCharges(ctx context.Context, appended func(at time.Time, done []func())) {
	var log, missedLog *cdr.Log
	defer func() {
		if log != nil {
			log.Close()
		}
		if missedLog != nil {
			missedLog.Close()
		}
	}()
	write := func(batch []charge, now time.Time) (err error) {
		if log == nil {
			if log, err = cdr.Open(p.cdrDir(), p.cfg.CDR.KeepDays, p.steady); err != nil {
				return err
			}
		}
		records := make([]cdr.Record, 0, len(batch))
		var missed []cdr.Missed
		for _, c := range batch {
			if c.missed != nil {
				missed = append(missed, *c.missed)
			} else if c.wanted() {
				records = append(records, c.record)
			}
		}
		if err = log.Append(records, now); err != nil || len(missed) == 0 {
			return err
		}
		if missedLog == nil {
			if missedLog, err = cdr.Open(filepath.Join(p.cfg.Node.DataDir, replica.MissedDir), p.cfg.CDR.KeepDays, p.steady); err != nil {
				return err
			}
		}
		return missedLog.AppendMissed(missed, now)
	}
	said := ""
	recent, since := 0, time.Now()
	for {
		pause := chargeGather
		batch := p.charges.next()
		if len(batch) > 0 {
			now := time.Now()
			if now.Sub(since) >= chargeGatherBusy {
				recent, since = 0, now
			}
			recent += len(batch)
			err := write(batch, now)
			switch {
			case err == nil:
				if said != "" {
					p.log.Info("call records are written again")
				}
				said = ""
				done := make([]func(), len(batch))
				for i, c := range batch {
					done[i] = c.written
				}
				appended(now, done)
			case err.Error() != said:
				said = err.Error()
				p.log.Error("call records are queued until the disk recovers; calls are not affected", "err", err)
			}
			if p.charges.done(len(batch), err); err != nil {
				pause = chargeRetry
			} else if (len(batch) >= busyBatch || recent >= 2*busyBatch) && len(batch) < chargeBatch/2 {
				pause = chargeGatherBusy
			}
		} else {
			select {
			case <-ctx.Done():
				return
			case <-p.charges.wake:
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// cdrDir is where the files of call records are.
func (p *Process) cdrDir() string { return filepath.Join(p.cfg.Node.DataDir, replica.OwnDir) }
