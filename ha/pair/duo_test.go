package pair

import (
	"errors"
	"iter"
	"maps"
	"slices"
	"testing"
	"time"
)

// records is a group's content in memory, both sides of the protocol.
type records struct {
	m    map[string]Record
	full bool
}

func newRecords() *records { return &records{m: map[string]Record{}} }

var errFull = errors.New("full")

func (r *records) Put(rec Record) error {
	if r.full {
		return errFull
	}
	r.m[rec.Key] = rec
	return nil
}

func (r *records) Delete(key string, _ uint64) error {
	delete(r.m, key)
	return nil
}

func (r *records) Sum(key string) (uint64, bool) {
	rec, ok := r.m[key]
	return Sum(rec.Key, rec.Epoch, rec.Expires, rec.Value), ok
}

func (r *records) Keys(bucket uint8) iter.Seq[string] {
	var keys []string
	for key := range r.m {
		if Bucket(key) == bucket {
			keys = append(keys, key)
		}
	}
	return slices.Values(keys)
}

func (r *records) Digests() *Digests {
	d := new(Digests)
	for key := range r.m {
		sum, _ := r.Sum(key)
		d[Bucket(key)] += sum
	}
	return d
}

func (r *records) Bucket(bucket uint8) []Record {
	var out []Record
	for key := range r.Keys(bucket) {
		out = append(out, r.m[key])
	}
	return out
}

// duo is a server and its standby, with a clock.
type duo struct {
	t               *testing.T
	now             time.Time
	s               *Sender
	r               *Receiver
	server, standby *records
	seq             uint64
	durable         uint64
	answers         map[string]error
	sessions        uint32
	streams         uint64
}

func newDuo(t *testing.T, synced bool) *duo {
	d := &duo{t: t, now: begin, server: newRecords(), standby: newRecords(), answers: map[string]error{}}
	d.s = NewSender(d.now, 3, true, synced, func() uint64 { d.streams++; return d.streams })
	d.restart()
	return d
}

// restart makes the standby another process.
func (d *duo) restart() {
	d.r = NewReceiver(3, func() Session { d.sessions++; return Session{uint64(d.t.Name()[0]), d.sessions} })
}

func (d *duo) put(key, value string) {
	rec := Record{Key: key, Epoch: 3, Value: []byte(value)}
	d.server.Put(rec)
	d.seq++
	d.s.Append(d.now, Item{Kind: Put, Key: key, Epoch: 3, Value: rec.Value})
	d.s.Promise(d.now, d.seq, false, func(err error) { d.answers[key] = err })
}

// flow carries everything there is to carry in both directions.
func (d *duo) flow() {
	for range 1000 {
		ack := d.r.Ack(1)
		d.s.Ack(d.now, &ack, d.server)
		data, ok := d.s.Next(d.now, 1, WindowBytes)
		if !ok {
			d.settle()
			return
		}
		d.r.Data(&data, d.standby)
	}
	d.t.Fatal("no end")
}

// settle gives everybody who may have it his answer.
func (d *duo) settle() {
	kept, lost := d.s.Release(d.durable, d.durable)
	for _, done := range kept {
		done(nil)
	}
	for _, done := range lost {
		done(errFull)
	}
}

func (d *duo) pass(t time.Duration) {
	d.now = d.now.Add(t)
	d.s.Tick(d.now, d.server)
}

// propose plays the cluster, and reports what was recorded.
func (d *duo) propose() (synced, ok bool) {
	if synced, ok = d.s.Proposal(); ok {
		d.s.Proposed(d.now, nil)
		d.s.Committed(d.now, synced)
	}
	return synced, ok
}

// sync brings the two together until the state says so.
func (d *duo) sync() {
	d.t.Helper()
	for range 100 {
		d.flow()
		d.pass(10 * time.Millisecond)
		if synced, _ := d.propose(); synced {
			return
		}
	}
	d.t.Fatal("never in sync")
}

func (d *duo) wantSame() {
	d.t.Helper()
	if !maps.EqualFunc(d.server.m, d.standby.m, func(a, b Record) bool {
		return string(a.Value) == string(b.Value) && a.Epoch == b.Epoch && a.Expires == b.Expires
	}) {
		d.t.Errorf("server %v, standby %v", d.server.m, d.standby.m)
	}
}

func (d *duo) wantAnswered(key string, want bool) {
	d.t.Helper()
	if _, got := d.answers[key]; got != want {
		d.t.Errorf("%s is answered: %v, want %v", key, got, want)
	}
}
