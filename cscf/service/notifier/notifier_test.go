package notifier

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

// oneCall is a group in which a subscriber has one call, whose id a test changes.
type oneCall struct{ id atomic.Int32 }

func (*oneCall) IMPI(string) string               { return "bob" }
func (*oneCall) Registration(string) Registration { return Registration{} }
func (*oneCall) Mailbox(string) Mailbox           { return Mailbox{} }
func (*oneCall) Phones(string) []Phone            { return []Phone{{Sent: func([]string) bool { return false }}} }
func (*oneCall) MayWatch(Watcher, Topic) bool     { return true }
func (c *oneCall) Dialogs(_, _ string) []Dialog {
	return []Dialog{{ID: fmt.Sprint("call", c.id.Load()), State: document.Confirmed}}
}

// twoGroups returns the configuration of the first of two groups, whose NOTIFYs are accepted.
func twoGroups(t testing.TB) Config {
	st, _ := state.New().Apply(1, []state.Command{
		{Init: &state.Init{ClusterID: "test", Name: "test", Secret: make([]byte, 32)}},
		{PutNode: &state.Node{Name: "a", Service: netip.MustParseAddr("192.0.2.1"), P: 5060, I: 4060, S: 6060}},
		{PutWorker: &state.Worker{ID: "s1", Kind: state.SCSCF, Node: "a"}},
		{PutWorker: &state.Worker{ID: "s2", Kind: state.SCSCF, Node: "a"}},
	})
	store := ha.Memory()
	t.Cleanup(func() { _ = store.Close() })
	return Config{
		Group: 1, Store: store, Users: new(oneCall), Mailboxes: new(oneCall), State: func() *state.State { return st },
		After: func(d time.Duration, fn func()) func() {
			timer := time.AfterFunc(d, fn)
			return func() { timer.Stop() }
		},
		Do:    func(_ string, fn func(*transaction.Layer, error)) { go fn(nil, nil) },
		Send:  func(_ *transaction.Layer, _ *sipmsg.Message, done func(int)) { done(200) },
		Query: func(context.Context, state.GroupID, []byte) ([]byte, error) { return encode(reply{Reset: true}), nil },
	}
}

func lampRecord() []byte {
	return encode(subscription{
		Topic: Topic{DialogEvent, "sip:bob@x"}, RecordRoute: []string{"<sip:s>"}, OwnRoutes: 1, Expires: time.Now().Add(time.Hour),
	})
}

func TestStateArrivesDespiteBadQueriesAndThenAllIsIdle(t *testing.T) {
	for name, fault := range map[string]func(*Notifier, []byte) ([]byte, error){
		"a query is lost": func(*Notifier, []byte) ([]byte, error) { return nil, errors.New("lost") },
		"a reply is lost": func(n *Notifier, q []byte) ([]byte, error) {
			_, _ = n.Queries().Respond(context.Background(), q)
			return nil, errors.New("lost")
		},
		"a query is delivered twice": func(n *Notifier, q []byte) ([]byte, error) {
			_, _ = n.Queries().Respond(context.Background(), q)
			return n.Queries().Respond(context.Background(), q)
		},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { watchWith(t, fault) }) })
	}
}

// watchWith has the first query after a change fail, then the second, and so on.
func watchWith(t *testing.T, fault func(*Notifier, []byte) ([]byte, error)) {
	var groups [3]*Notifier
	var untilFault, timers atomic.Int32
	var body atomic.Value
	cfg, calls := twoGroups(t), new(oneCall)
	after := cfg.After
	cfg.After = func(d time.Duration, fn func()) func() { timers.Add(1); return after(d, fn) }
	cfg.Send = func(_ *transaction.Layer, m *sipmsg.Message, done func(int)) { body.Store(string(m.Body())); done(200) }
	cfg.Query = func(_ context.Context, g state.GroupID, q []byte) ([]byte, error) {
		if untilFault.Add(-1) == 0 {
			return fault(groups[g], q)
		}
		return groups[g].Queries().Respond(context.Background(), q)
	}
	groups[1] = New(cfg)
	cfg.Group, cfg.Users = 2, calls
	groups[2] = New(cfg)
	if err := groups[1].Load(ha.Record{Key: subscriptionPrefix, Value: lampRecord()}); err != nil {
		t.Fatal(err)
	}
	groups[1].Start()
	for range 3 {
		synctest.Wait()
		id := calls.id.Add(1)
		untilFault.Store(id)
		groups[2].Changed("bob")
		time.Sleep(2 * tickInterval)
		if got := fmt.Sprint(body.Load()); !strings.Contains(got, fmt.Sprint("call", id)) {
			t.Errorf("got %s, want call%d", got, id)
		}
	}
	time.Sleep(time.Hour + feedTimeout)
	timers.Store(0)
	if time.Sleep(time.Hour); timers.Load() != 0 || groups[1].Watched() || groups[2].Watched() {
		t.Error("timers or feeds outlive the last subscription")
	}
}

func FuzzRecordsAndQueries(f *testing.F) {
	f.Add(lampRecord())
	f.Add(encode([]*lamp{{Phone: "a", Unsure: true}, nil}))
	f.Add(encode([]publication{{ETag: "a"}}))
	f.Add(encode(request{From: 2, Add: []Topic{{PresenceEvent, "bob"}, {RegEvent, "bob"}}, Scan: true}))
	f.Fuzz(func(t *testing.T, raw []byte) {
		synctest.Test(t, func(t *testing.T) {
			n := New(twoGroups(t))
			defer n.Stop()
			for _, prefix := range []string{subscriptionPrefix, publicationPrefix, deregistrationPrefix, lampPrefix} {
				_ = n.Load(ha.Record{Key: prefix + "bob", Value: raw, Expires: time.Now().Add(time.Hour)})
			}
			n.Start()
			_, _ = n.Queries().Respond(context.Background(), append([]byte("notifier "), raw...))
			time.Sleep(2 * groupTimeout)
		})
	})
}
