package scscf_test

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

// slowStore is a store whose promises about dialogs wait until release.
type slowStore struct {
	ha.Store
	mu      sync.Mutex
	waiting []func()
	err     error // what the promises come to
	slow    bool
}

func (s *slowStore) later(key string, durable func(error)) func(error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if durable == nil || !s.slow || !strings.HasPrefix(key, "dialog/") {
		return durable
	}
	err := s.err
	return func(error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.waiting = append(s.waiting, func() { durable(err) })
	}
}

func (s *slowStore) Put(group uint32, key string, value []byte, expires time.Time, durable func(error)) {
	s.Store.Put(group, key, value, expires, s.later(key, durable))
}

func (s *slowStore) Delete(group uint32, key string, durable func(error)) {
	s.Store.Delete(group, key, s.later(key, durable))
}

// fast lets promises about dialogs come true at once from now on.
func (s *slowStore) fast() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.slow, s.err = false, nil
}

// release lets everything that waits come true, and reports how much that was.
func (s *slowStore) release() int {
	s.mu.Lock()
	waiting := s.waiting
	s.waiting = nil
	s.mu.Unlock()
	for _, fn := range waiting {
		fn()
	}
	return len(waiting)
}

func slowly(b *bench) *slowStore {
	s := &slowStore{Store: b.Store}
	b.store = s
	b.start()
	b.register("bob", bob, "Contact: <sip:1@192.0.2.1>;expires=86400")
	s.slow = true
	return s
}

// statuses takes what an engine has received.
func statuses(e interface {
	Pending() int
	Next() *sipmsg.Message
}) (out []int) {
	for e.Pending() > 0 {
		m := e.Next()
		if m.IsRequest() {
			out = append(out, 0)
		} else {
			out = append(out, m.Status())
		}
	}
	return out
}

func expectAll(t *testing.T, what string, got []int, want ...int) {
	t.Helper()
	if len(got) != len(want) {
		t.Errorf("%s: %v, want %v", what, got, want)
		return
	}
	for i := range got {
		if got[i] != want[i] {
			t.Errorf("%s: %v, want %v", what, got, want)
			return
		}
	}
}

func TestWhatIsPromisedIsStored(t *testing.T) {
	run(t, "a reliable response that makes a dialog waits for its record, and others keep behind it", func(t *testing.T, b *bench) {
		s := slowly(b)
		sent := b.request(b.i, token.Term, "INVITE", bob)
		b.i.Send(b.e, sent)
		got := b.p.Next()
		expectAll(t, "before any answer", statuses(b.i), 100)
		reliable := got.Response(183, "", "b")
		reliable.Set(sipmsg.RSeq, "1")
		b.p.Send(b.e, reliable)
		b.p.Send(b.e, got.Response(180, "", "b"))
		expectAll(t, "before the early dialog is stored", statuses(b.i))
		if n := s.release(); n != 1 {
			t.Errorf("%d promises, want 1", n)
		}
		expectAll(t, "then", statuses(b.i), 183, 180)
		b.p.Send(b.e, got.Response(180, "", "b"))
		expectAll(t, "in a dialog that is stored", statuses(b.i), 180)
		b.p.Send(b.e, got.Response(200, "", "b"))
		b.p.Send(b.e, got.Response(200, "", "b")) // the phone repeats it
		expectAll(t, "before the call is stored", statuses(b.i))
		s.release()
		expectAll(t, "then", statuses(b.i), 200)
		b.p.Send(b.e, got.Response(200, "", "b"))
		expectAll(t, "a later retransmission", statuses(b.i), 200)
		s.slow = false
		expect(t, "the BYE", inside(b, "BYE", sent, caller, callee), 0)
	})
	run(t, "an unreliable provisional response waits for nothing", func(t *testing.T, b *bench) {
		slowly(b)
		_, got := initial(b, "INVITE")
		b.p.Send(b.e, got.Response(180, "", "b"))
		expectAll(t, "the caller", statuses(b.i), 180)
	})
	run(t, "a refusal waits for nothing", func(t *testing.T, b *bench) {
		slowly(b)
		b.i.Send(b.e, b.request(b.i, token.Term, "INVITE", bob))
		got := b.p.Next()
		b.i.Next() // 100
		b.p.Send(b.e, got.Response(486, "", "b"))
		expectAll(t, "the caller", statuses(b.i), 486)
	})
	run(t, "a SUBSCRIBE is answered when its dialog is stored", func(t *testing.T, b *bench) {
		s := slowly(b)
		b.i.Send(b.e, b.request(b.i, token.Term, "SUBSCRIBE", bob))
		b.p.Send(b.e, b.p.Next().Response(200, "", "b"))
		expectAll(t, "before", statuses(b.i))
		s.release()
		expectAll(t, "then", statuses(b.i), 200)
	})
	run(t, "the last NOTIFY goes on when the end of its subscription is stored", func(t *testing.T, b *bench) {
		s := slowly(b)
		s.slow = false
		sent, got := initial(b, "SUBSCRIBE")
		b.p.Send(b.e, got.Response(200, "", "b"))
		b.i.Next() // 200
		s.slow = true
		m := b.request(b.p, token.Dialog, "NOTIFY", "sip:y@192.0.2.9", "From: "+callee, "To: "+caller, "Call-ID: "+sent.CallID(), "Subscription-State: terminated")
		m.Add(sipmsg.Route, b.path(9))
		b.p.Send(b.e, m)
		expectAll(t, "before", statuses(b.p))
		s.release()
		expectAll(t, "then", statuses(b.p), 0)
	})
	run(t, "a REFER or NOTIFY that is retransmitted to a successor begins no second subscription", func(t *testing.T, b *bench) {
		slowly(b).fast()
		sent, got := initial(b, "INVITE")
		b.p.Send(b.e, got.Response(200, "", "b"))
		b.i.Next() // 200
		refer := []string{"Refer-To: <sip:z@ims.test>", "CSeq: 70 REFER"}
		expect(t, "the REFER", inside(b, "REFER", sent, caller, callee, refer...), 0)
		active := []string{"Subscription-State: active;expires=300", "CSeq: 1 NOTIFY"}
		expect(t, "the first NOTIFY", inside(b, "NOTIFY", sent, callee, caller, active...), 0)
		expect(t, "the last NOTIFY", inside(b, "NOTIFY", sent, callee, caller, "Subscription-State: terminated", "CSeq: 2 NOTIFY"), 0)
		b.start()
		expect(t, "the REFER again", inside(b, "REFER", sent, caller, callee, refer...), 0)
		expect(t, "the first NOTIFY again", inside(b, "NOTIFY", sent, callee, caller, active...), 0)
		expect(t, "the BYE", inside(b, "BYE", sent, caller, callee), 0)
		b.Sleep(time.Minute)
		expect(t, "a minute later", inside(b, "NOTIFY", sent, callee, caller, "Subscription-State: active"), 481)
	})
	run(t, "a BYE is known as part of a call by the successor, answered or not, and the next one", func(t *testing.T, b *bench) {
		s := slowly(b)
		s.slow = false
		sent, got := initial(b, "INVITE")
		b.p.Send(b.e, got.Response(200, "", "b"))
		b.i.Next() // 200
		bye := b.request(b.p, token.Dialog, "BYE", "sip:y@192.0.2.9", "From: "+caller, "To: "+callee, "Call-ID: "+sent.CallID())
		bye.Add(sipmsg.Route, b.path(9))
		b.p.Send(b.e, bye)
		b.p.Next() // it has gone on, and its answer is lost with the worker
		b.start()
		b.register("bob", bob, "Contact: <sip:1@192.0.2.1>;expires=86400")
		s.slow = true
		b.p.Send(b.e, bye) // the phone repeats it
		b.p.Send(b.e, b.p.Next().Response(200, "", ""))
		expectAll(t, "before the end is stored", statuses(b.p))
		s.release()
		expectAll(t, "then", statuses(b.p), 200)
		s.slow = false
		b.start()
		b.p.Send(b.e, bye)
		b.p.Send(b.e, b.p.Next().Response(481, "", ""))
		expectAll(t, "after another takeover, though the phone has forgotten it", statuses(b.p), 200)
		b.Sleep(time.Minute)
		b.start()
		expect(t, "a minute later", inside(b, "INFO", sent, caller, callee), 481)
	})
	run(t, "a session is refreshed when its new end is stored", func(t *testing.T, b *bench) {
		s := slowly(b)
		s.slow = false
		sent, got := initial(b, "INVITE", "Supported: timer", "Session-Expires: 600")
		b.p.Send(b.e, got.Response(200, "", "b"))
		b.i.Next() // 200
		inside(b, "ACK", sent, caller, callee)
		b.Sleep(5 * time.Minute)
		s.slow = true
		m := b.request(b.p, token.Dialog, "UPDATE", "sip:y@192.0.2.9", "From: "+caller, "To: "+callee, "Call-ID: "+sent.CallID(), "Supported: timer", "Session-Expires: 600")
		m.Add(sipmsg.Route, b.path(9))
		b.p.Send(b.e, m)
		b.p.Send(b.e, b.p.Next().Response(200, "", ""))
		expectAll(t, "before", statuses(b.p))
		s.release()
		expectAll(t, "then", statuses(b.p), 200)
	})
	run(t, "a 2xx of a transaction that was lost passes when its dialog is stored", func(t *testing.T, b *bench) {
		s := slowly(b)
		s.slow = false
		_, got := initial(b, "INVITE")
		b.e.ForgetPending()
		b.start()
		s.slow = true
		b.p.Send(b.e, got.Response(200, "", "b"))
		expectAll(t, "before", statuses(b.i))
		s.release()
		expectAll(t, "then", statuses(b.i), 200)
	})
	run(t, "a store that fails does not end calls", func(t *testing.T, b *bench) {
		s := slowly(b)
		s.err = errors.New("the disk is full")
		b.i.Send(b.e, b.request(b.i, token.Term, "INVITE", bob))
		b.p.Send(b.e, b.p.Next().Response(200, "", "b"))
		s.release()
		expectAll(t, "the caller", statuses(b.i), 100, 200)
	})
	run(t, "who is served elsewhere hears nothing from here", func(t *testing.T, b *bench) {
		s := slowly(b)
		s.err = ha.ErrNotServing
		b.i.Send(b.e, b.request(b.i, token.Term, "INVITE", bob))
		b.p.Send(b.e, b.p.Next().Response(200, "", "b"))
		s.release()
		expectAll(t, "the caller", statuses(b.i), 100)
		b.i.Send(b.e, b.request(b.i, token.Term, "CANCEL", bob))
	})
	run(t, "what another server has to promise does not keep back what follows", func(t *testing.T, b *bench) {
		s := slowly(b)
		s.err = ha.ErrNotServing
		b.i.Send(b.e, b.request(b.i, token.Term, "INVITE", bob))
		got := b.p.Next()
		b.p.Send(b.e, got.Response(200, "", "b"))
		for range 100 {
			s.release()
			b.Sleep(50 * time.Millisecond)
		}
		expectAll(t, "while another one serves", statuses(b.i), 100)
		s.fast()
		b.p.Send(b.e, got.Response(200, "", "b")) // the phone repeats it
		expectAll(t, "when the group is back", statuses(b.i), 200)
	})
}
