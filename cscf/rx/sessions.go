package rx

import (
	"context"
	"crypto/rand"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/cscf/diameter"
	"bellwether/cscf/role"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// RequiredSetting is "on" if a call that gets no bearer is to be ended.
const RequiredSetting = "bearer.required"

const (
	maxSessions   = 50_000 // of a group, with those that wait for an STA
	maxPerAddress = 64     // calls in progress
	maxCallID     = 1024   // bytes
)

// Handset is a phone whose calls get bearers.
type Handset struct {
	ID   uint64 // tells the phones of one call apart; 0 if only Addr is known
	Addr netip.Addr
	User string // public identity
	IMPI string // only for Begin
}

// session is an Rx session. Its exported fields are stored.
type session struct {
	ID      string // Session-Id
	CallID  string
	Handset Handset
	Call    call
	EndedAt time.Time

	PCRF    diameter.Identity // that has granted it
	Granted []component
	Open    bool   // a successor must assume that the PCRF has it
	Aborted bool   // it ends before its call
	Cause   string // its call is yet to be ended, with this Reason

	open      bool    // the PCRF may have it
	decided   service // what the PCRF has last granted or refused
	stored    []byte
	storedAt  time.Time
	writes    int       // that the standby has not confirmed
	busy      bool      // it is queued or at work
	notBefore time.Time // of the next request
	repeats   int
	doubted   bool // no S-CSCF had its call at the last audit
}

func (s *session) over() bool { return s.Call.Ended || s.Aborted }

func (s *session) needsAAR() bool { return !s.over() && !s.Call.service().equal(s.decided) }

// Sessions are the Rx sessions of one P-CSCF group. They are safe for concurrent use.
type Sessions struct {
	client   *Client
	env      role.Env
	counters *role.Counters
	refused  func(user, why string)
	ctx      context.Context
	cancel   func()

	mu        sync.Mutex
	byID      map[string]*session
	byCall    map[string][]*session // without the ended ones, as is byAddress
	byAddress map[netip.Addr][]*session
	queue     []*session
	workers   int
	auditing  bool
}

// Start loads the sessions of a group, and repeats their AARs so that the PCRF turns to this
// node. refused is told why a user's call has no bearer.
func (c *Client) Start(env role.Env, counters *role.Counters, refused func(user, why string)) *Sessions {
	t := &Sessions{
		client: c, env: env, counters: counters, refused: refused,
		byID: map[string]*session{}, byCall: map[string][]*session{}, byAddress: map[netip.Addr][]*session{},
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.load()
	c.sessions.Store(env.Group.ID, t)
	return t
}

// Stop ends the requests under way. The sessions stay, for the group's next worker. t may be nil.
func (t *Sessions) Stop() {
	if t != nil {
		t.cancel()
		t.client.sessions.CompareAndDelete(t.env.Group.ID, t)
	}
}

// Begin takes an initial INVITE, as the handset sends or receives it.
func (t *Sessions) Begin(l *transaction.Layer, m *sipmsg.Message, from Side, h Handset) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.find(m, from, h)
	if s == nil {
		if len(t.byID) >= maxSessions || len(t.byAddress[h.Addr]) >= maxPerAddress || len(m.CallID()) > maxCallID {
			t.report(h, overLimit)
			return
		}
		h.User = strings.Clone(h.User)
		s = &session{
			ID: t.client.cfg.Host + ";" + rand.Text(), CallID: strings.Clone(m.CallID()), Handset: h,
			Call: call{Caller: from, CallerTag: strings.Clone(clip(m.FromTag()))},
		}
		t.add(s)
	}
	s.Call.invite(m)
	t.save(l, s)
}

// Observe takes any other message, as the phone sends or receives it. The call's messages in l
// wait until the standby has the result.
func (t *Sessions) Observe(l *transaction.Layer, m *sipmsg.Message, from Side, h Handset) {
	switch _, method := m.CSeq(); method {
	case "INVITE", "ACK", "PRACK", "UPDATE", "BYE":
		t.mu.Lock()
		defer t.mu.Unlock()
		if s := t.find(m, from, h); s != nil {
			s.Call.observe(m, from)
			t.save(l, s)
		}
	}
}

// Fail takes an initial INVITE that the P-CSCF itself has refused.
func (t *Sessions) Fail(invite *sipmsg.Message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range slices.Clone(t.byCall[invite.CallID()]) {
		s.Call.fail(invite)
		t.save(nil, s)
	}
}

// Deregistered ends the sessions and the calls of a user at an address.
func (t *Sessions) Deregistered(user string, addr netip.Addr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.byAddress[addr] {
		if s.Handset.User == user {
			s.Cause = release.Deregistered
			t.save(nil, s)
		}
	}
}

func (t *Sessions) find(m *sipmsg.Message, from Side, h Handset) *session {
	for _, s := range t.byCall[m.CallID()] {
		if (s.Handset.ID == h.ID || h.ID == 0 && s.Handset.Addr == h.Addr) && s.Call.CallerTag == tagsOf(m, from)[s.Call.Caller] {
			return s
		}
	}
	return nil
}

func (t *Sessions) add(s *session) {
	if t.byID[s.ID] = s; !s.Call.Ended {
		t.byCall[s.CallID] = append(t.byCall[s.CallID], s)
		t.byAddress[s.Handset.Addr] = append(t.byAddress[s.Handset.Addr], s)
		t.scheduleAudit()
	}
}

// retire keeps of an ended call only what its STR needs.
func (t *Sessions) retire(s *session) {
	s.Call, s.EndedAt, s.Cause, s.Granted, s.decided = call{Caller: s.Call.Caller, Ended: true}, time.Now(), "", nil, service{}
	s.notBefore, s.repeats = time.Time{}, 0
	unlist(t.byCall, s.CallID, s)
	unlist(t.byAddress, s.Handset.Addr, s)
}

func unlist[K comparable](index map[K][]*session, key K, s *session) {
	if index[key] = slices.DeleteFunc(index[key], func(other *session) bool { return other == s }); len(index[key]) == 0 {
		delete(index, key)
	}
}

// after runs fn with mu held, unless t has stopped.
func (t *Sessions) after(d time.Duration, fn func()) {
	t.env.After(d, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.ctx.Err() == nil {
			fn()
		}
	})
}

// unlocked runs fn without mu, which the caller holds.
func (t *Sessions) unlocked(fn func()) {
	t.mu.Unlock()
	defer t.mu.Lock()
	fn()
}

// report counts a failure, and keeps it for user show and the alarm.
func (t *Sessions) report(h Handset, f failure) {
	t.counters.Inc(f.event)
	t.refused(h.User, "its call lacked a bearer: "+f.why)
	t.client.failed.Store(&role.Refusal{At: time.Now(), Why: "a call of " + h.User + " lacked a bearer: " + f.why})
}
