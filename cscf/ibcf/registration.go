package ibcf

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/sipmsg"
)

// The wait after a refusal doubles, since providers lock accounts that keep failing.
const minBackoff, maxBackoff = 30 * time.Second, 15 * time.Minute

// registration is a trunk's binding at its registrar (RFC 3261 §10.2). It is not stored: a
// successor registers the same Contact under a new Call-ID.
type registration struct {
	trunk  *state.Trunk
	callID string
	cseq   uint32

	flow       sipmsg.Flow
	path       path
	until, due time.Time

	last    trunkstatus.Check
	refusal error // repeated until due
	backoff time.Duration
}

// prepare takes the trunk's current settings, and removes a binding that they no longer have.
func (r *registration) prepare(b *IBCF, t *state.Trunk, renew bool) {
	if old := r.trunk; old == nil || old.Register != t.Register || old.Server != t.Server || old.Proxy != t.Proxy || old.User != t.User {
		r.end(b)
		*r = registration{callID: rand.Text()}
	}
	if r.trunk = t; renew {
		r.due, r.backoff = time.Time{}, 0
	}
}

func (r *registration) end(b *IBCF) {
	if time.Now().Before(r.until) {
		_, _, _ = r.send(b.ctx, b, r.flow, 0) // the binding expires in any case
	}
}

// refresh registers if that is due, or if the path from the registrar is not known to be intact.
func (r *registration) refresh(ctx context.Context, b *IBCF, flow sipmsg.Flow, intact bool) (trunkstatus.Check, error) {
	began := time.Now()
	if began.Before(r.due) && (intact || r.refusal != nil) {
		return r.last, r.refusal
	}
	a, granted, err := r.send(ctx, b, flow, time.Duration(r.trunk.ExpiresSeconds)*time.Second)
	check := result(trunkstatus.Register, began, fmt.Sprintf("registered for %d s", granted/time.Second), err)
	switch {
	case err == nil:
		r.flow, r.path, r.until, r.due = flow, a.path, began.Add(granted), began.Add(granted/2)
		r.last, r.refusal, r.backoff = check, nil, 0
	case errors.As(err, new(unavailable)) || ctx.Err() != nil:
		if flow.Remote == r.flow.Remote { // the registrar may come back without its bindings
			r.due = time.Time{}
		}
	default:
		r.backoff = min(max(2*r.backoff, minBackoff, seconds(a.Message, sipmsg.RetryAfter)), maxBackoff)
		r.last, r.refusal, r.until, r.due = check, err, time.Time{}, began.Add(r.backoff)
	}
	return check, err
}

// send runs one registration with its challenges, and returns the time that was granted.
func (r *registration) send(ctx context.Context, b *IBCF, flow sipmsg.Flow, expires time.Duration) (answer, time.Duration, error) {
	t, g := r.trunk, b.accountLeg(r.trunk, flow, r.callID)
	var auth credentials
	for raised := false; ; {
		r.cseq++
		m := g.NewRequest("REGISTER", r.cseq, g.Contact)
		m.Add(sipmsg.Expires, strconv.Itoa(int(expires/time.Second)))
		auth.authorize(t, m)
		a, err := b.exchange(ctx, t.Name, shardOfRegister(t), m, flow)
		switch {
		case err != nil:
			return a, 0, err
		case a.Status() < 300:
			return a, min(expires, cmp.Or(grantedTo(g.Contact, a.Message), expires)), nil
		case auth.accept(t, a.Message):
		case a.Status() == 423 && !raised && seconds(a.Message, sipmsg.MinExpires) > expires:
			expires, raised, auth = seconds(a.Message, sipmsg.MinExpires), true, credentials{}
		case a.Status() == 401 || a.Status() == 403 || a.Status() == 407:
			return a, 0, fmt.Errorf("%s refuses REGISTER with %v; check the user and the password", flow.Remote, a)
		default:
			return a, 0, fmt.Errorf("%s refuses REGISTER with %v", flow.Remote, a)
		}
	}
}

// accountOf is the URI that a trunk registers.
func accountOf(t *state.Trunk) string { return sipURI(t.User, domainOf(t)) }

// shardOfRegister is that of the request's To.
func shardOfRegister(t *state.Trunk) string {
	aor, _ := sipmsg.ParseURI(accountOf(t))
	return aor.AOR()
}

// queryBindings probes a registrar by a REGISTER without Contact, which changes nothing (RFC 3261 §10.2.3).
func (b *IBCF) queryBindings(ctx context.Context, t *state.Trunk, flow sipmsg.Flow) (answer, error) {
	m := b.accountLeg(t, flow, rand.Text()).NewRequest("REGISTER", 1, "")
	m.Remove(sipmsg.Contact)
	return b.exchange(ctx, t.Name, shardOfRegister(t), m, flow)
}

// grantedTo reads the expiry of our Contact, whose address a NAT's ALG may have changed; 0 if none is given.
func grantedTo(contact string, resp *sipmsg.Message) time.Duration {
	ours, _ := sipmsg.ParseNameAddr(contact)
	want, _ := sipmsg.ParseURI(ours.URI)
	var shortest time.Duration
	for v := range resp.Elements(sipmsg.Contact) {
		a, _ := sipmsg.ParseNameAddr(v)
		text, _ := a.Params.Value("expires")
		granted := cmp.Or(parseSeconds(text), seconds(resp, sipmsg.Expires))
		if u, _ := sipmsg.ParseURI(a.URI); u.Equal(want) {
			return granted
		}
		shortest = min(cmp.Or(shortest, granted), granted)
	}
	return cmp.Or(shortest, seconds(resp, sipmsg.Expires))
}
