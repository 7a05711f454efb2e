package scscf

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
)

// Session timers (RFC 4028): a call whose phones are gone ends by itself. The
// S-CSCF asks for an interval as a proxy may (§8) and goes by what was agreed
// on; it refreshes nothing and sends no BYE.

// sessionSlack is how long a session is remembered after its interval: a refresh
// may be under way.
const sessionSlack = time.Minute

// longestInterval bounds what may be agreed on without us.
const longestInterval = 24 * time.Hour

// minSE has no name in package sipmsg.
const minSE = "Min-SE"

// Session is what is asked for of session timers.
type Session struct {
	Interval time.Duration // asked for where nobody else does; 0: nothing is asked for
	Min      time.Duration // shorter ones are refused; at least 90 s
}

func (c *CSCF) session() Session {
	var s Session
	if c.cfg.Session != nil {
		s = c.cfg.Session()
	}
	s.Min = max(s.Min, ua.MinInterval)
	if s.Interval > 0 {
		s.Interval = max(s.Interval, s.Min)
	}
	return s
}

// refresh is what was asked for in a session refresh request, an INVITE or
// UPDATE.
type refresh struct {
	UAC      bool          `cbor:"1,keyasint,omitempty"` // its sender can refresh
	Interval time.Duration `cbor:"2,keyasint,omitempty"` // of the request as it went on; 0: none
}

// withSeconds replaces the number at the beginning of Session-Expires.
func withSeconds(v string, d time.Duration) string {
	_, params, has := strings.Cut(v, ";")
	out := strconv.Itoa(int(d / time.Second))
	if has {
		out += ";" + params
	}
	return out
}

// wishInterval puts the interval that we want into m, an INVITE or UPDATE on its way (RFC
// 4028 §8.1). It is false if the request has to be refused with 422, which says
// tooSmall.
func (c *CSCF) wishInterval(m *sipmsg.Message) (f refresh, ok bool) {
	want := c.session()
	f.UAC = registration.Lists(m, sipmsg.Supported, "timer")
	least := ua.MinSE(m)
	v, has := m.Value(sipmsg.SessionExpires)
	asked, _ := ua.SessionExpires(m)
	switch {
	case has && asked == 0: // for the phone to refuse
		return f, true
	case has && asked < want.Min && f.UAC:
		return f, false
	case has && asked < want.Min:
		// Somebody on the way wrote it, and nobody would try again after a 422.
		least = max(least, want.Min)
		m.RemoveNamed(minSE)
		m.AddNamed(minSE, strconv.Itoa(int(least/time.Second)))
		f.Interval = least
		m.Set(sipmsg.SessionExpires, withSeconds(v, least))
	case has && want.Interval > 0 && asked > max(want.Interval, least):
		f.Interval = max(want.Interval, least)
		m.Set(sipmsg.SessionExpires, withSeconds(v, f.Interval))
	case has:
		f.Interval = asked
	case want.Interval > 0 && m.Method() == "INVITE":
		f.Interval = max(want.Interval, least)
		m.Set(sipmsg.SessionExpires, strconv.Itoa(int(f.Interval/time.Second)))
	}
	return f, true
}

// tooSmall answers 422 (RFC 4028 §6).
func (c *CSCF) tooSmall(r *transaction.Request) {
	r.Reply(422, "Session Interval Too Small", func(resp *sipmsg.Message) {
		resp.AddNamed(minSE, strconv.Itoa(int(c.session().Min/time.Second)))
	})
}

// agreed reads the interval in a 2xx; 0: there is none. Where the called side
// knows no session timers but the caller does, the caller is to refresh (RFC
// 4028 §8.2).
func (f refresh) agreed(m *sipmsg.Message) time.Duration {
	if _, has := m.Value(sipmsg.SessionExpires); has {
		d, _ := ua.SessionExpires(m)
		return min(d, longestInterval)
	}
	if !f.UAC || f.Interval == 0 {
		return 0
	}
	m.Set(sipmsg.SessionExpires, strconv.Itoa(int(f.Interval/time.Second))+";refresher=uac")
	if !registration.Lists(m, sipmsg.Require, "timer") {
		m.Add(sipmsg.Require, "timer")
	}
	return min(f.Interval, longestInterval)
}

// asks notes what a refresh inside a session asked for.
func (l *dialogs) asks(k hash, asked refresh) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.sets[k]; e != nil {
		e.Asked = asked
	}
}

// decided reports whether a response refuses an INVITE that has had its 2xx: it is
// of another phone, which was cancelled for that, and no news for the caller.
func (l *dialogs) decided(m *sipmsg.Message) bool {
	number, method := m.CSeq()
	if method != "INVITE" || m.Status() < 300 {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(strayLegs(m), func(leg uint64) bool {
		e := l.sets[setKey(m.CallID(), m.FromTag(), leg)]
		return e != nil && e.Invite == number && !e.Answered.IsZero()
	})
}

// stray takes a response whose transaction a predecessor had: it says the same of
// the session interval, and of a REFER's subscription, as it would have there.
func (l *dialogs) stray(m *sipmsg.Message, leg uint64, now time.Time) {
	_, method := m.CSeq()
	refreshes := m.Status()/100 == 2 && (method == "INVITE" || method == "UPDATE")
	if !refreshes && !endsReferral(m) {
		return
	}
	l.mu.Lock()
	k, e, _, _ := l.of(m, leg, now)
	var asked refresh
	if e != nil {
		asked = e.Asked
	}
	l.mu.Unlock()
	switch {
	case e == nil:
	case refreshes:
		l.refreshed(k, asked.agreed(m), now, nil)
	default:
		l.endReferral(k, now)
	}
}

// refreshed notes how long a session lasts from now on; 0: until its BYE. If it
// returns true, safe, which may be nil, is called once, on any goroutine, when
// that is stored.
func (l *dialogs) refreshed(k hash, interval time.Duration, now time.Time, safe func(error)) (waits bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.sets[k]
	if e == nil || e.Halves.empty() {
		return false
	}
	deadline := time.Time{}
	if interval > 0 {
		deadline = now.Add(interval)
	}
	if d := deadline.Sub(e.Deadline); -lingerLife < d && d < lingerLife {
		return false // a repeat
	}
	e.Deadline, e.Heard = deadline, now
	if !e.confirmed() {
		return false
	}
	l.settle(k, e, now, keeping{safe: safe})
	return true
}
