package webhook

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/machine/httppost"
	"bellwether/ha"
)

// server refuses, or leaves without a response, the events whose IDs have a prefix.
type server struct {
	mu       sync.Mutex
	prefix   string
	err      error
	accepted []string
}

var errHang = errors.New("no response")

func (s *server) Host() string { return "crm.test" }

func (s *server) Post(ctx context.Context, header http.Header, _ []byte) error {
	s.mu.Lock()
	id, err := header.Get("Webhook-Id"), s.err
	if err == nil || !strings.HasPrefix(id, s.prefix) {
		s.accepted, err = append(s.accepted, id), nil
	}
	s.mu.Unlock()
	if err == errHang {
		<-ctx.Done()
		return ctx.Err()
	}
	return err
}

func (s *server) fail(prefix string, err error) *server {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.prefix, s.err = prefix, err
	return s
}

// gets waits, and checks what was accepted since the last time.
func (s *server) gets(t *testing.T, within time.Duration, want ...string) {
	t.Helper()
	time.Sleep(within)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(s.accepted, want) {
		t.Fatalf("the receiver has %v, want %v", s.accepted, want)
	}
	s.accepted = nil
}

func config(t *testing.T, s *server) Config {
	store := ha.Memory()
	t.Cleanup(func() { _ = store.Close() })
	return Config{Target: func() Target { return &Receiver{Poster: s} }, Group: 1, Store: store, Serving: func() bool { return true }, Log: slog.New(slog.DiscardHandler)}
}

func run(ctx context.Context, cfg Config) *Queue {
	q := Open(cfg)
	go q.Run(ctx)
	return q
}

func add(q *Queue, id string, types ...Type) {
	for _, kind := range types {
		q.Add(Event{Type: kind, At: time.Now(), Data: Data{ID: id}})
	}
}

func TestAFailingEventHoldsBackOnlyItsOwnCall(t *testing.T) {
	for state, err := range map[string]error{"failing: 500 Internal Server Error": httppost.Status(500), "failing: no response within 10 s": errHang} {
		synctest.Test(t, func(t *testing.T) {
			s := new(server).fail("answered_a", err)
			q := run(t.Context(), config(t, s))
			add(q, "a", Answered, Ended, Ended)
			add(q, "b", Answered, Ended)
			s.gets(t, time.Millisecond, "answered_b", "ended_b")
			s.gets(t, time.Hour)
			if got := q.Status(); !got.Late() || got.State() != state || got.Pending != 2 || got.Failed < 15 || got.Failed > 22 {
				t.Errorf("after an hour: %+v", got)
			}
			s.fail("", nil).gets(t, maxRetry+timeout, "answered_a", "ended_a")
			if got := q.Status(); got.Late() || got.State() != "up" || got.Delivered != 4 {
				t.Errorf("in the end: %+v", got)
			}
		})
	}
}

func TestABacklogNeitherFloodsTheReceiverNorDelaysNewEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(server).fail("missed", httppost.Status(500))
		q := run(t.Context(), config(t, s))
		for i := range 200 {
			add(q, fmt.Sprint(i), Missed)
		}
		time.Sleep(time.Minute)
		if got := q.Status().Failed; got > 61*maxRequests {
			t.Errorf("%d requests in a minute", got)
		}
		add(q, "new", Message)
		s.gets(t, 1100*time.Millisecond, "message_new")
		time.Sleep(10 * time.Minute)
		s.fail("", nil)
		err := q.Test(t.Context(), "")
		if time.Sleep(2 * time.Second); err != nil || q.Status().Pending != 0 {
			t.Errorf("after a success: %v, %+v", err, q.Status())
		}
	})
}

func TestAnEventIsGivenUpAfterThreeDays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(server).fail("answered", httppost.Status(503))
		cfg := config(t, s)
		q := run(t.Context(), cfg)
		add(q, "a", Answered, Ended)
		s.gets(t, 72*time.Hour-time.Second)
		s.gets(t, 2*maxRetry, "ended_a")
		if q.Status().Dropped != 1 || Open(cfg).Status().Pending != 0 {
			t.Errorf("status %+v, stored %+v", q.Status(), Open(cfg).Status())
		}
	})
}

func TestTheNextServerDeliversOnceItHasTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(server).fail("", errHang)
		cfg := config(t, s)
		ctx, crash := context.WithCancel(t.Context())
		q := run(ctx, cfg)
		add(q, "a", Answered)
		q.Add(Event{Type: Ended, At: time.Now().Add(-time.Second), Data: Data{ID: "a"}}) // by another clock
		s.gets(t, time.Second)
		crash()
		var serving atomic.Bool
		cfg.Serving = serving.Load
		run(t.Context(), cfg)
		s.fail("", nil).gets(t, time.Second)
		serving.Store(true)
		s.gets(t, time.Second, "answered_a", "ended_a")
		run(t.Context(), cfg)
		s.gets(t, time.Hour)
	})
}

func TestAFullQueueDropsItsOldestEvents(t *testing.T) {
	for events, text := range map[int]string{maxEvents: "", 255: strings.Repeat("x", 64<<10)} {
		cfg := config(t, new(server))
		q := Open(cfg)
		for i := range events + 2 {
			q.Add(Event{Type: Message, At: time.Now().Add(time.Hour), Data: Data{ID: fmt.Sprint(i), Text: text}})
		}
		want := api.WebhookStatus{Host: "crm.test", Pending: events, Dropped: 2}
		if first, _ := q.next(q.cfg.Target()); q.Status() != want || first[0].ID != "message_2" || Open(cfg).Status().Pending != events {
			t.Errorf("status %+v, the first is %s", q.Status(), first[0].ID)
		}
		if q.Adopt([]Record{{ID: "more", Body: []byte(text)}}) == nil {
			t.Error("a full queue adopts events")
		}
	}
}

func TestEventsLeaveOnlyWhenAnotherGroupHasThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(server)
		leaving, staying := config(t, s), config(t, s)
		q, heir, talking := Open(leaving), Open(staying), map[string]bool{"b": true}
		add(q, "a", Answered, Ended)
		add(q, "b", Answered)
		if q.HandOver(talking, func(r []Record) error { return errors.Join(heir.Adopt(r), errHang) }) == nil || q.Status().Pending != 3 {
			t.Fatalf("after a lost reply: %+v", q.Status())
		}
		if err := q.HandOver(talking, heir.Adopt); err != nil {
			t.Fatal(err)
		}
		run(t.Context(), staying)
		s.gets(t, time.Second, "answered_a", "ended_a")
		run(t.Context(), leaving)
		s.gets(t, time.Second, "answered_b")
	})
}

func TestARefusedEventHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(server).fail("missed", httppost.Status(400))
		q := run(t.Context(), config(t, s))
		add(q, "a", Answered, Missed, Ended)
		s.gets(t, time.Millisecond, "answered_a", "ended_a")
		s.fail("", nil).gets(t, maxRetry, "missed_a")
	})
}

func TestRetryAfterPausesEveryEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(server).fail("", httppost.Throttled{Status: 429, Pause: time.Minute})
		q := run(t.Context(), config(t, s))
		add(q, "a", Missed)
		time.Sleep(time.Second / 2)
		add(q, "a", Ended)
		s.fail("", nil).gets(t, 59*time.Second)
		s.gets(t, time.Second, "missed_a", "ended_a")
	})
}
