package scscf

import (
	"net/url"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/service/diversion"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// The media server is the last application server of each chain, without a criterion: for the
// caller's feature codes, and for the callee's attendant or mailbox.

// mediaTimeout is how long the media server has for its final response: longer than
// a failover.
const mediaTimeout = 5 * time.Second

type responseFunc = func(*transaction.Request, *transaction.Target, *sipmsg.Message) transaction.Verdict

// mediaRoute is what the media server has to do with a request. The zero value is nothing.
type mediaRoute struct {
	uri      string // the request goes straight to this service, if not ""
	identity string // asserted in place of the caller's, if not ""

	mailbox  string // takes the call if no phone does
	ringTime time.Duration
}

// originatingMedia decides about an initial request of a caller.
func originatingMedia(st *state.State, m *sipmsg.Message, caller, domain string) mediaRoute {
	u, err := sipmsg.ParseURI(m.RequestURI())
	if err != nil {
		return mediaRoute{}
	}
	return retrieval(st, u, caller, domain)
}

// terminatingMedia decides about an initial request for a callee.
func terminatingMedia(st *state.State, m *sipmsg.Message, _, domain string) mediaRoute {
	u, err := sipmsg.ParseURI(m.RequestURI())
	if err != nil || m.Method() != "INVITE" {
		return mediaRoute{}
	}
	for _, id := range hss.Identities(u) {
		if st.UserServices(id).Attendant {
			return mediaRoute{uri: "sip:attendant@" + domain + ";target=" + url.QueryEscape(id)}
		}
		if mailbox, ringTime := hss.MailboxOf(st, id); mailbox != "" && takesVoicemail(m) {
			return mediaRoute{mailbox: mailbox, ringTime: ringTime}
		}
	}
	return mediaRoute{}
}

// retrieval decides about a call to a feature code, unless that is a subscriber's number.
func retrieval(st *state.State, u sipmsg.URI, caller, domain string) mediaRoute {
	code, _, _ := strings.Cut(u.User, ";")
	if code, _ = url.PathUnescape(code); code != "*97" && code != "*98" {
		return mediaRoute{}
	}
	if _, taken := st.SubscriptionByIdentity(u.AOR()); taken || st.UserServices(u.AOR()).Attendant {
		return mediaRoute{}
	}
	own, _ := hss.MailboxOf(st, caller)
	if code == "*98" || own == "" {
		return mediaRoute{uri: "sip:voicemail@" + domain + ";prompt=mailbox"}
	}
	return mediaRoute{uri: "sip:voicemail@" + domain, identity: own}
}

// takesVoicemail is also false for the INVITE of a transfer to one phone.
func takesVoicemail(m *sipmsg.Message) bool {
	_, sealed := cutTarget(m.RequestURI())
	return sealed == "" && diversion.Allowed(m)
}

// mediaCall is a request that the media server may get. It is used in the
// request's shard.
type mediaCall struct {
	mediaRoute
	c      *CSCF
	r      *transaction.Request
	m      *sipmsg.Message // as it goes on
	group  state.GroupID
	follow responseFunc
	done   func(status int)

	refusal *sipmsg.Message // the callee's, while the media server is tried
	stop    func()          // of the timer that runs
}

// serveMedia returns nil for a request that the media server has nothing to do with.
func (c *CSCF) serveMedia(r *transaction.Request, m *sipmsg.Message, caller string,
	decide func(st *state.State, m *sipmsg.Message, caller, domain string) mediaRoute,
) *mediaCall {
	if m.Method() != "INVITE" {
		return nil
	}
	st := c.core.State()
	g, ok := st.VoicemailGroup()
	if !ok {
		return nil
	}
	route := decide(st, m, caller, c.cfg.Domain)
	if route == (mediaRoute{}) {
		return nil
	}
	return &mediaCall{mediaRoute: route, c: c, r: r, m: m, group: g.ID, stop: func() {}}
}

// direct reports whether the request is for the media server alone. v may be nil.
func (v *mediaCall) direct() bool { return v != nil && v.uri != "" }

// send forwards a direct request; follow and done are those of CSCF.follow.
func (v *mediaCall) send(follow responseFunc, done func(int)) {
	v.follow, v.done = follow, done
	if !v.c.core.State().Served(v.group) && !v.r.Recovered() {
		v.giveUp()
		return
	}
	v.after(mediaTimeout, v.giveUp)
	v.r.Forward(transaction.Forward{Groups: [][]transaction.Target{{v.target(v.uri)}}, Response: v.response})
	if !v.r.Recovered() {
		done(483)
	}
}

// applyMedia is applyCriteria for the callee's attendant or mailbox.
func (c *CSCF) applyMedia(r *transaction.Request, m *sipmsg.Message, at odi) bool {
	v := c.serveMedia(r, m, "", terminatingMedia)
	if r.Recovered() { // the mailbox may have been added or removed since
		to, _ := c.core.State().Group(r.RecoveredBranch().To.Group)
		if to.ID != c.cfg.Group && to.Kind != state.Voicemail {
			return false
		}
	} else if v == nil {
		return false
	}
	half := transit
	if c.bills(m, Terminating) {
		half = beforeMedia
	}
	follow, done, ok := c.follow(r, m, half, "")
	if !ok {
		return true
	}
	switch {
	case v == nil:
		r.Forward(transaction.Forward{Response: follow})
	case v.direct():
		v.send(follow, done)
	default:
		v.ring(at, follow, done)
	}
	if !r.Recovered() {
		done(483)
	}
	return true
}

// ring acts as a proxy that returns the request for the callee's phones. They ring until the
// mailbox answers, and so also if it does not.
func (v *mediaCall) ring(at odi, follow responseFunc, done func(int)) {
	v.follow, v.done, at.Last = follow, done, true
	deadline := v.ringTime - v.c.dialogs.age(setKey(v.m.CallID(), v.m.FromTag(), branchOf(v.m)))
	v.after(max(0, deadline), func() { v.deposit(408) })
	v.c.returnToSelf(v.r, v.m.Clone(), at, v.response)
}

func (v *mediaCall) after(d time.Duration, fn func()) {
	v.stop()
	v.stop = v.r.Layer().Env().After(d, fn)
}

func (v *mediaCall) target(uri string) transaction.Target {
	m := v.m.Clone()
	m.SetRequestURI(uri)
	if v.identity != "" {
		m.Set(sipmsg.PAssertedIdentity, "<"+v.identity+">")
	}
	if !v.direct() && !v.c.partyOf(m).Public {
		m.Remove(sipmsg.PAssertedIdentity) // the mailbox would show it to the callee
	}
	return transaction.Target{Message: m, To: transaction.Peer{Group: v.group}}
}

// deposit forks the call to the mailbox, once, and reports whether it did.
func (v *mediaCall) deposit(cause int) bool {
	if !v.c.core.State().Served(v.group) || v.r.SentTo(v.group) {
		return false
	}
	uri := "sip:voicemail@" + v.c.cfg.Domain + ";target=" + url.QueryEscape(v.mailbox) + ";cause=" + strconv.Itoa(cause)
	return v.r.Fork(v.target(uri), v.response)
}

func (v *mediaCall) response(r *transaction.Request, t *transaction.Target, m *sipmsg.Message) transaction.Verdict {
	status := m.Status()
	if status < 200 {
		return v.follow(r, t, m)
	}
	v.stop()
	switch cause := diversion.Cause(status); {
	case v.direct():
	case status < 300 && t.To.Group == v.group:
		r.CancelPending()
	case cause != 0 && v.deposit(cause):
		v.refusal = m
		v.after(mediaTimeout, v.giveUp)
		return transaction.Drop
	}
	return v.follow(r, t, m)
}

// giveUp ends a request that the media server does not answer: with the callee's refusal,
// or with 480 if there was none.
func (v *mediaCall) giveUp() {
	switch {
	case v.r.Finished():
	case v.refusal == nil:
		v.r.Reply(480, "", nil)
		v.done(480)
	case v.follow(v.r, nil, v.refusal) == transaction.Pass:
		v.r.Pass(v.refusal)
	}
}

// age is the time since a request began its set, also at a predecessor.
func (l *dialogs) age(k hash) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.sets[k]; e != nil {
		return time.Since(e.Started)
	}
	return 0
}
