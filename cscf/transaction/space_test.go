package transaction

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/cscf/sipmsg"
)

// storing is an Env that adds up what it is given to keep, and what is there.
type storing struct {
	still
	given int
	there map[string][]byte
}

func (s *storing) Keep(key string, record []byte, _ time.Time, done func(error)) {
	s.given += len(record)
	s.there[key] = record
	if done != nil {
		done(nil)
	}
}

func (s *storing) Drop(key string) { delete(s.there, key) }

// However many phones ring, and whatever they say, the body of an INVITE is
// recorded once.
func TestTheBodyOfAnInviteIsRecordedOnce(t *testing.T) {
	body := strings.Repeat("a=\r\n", 10_000)
	env := &storing{there: map[string][]byte{}}
	l := New(testConfig, env, role{request: serially([]Peer{bob, carol}, []Peer{tom})})
	receive(t, l, call{body: body}.String(), alice)
	for i, peer := range []Peer{bob, carol} {
		sent, err := sipmsg.Parse(env.sent[1+i])
		if err != nil {
			t.Fatal(err)
		}
		for _, status := range []int{180, 486} {
			l.Receive(sent.Clone().Response(status, "", "t"), peer)
		}
	}
	receive(t, l, call{method: "CANCEL"}.String(), alice)
	if extra := env.given - len(body); extra < 0 || extra > 20_000 {
		t.Errorf("%d bytes were recorded, %d more than the body", env.given, extra)
	}
	if len(env.there) != 2 {
		t.Fatalf("%d records, want the whole one and an update", len(env.there))
	}
	for key, update := range env.there {
		whole, isUpdate := env.there[strings.TrimSuffix(key, UpdateSuffix)], strings.HasSuffix(key, UpdateSuffix)
		if !isUpdate {
			continue
		}
		next := &still{}
		heir := New(testConfig, next, role{request: serially([]Peer{bob, carol}, []Peer{tom})})
		if err := heir.Recover(whole, update); err != nil {
			t.Fatal(err)
		}
		found := false
		for _, raw := range next.sent {
			m, err := sipmsg.Parse(raw)
			found = found || err == nil && m.Method() == "INVITE" && string(m.Body()) == body
		}
		if !found {
			t.Error("the successor does not send the INVITE with its body again")
		}
	}
	for _, s := range l.servers {
		s.terminate()
	}
	if len(env.there) != 0 {
		t.Errorf("%d records are left", len(env.there))
	}
}

// A record that could make its reader allocate without bound is refused.
func TestARecordIsNotShortOfMoreThanItMayBe(t *testing.T) {
	rec := &record{V: recordVersion, Request: []byte(call{body: strings.Repeat("x", 60_000)}.String()), Targets: 1}
	for range maxBodies/60_000 + 1 {
		rec.Live = append(rec.Live, keptBranch{Message: []byte{}, Short: true})
	}
	raw := rec.encode()
	if err := New(testConfig, &still{}, pipe{near}).Recover(raw, nil); err == nil {
		t.Error("it was taken")
	}
}

// INVITEs that ring take no more than their space; what goes beyond it is told
// when to come again, and nothing is stored for it.
func TestInvitesBeyondTheirSpaceAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := testConfig
		cfg.Ringing = NewBudget(280_000)
		env := &storing{there: map[string][]byte{}}
		var open []*Request
		l := New(cfg, env, role{request: func(r *Request) { open = append(open, r); pipe{near}.Request(r) }})
		large := strings.Repeat("x", 20_000)
		invite := func(from Peer, branch, body string) (refused bool) {
			t.Helper()
			n, stored := len(open), len(env.there)
			receive(t, l, call{branch: branch, body: body}.String(), from)
			if len(open) > n {
				return false
			}
			if len(env.there) != stored {
				t.Error("something is stored for what is refused")
			}
			m, err := sipmsg.Parse(env.sent[len(env.sent)-1])
			if err != nil {
				t.Fatal(err)
			}
			if after, _ := m.Value(sipmsg.RetryAfter); m.Status() != 503 || after == "" {
				t.Errorf("answered %d, Retry-After %q", m.Status(), after)
			}
			return true
		}
		for _, c := range []struct {
			branch, body string
			from         Peer
			refused      bool
		}{
			{"z9hG4bK1", large, alice, false},
			{"z9hG4bK2", large, alice, true},
			{"z9hG4bK3", large, far, false}, // was let in elsewhere
			{"z9hG4bK4", "", alice, false},
			{"z9hG4bK5", large, far, false},
			{"z9hG4bK6", "", alice, false},
		} {
			if got := invite(c.from, c.branch, c.body); got != c.refused {
				t.Errorf("%s is refused: %v", c.branch, got)
			}
		}
		for i := 0; !invite(alice, "z9hG4bKsmall"+strings.Repeat("i", i), ""); i++ {
			if cfg.Ringing.Used() > 280_000 {
				t.Fatalf("%d bytes are taken", cfg.Ringing.Used())
			}
		}
		receive(t, l, call{method: "REGISTER", branch: "z9hG4bKother"}.String(), alice)
		if open[len(open)-1].Message.Method() != "REGISTER" {
			t.Error("others are refused, too")
		}
		for _, r := range open {
			r.Reply(486, "", nil)
		}
		for _, s := range l.servers {
			s.terminate()
		}
		if used := cfg.Ringing.Used(); used != 0 || len(env.there) != 0 {
			t.Errorf("%d bytes and %d records at the end", used, len(env.there))
		}
	})
}

// A node that dies between two writes must leave one record of the call.
func TestTheRecordOfAnInviteStaysUntilTheRoleHasSeenItsAnswer(t *testing.T) {
	env, records := &storing{there: map[string][]byte{}}, 0
	l := New(testConfig, env, role{request: func(r *Request) {
		r.Forward(Forward{Groups: [][]Target{{{To: bob, Message: r.Message.Clone()}}}, Response: func(*Request, *Target, *sipmsg.Message) Verdict {
			records = len(env.there)
			return Pass
		}})
	}})
	receive(t, l, call{}.String(), alice)
	sent, err := sipmsg.Parse(env.sent[1])
	if err != nil {
		t.Fatal(err)
	}
	if l.Receive(sent.Response(200, "", "t"), bob); records != 1 || len(env.there) != 0 {
		t.Errorf("%d records when the role saw the 200, and %d after it; want 1 and 0", records, len(env.there))
	}
}

// A successor that finds a forked INVITE answered does not show the role the 2xx again.
func TestARecordShowsAnAnswerOnlyAfterTheRoleHasSeenIt(t *testing.T) {
	env := &storing{there: map[string][]byte{}}
	answered := func() bool {
		for _, raw := range env.there {
			if rec, err := decodeRecord(raw); err == nil && rec.Answered {
				return true
			}
		}
		return false
	}
	early := false
	l := New(testConfig, env, role{request: func(r *Request) {
		targets := []Target{{To: bob, Message: r.Message.Clone()}, {To: bob, Message: r.Message.Clone()}}
		r.Forward(Forward{Groups: [][]Target{targets}, Response: func(*Request, *Target, *sipmsg.Message) Verdict {
			early = answered()
			return Pass
		}})
	}})
	receive(t, l, call{}.String(), alice)
	sent, err := sipmsg.Parse(env.sent[1])
	if err != nil {
		t.Fatal(err)
	}
	if l.Receive(sent.Response(200, "", "t"), bob); early || !answered() {
		t.Errorf("the record shows the answer before the role has seen it: %t; after it: %t", early, answered())
	}
}
