package alg

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/transaction"
	"bellwether/ha"
)

const keyPrefix = "media/"

// A session ends after this long without a message or a packet.
const (
	ringingTimeout = 5 * time.Minute // longer than Timer C
	silenceTimeout = 15 * time.Minute
	holdTimeout    = 12 * time.Hour // also while no gateway reports
	musicTimeout   = time.Hour      // of a direct call's hold, whose parties are not probed; the relay plays no longer
)

const (
	linger         = 32 * time.Second // of an ended session, for retransmissions: 64*T1
	sweepInterval  = 10 * time.Second
	recordLifetime = 24 * time.Hour // renewed after half
)

// decoder accepts tags and Call-IDs that are not UTF-8. Its options are valid.
var decoder, _ = cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid}.DecMode()

// volatileStore acknowledges a record when the standby has it, without waiting for the disk.
type volatileStore interface {
	PutVolatile(group uint32, key string, value []byte, expires time.Time, durable func(error))
}

// Load takes a record of the group before the ALG is used, and ignores those of others.
func (a *ALG) Load(r ha.Record) {
	if strings.HasPrefix(r.Key, loanPrefix) || strings.HasPrefix(r.Key, sparePrefix) {
		a.loadStreams(r)
	}
	if !strings.HasPrefix(r.Key, keyPrefix) || r.Expired(time.Now()) {
		return
	}
	g := &leg{stored: bytes.Clone(r.Value), seen: time.Now()}
	if err := decoder.Unmarshal(r.Value, g); err != nil || g.dialog(g.Active) == nil {
		a.cfg.Log.Error("skip a media session that cannot be read", "key", r.Key, "err", err)
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s := range g.Streams {
		if s.Port != 0 {
			a.ports.claim(g, s.Port)
		}
	}
	a.add(g)
	a.charge(g)
}

// Stop ends the timer and the polls. The sessions stay, for the group's next worker.
func (a *ALG) Stop() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.isStopped() {
		close(a.stopped)
	}
	for _, g := range a.live {
		a.charge(g)
	}
	for _, l := range a.loans {
		l.codecs.Close()
	}
	if a.sweeper != nil {
		a.sweeper.Stop()
	}
}

func (a *ALG) isStopped() bool { return isClosed(a.stopped) }

func (a *ALG) add(g *leg) {
	a.calls[g.CallID], a.live[g.ID] = append(a.calls[g.CallID], g), g
	a.hostOf(g.Host).live[g.ID] = g
	a.inUse.Store(true)
	if a.sweeper == nil {
		a.sweeper = time.AfterFunc(sweepInterval, a.sweep)
	}
}

// save stores a session if it has changed, and tells the gateway.
func (a *ALG) save(l *transaction.Layer, g *leg) {
	if a.charge(g); a.write(l, g) {
		a.hostOf(g.Host).publish(g.ID)
	}
}

// write stores a session if it has changed. The call's messages in l, which may be nil,
// wait for the standby.
func (a *ALG) write(l *transaction.Layer, g *leg) (changed bool) {
	if g.unauthenticated {
		return true
	}
	record := g.encode()
	if g.ended || bytes.Equal(record, g.stored) {
		return false
	}
	a.put(g, record, a.cfg.SyncCalls && g.confirmed() != nil, g.await(l))
	return true
}

// await holds the call's messages in l until the result is called. It is nil if l is.
func (g *leg) await(l *transaction.Layer) (durable func(error)) {
	if l == nil {
		return nil
	}
	release, env := l.Hold(g.CallID), l.Env()
	return func(err error) {
		if errors.Is(err, ha.ErrNotServing) {
			err = transaction.ErrDeposed
		}
		env.Post(func() { release(err) })
	}
}

func (g *leg) encode() []byte {
	record, _ := cbor.Marshal(g) // every field can be encoded
	return record
}

// put stores a record. durable waits for the standby, and with sync also for the disk.
func (a *ALG) put(g *leg, record []byte, sync bool, durable func(error)) {
	g.stored, g.storedAt = record, time.Now()
	put := a.cfg.Store.Put
	if v, ok := a.cfg.Store.(volatileStore); ok && !sync {
		put = v.PutVolatile
	}
	put(a.cfg.Group, keyPrefix+g.ID, record, g.storedAt.Add(recordLifetime), durable)
}

// end frees the ports and the record of a session.
func (a *ALG) end(g *leg) { a.endBefore(nil, g) }

// endBefore is end, for which the call's messages in l wait.
func (a *ALG) endBefore(l *transaction.Layer, g *leg) {
	if g.ended {
		return
	}
	g.ended, g.seen, g.stored = true, time.Now(), nil
	a.release(g)
	a.charge(g)
	delete(a.live, g.ID)
	delete(a.hostOf(g.Host).live, g.ID)
	if g.unauthenticated {
		a.forget(g)
	} else {
		a.cfg.Store.Delete(a.cfg.Group, keyPrefix+g.ID, g.await(l))
	}
	a.hostOf(g.Host).publish(g.ID)
}

func (a *ALG) forget(g *leg) {
	if rest := slices.DeleteFunc(a.calls[g.CallID], func(other *leg) bool { return other == g }); len(rest) > 0 {
		a.calls[g.CallID] = rest
	} else {
		delete(a.calls, g.CallID)
	}
	a.inUse.Store(len(a.calls) > 0)
}

// sweep ends silent sessions, forgets ended ones, and renews the records of long calls.
func (a *ALG) sweep() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.isStopped() {
		return
	}
	now := time.Now()
	for _, legs := range a.calls {
		for _, g := range slices.Backward(legs) {
			switch {
			case g.ended && now.Sub(g.seen) > linger:
				a.forget(g)
			case g.ended:
			case g.timedOut(now):
				a.cfg.Log.Info("end a silent media session", "call", g.CallID)
				a.end(g)
			case now.Sub(g.storedAt) > recordLifetime/2:
				g.stored = nil
				a.write(nil, g)
			}
		}
	}
	if a.sweeper = nil; len(a.calls) > 0 {
		a.sweeper = time.AfterFunc(sweepInterval, a.sweep)
	}
}

func (g *leg) timedOut(now time.Time) bool {
	d := g.confirmed()
	if d == nil {
		return now.Sub(g.seen) > ringingTimeout
	}
	if g.HoldOnly {
		return now.Sub(g.seen) > musicTimeout
	}
	if g.Emergency {
		return false
	}
	return now.Sub(g.seen) > holdTimeout || d.flowing() && g.reported.Sub(g.seen) > silenceTimeout
}
