package front

import (
	"bytes"
	"context"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/state"
)

func TestCoalescedRegistersAllArriveInTheOrderOfTheirSource(t *testing.T) {
	f := newFront(t, newCluster(t))
	w, r, ph := connect(t, f, p1), settled(f), newPhone(t)
	r.at.registers.count = 0
	f.Bind(ph.flow(f, 'p'), p1, time.Now().Add(time.Hour))
	var sent []string
	const accounts = 12 // their registrations fit the window, however often they are challenged
	buffer := make([]byte, maxDatagram)
	for i := range 3 * coalesceAfter { // the last ones leave with the end of their period
		start := "REGISTER sip:ims.test SIP/2.0"
		if i == coalesceAfter+5 {
			start = "MESSAGE sip:bob@ims.test SIP/2.0"
		}
		sent = append(sent, message(start, fmt.Sprint("Call-ID: ", i%accounts), fmt.Sprint("Subject: ", i)))
		r.datagram(append(buffer[:0], sent[i]...), ph.addr)
		if got := f.Stats().Delivered; i < coalesceAfter && got != uint64(i+1) {
			t.Fatalf("%d of the first %d REGISTERs are delivered at once", got, i+1)
		}
	}
	for _, want := range sent {
		if got := w.next(t); string(got.Raw) != want {
			t.Fatalf("got\n%s\nwant\n%s", got.Raw, want)
		}
	}
}

func TestABatchSharesItsRequestsToTheLeader(t *testing.T) {
	cl := newCluster(t)
	cl.reserve = func(context.Context, state.Kind, string) (state.GroupID, error) { return p1, nil }
	f := newFront(t, cl)
	w := connect(t, f, p1)
	f.Begin()
	for i := range state.MaxPlacements + 1 {
		f.reserve(fmt.Sprint("sip:user", i), link.SIP{Raw: []byte("x")})
	}
	f.End()
	for range state.MaxPlacements + 1 {
		w.next(t)
	}
	if n := cl.requests.Load(); n != 2 {
		t.Errorf("%d requests, want 2", n)
	}
}

func TestRegistersWithAndWithoutCredentialsTakeTurns(t *testing.T) {
	f := newFront(t, newCluster(t))
	connect(t, f, p1)
	ph := newPhone(t)
	f.Bind(ph.flow(f, 'p'), p1, time.Now().Add(time.Hour))
	// The link's goroutines are outside the bubble, so only the counter is observed.
	synctest.Test(t, func(t *testing.T) {
		r := settled(f)
		r.at.registers.since, r.at.registers.count = r.now, coalesceAfter
		<-time.After(time.Millisecond)
		calls := 0
		for i, period := range []struct {
			responses []string
			delivered uint64
		}{
			{[]string{"", "", "1f"}, 1},
			{[]string{"", "1f"}, 3},
			{[]string{""}, 2}, // the load ends, and nothing stays behind
		} {
			before := f.Stats().Delivered
			for _, response := range period.responses {
				calls++
				r.datagram([]byte(message("REGISTER sip:ims.test SIP/2.0", fmt.Sprint("Call-ID: ", calls),
					fmt.Sprintf(`Authorization: Digest username="alice", response=%q`, response))), ph.addr)
			}
			<-time.After(f.cluster.State().RegisterPeriod())
			if n := f.Stats().Delivered - before; n != period.delivered {
				t.Errorf("period %d: %d are delivered, want %d", i, n, period.delivered)
			}
		}
	})
}

// stalledCluster holds up the first batch, when that looks at the state.
type stalledCluster struct {
	Cluster
	entered, resume chan struct{}
}

func (c stalledCluster) State() *state.State {
	if stack := make([]byte, 4096); bytes.Contains(stack[:runtime.Stack(stack, false)], []byte("(*coalescer).handle")) {
		select {
		case c.entered <- struct{}{}:
			<-c.resume
		case <-c.resume:
		}
	}
	return c.Cluster.State()
}

func TestABatchInHandHoldsUpOnlyItsOwnSources(t *testing.T) {
	cl := stalledCluster{newCluster(t), make(chan struct{}), make(chan struct{})}
	f := newFront(t, cl)
	w, r, alice, bob := connect(t, f, p1), settled(f), newPhone(t), newPhone(t)
	f.Bind(alice.flow(f, 'p'), p1, time.Now().Add(time.Hour))
	f.Bind(bob.flow(f, 'p'), p1, time.Now().Add(time.Hour))
	expect := func(want string) {
		t.Helper()
		if got := w.next(t); string(got.Raw) != want {
			t.Fatalf("got\n%s\nwant\n%s", got.Raw, want)
		}
	}
	register := message("REGISTER sip:ims.test SIP/2.0", "Call-ID: 1")
	ofBob, ofAlice := message("MESSAGE sip:alice@ims.test SIP/2.0", "Call-ID: 2"), message("MESSAGE sip:bob@ims.test SIP/2.0", "Call-ID: 3")
	r.at.registers.active, r.at.registers.count = true, 0
	r.datagram([]byte(register), alice.addr)
	go r.at.registers.endPeriod(f, r.at, 0)
	<-cl.entered

	r.datagram([]byte(ofBob), bob.addr)
	expect(ofBob)
	go close(cl.resume)
	r.datagram([]byte(ofAlice), alice.addr)
	expect(register)
	expect(ofAlice)
}
