package calls

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
	"bellwether/ha/chord"
)

func request(method, callID, fromTag, toTag string) *sipmsg.Message {
	m := sipmsg.NewRequest(method, "sip:bob@example.org")
	m.Add(sipmsg.From, "<sip:alice@example.org>;tag="+fromTag)
	m.Add(sipmsg.To, strings.TrimSuffix("<sip:bob@example.org>;tag="+toTag, ";tag="))
	m.Add(sipmsg.CallID, callID)
	return m
}

func TestEachCallHasOneRecordOverRestarts(t *testing.T) {
	dir, start := t.TempDir(), time.Unix(1e9, 0)
	var c *Queue
	var store *ha.Journal
	reopen := func() {
		if store != nil {
			_ = store.Close() // one that has failed says so
		}
		var err error
		if store, err = ha.OpenJournal(dir, ha.Options{Identity: "test", Log: slog.New(slog.DiscardHandler)}); err != nil {
			t.Fatal(err)
		}
		c.Open(store)
	}
	t.Cleanup(func() { _ = store.Close() })
	restart := func() {
		c = NewQueue(slog.New(slog.DiscardHandler))
		reopen()
	}
	final := func(callID string, status int) {
		invite := request("INVITE", callID, "a", "")
		c.Add(DialogID(callID, "a", "b"), recordOf(invite, invite.Response(status, "", "b"), &Half{User: "sip:alice@example.org", Started: start}, "sip:bob@example.org", "pn", start.Add(time.Second)))
	}
	want := func(want ...string) {
		t.Helper()
		var got []string
		for _, value := range c.oldest(100) {
			r, err := cdr.Decode(value)
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, fmt.Sprintf("%.8s %s %s %v", r.CallID, r.Outcome, r.EndedBy, r.Duration))
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	restart()
	long := strings.Repeat("6\xff", 1000)
	for callID, status := range map[string]int{"1": 200, "2": 200, "3": 200, "4": 486, "5": 487, long: 200} {
		final(callID, status)
	}
	want("4 refused  0", "5 cancelled  0")
	c.delivered(2)

	restart()
	want()
	end := start.Add(time.Minute + time.Second)
	for range 2 {
		c.bye(DialogID("1", "a", "b"), ending{At: end, By: cdr.Caller})
		c.bye(DialogID("2", "a", "b"), ending{At: end, By: cdr.Callee})
		c.bye(DialogID("3", "a", "other"), ending{At: end, By: cdr.Caller})
		c.bye(DialogID(long, "a", "b"), ending{At: end, By: cdr.Caller})
	}
	c.confirm(DialogID("3", "a", "b"), end)
	c.confirm(DialogID("3", "a", "b"), end.Add(-time.Second))
	c.expire(start.Add(callTimeout), callTimeout)

	restart()
	want("1 answered caller 60", "2 answered callee 60", "6?6?6?6? answered caller 60")
	c.delivered(3)
	final("3", 200) // with the Call-ID and the tags of a call in progress
	c.expire(start.Add(callTimeout+time.Minute), callTimeout)
	want("3 expired network 0", "3 expired network 60")

	restart()
	store.Abandon(syscall.ENOSPC)
	c.delivered(2)
	final("7", 486)
	final("8", 200)
	reopen()
	restart()
	c.bye(DialogID("8", "a", "b"), ending{At: end, By: cdr.Caller})
	want("7 refused  0", "8 answered caller 60")
}

func recordOf(invite, resp *sipmsg.Message, h *Half, callee string, pn chord.Peer, now time.Time) cdr.Record {
	p := h.Proxied(invite, resp, pn, now)
	p.Callee = callee
	return h.RecordOf(p, resp, now)
}
