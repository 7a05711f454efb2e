package mwi

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/service/notifier/document"
)

func newReplica() *Replica {
	st, _ := state.New().Apply(1, []state.Command{
		{Init: &state.Init{ClusterID: "test", Name: "test", Secret: make([]byte, 32)}},
		{PutNode: &state.Node{Name: "a", Service: netip.MustParseAddr("192.0.2.1"), P: 5060, I: 4060, S: 6060}},
		{PutWorker: &state.Worker{ID: "v1", Kind: state.Voicemail, Node: "a"}},
		{PutWorker: &state.Worker{ID: "s1", Kind: state.SCSCF, Node: "a"}},
	})
	return &Replica{
		State: func() *state.State { return st }, Changed: func(string) {}, Loaded: func() {},
		After: func(d time.Duration, fn func()) func() {
			timer := time.AfterFunc(d, fn)
			return func() { timer.Stop() }
		},
	}
}

const firstMailbox = "sip:100000@pbx.example.org"

// publish starts a Publisher whose mailboxes have as many new messages as count says when they are read.
func publish(r *Replica, mailboxes int, count *atomic.Int32, query func([]byte) ([]byte, error)) *Publisher {
	var names []string
	for i := range mailboxes {
		names = append(names, fmt.Sprintf("sip:%d@pbx.example.org", 100000+i))
	}
	return NewPublisher(Config{
		Group: 1, State: r.State, After: r.After, Serving: func() bool { return true },
		Read: func(string) (document.Summary, time.Duration) {
			return document.Summary{New: int(count.Load())}, time.Hour
		},
		Query: func(_ context.Context, _ state.GroupID, q []byte) ([]byte, error) { return query(q) },
	}, names)
}

func TestEachChangeArrivesOnceDespiteABadQuery(t *testing.T) {
	const mailboxes = 3000 // two updates
	for name, deliveries := range map[string]int{"a query is lost": 0, "a reply is lost": 1, "a query is delivered twice": 2} {
		for at := range int32(7) {
			synctest.Test(t, func(t *testing.T) {
				var count, queries, changes atomic.Int32
				r := newReplica()
				defer r.Stop()
				r.Changed = func(string) { changes.Add(1) }
				count.Store(1)
				p := publish(r, mailboxes, &count, func(q []byte) ([]byte, error) {
					if queries.Add(1) != at+1 {
						return r.Queries().Respond(context.Background(), q)
					}
					for range deliveries {
						_, _ = r.Queries().Respond(context.Background(), q)
					}
					return nil, errors.New("failed")
				})
				defer p.Stop()
				time.Sleep(2 * tickInterval)
				count.Store(0)
				p.Refresh(firstMailbox)
				time.Sleep(2 * tickInterval)
				if got, known := r.Summary(firstMailbox); !known || !got.Empty() || changes.Load() != mailboxes+1 {
					t.Errorf("%s at %d: got %v, %v after %d changes", name, at, got, known, changes.Load())
				}
			})
		}
	}
}

func FuzzReplica(f *testing.F) {
	begin, _ := cbor.Marshal(update{})
	next, _ := cbor.Marshal(update{Seq: 1, Summaries: map[string]entry{"a": {Summary: document.Summary{New: 1}}}})
	f.Add(begin, next)
	f.Add(next, next)
	f.Fuzz(func(_ *testing.T, first, second []byte) {
		r := newReplica()
		defer r.Stop()
		_, _ = r.Queries().Respond(context.Background(), append([]byte("mwi "), first...))
		_, _ = r.Queries().Respond(context.Background(), append([]byte("mwi "), second...))
	})
}

// BenchmarkCopy measures what a failover costs for each S-CSCF group, with 100,000 mailboxes that have messages.
func BenchmarkCopy(b *testing.B) {
	var count atomic.Int32
	count.Store(1)
	for b.Loop() {
		r, loaded := newReplica(), make(chan struct{})
		r.Loaded = func() { close(loaded) }
		p := publish(r, 100_000, &count, func(q []byte) ([]byte, error) { return r.Queries().Respond(context.Background(), q) })
		<-loaded
		p.Stop()
		r.Stop()
	}
}
