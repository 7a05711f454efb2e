package ua

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

// Subscription names the state that Subscribe watches (RFC 6665).
type Subscription struct {
	URI    string
	Event  string
	Accept string
	// Notify gets the body of each NOTIFY of an active subscription, or why there is no
	// subscription.
	Notify func(body []byte, err error)
}

// subscriber is one subscription.
type subscriber struct {
	Subscription
	localTag   string
	remoteCSeq uint32        // guarded by UA.notifying
	terminated chan struct{} // capacity 1
}

// Subscribe keeps a subscription alive until ctx ends, and subscribes again when
// the subscription is refused, terminated or lost.
func (u *UA) Subscribe(ctx context.Context, s Subscription) {
	for retry := minRetry; ; retry = min(2*retry, maxRetry) {
		began := time.Now()
		err := u.subscribe(ctx, s)
		if ctx.Err() != nil {
			return
		}
		s.Notify(nil, err)
		if time.Since(began) > transactionTimeout+maxRefresh {
			retry = minRetry
		}
		// Only Register tries a wrong password again, since each attempt counts towards a ban.
		for wait := true; wait; wait = errors.Is(err, ErrCredentials) && u.wrongPassword.Load() {
			select {
			case <-time.After(retry):
			case <-ctx.Done():
				return
			}
		}
	}
}

// subscribe runs one subscription and returns why it ended.
func (u *UA) subscribe(ctx context.Context, s Subscription) error {
	d := u.config().Account.New(rand.Text(), "", s.URI)
	sub := &subscriber{Subscription: s, localTag: d.LocalTag, terminated: make(chan struct{}, 1)}
	u.mu.Lock()
	u.subscribers[d.CallID] = sub
	u.mu.Unlock()
	defer func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		delete(u.subscribers, d.CallID)
	}()
	headers := func(m *sipmsg.Message) {
		m.Add(sipmsg.Event, s.Event)
		m.AddNamed("Accept", s.Accept)
	}
	for expires := askExpires; ; {
		// A presence server that is down must be noticed sooner than by Timer F.
		attempt, cancel := context.WithTimeout(ctx, dialTimeout)
		r, err := u.refresh(attempt, &d, "SUBSCRIBE", &expires, headers)
		cancel()
		if err != nil {
			return err
		}
		if d.RemoteTag == "" {
			d = d.Confirm(r.Message)
		}
		header, _ := r.Value(sipmsg.Expires)
		select {
		case <-time.After(min(max(seconds(header, expires)/2, minRetry), maxRefresh)):
		case <-sub.terminated:
			return errors.New("the notifier terminated the subscription")
		case <-ctx.Done():
			u.terminate(&d, "SUBSCRIBE", headers)
			return ctx.Err()
		}
	}
}

// notified handles a NOTIFY of a subscription, and reports whether it was one.
func (u *UA) notified(r dialog.Request) bool {
	u.notifying.Lock()
	defer u.notifying.Unlock()
	u.mu.Lock()
	sub := u.subscribers[r.CallID()]
	u.mu.Unlock()
	if sub == nil || r.Method() != "NOTIFY" || r.ToTag() != sub.localTag {
		return false
	}
	r.Reply(200)
	cseq, _ := r.CSeq()
	if cseq < sub.remoteCSeq {
		return true
	}
	sub.remoteCSeq = cseq
	state, _, _ := strings.Cut(strings.Join(slices.Collect(r.Named("Subscription-State")), ";"), ";")
	switch strings.ToLower(strings.TrimSpace(state)) {
	case "terminated":
		select {
		case sub.terminated <- struct{}{}:
		default:
		}
	case "pending":
		sub.Notify(nil, errors.New("the subscription is not authorised yet"))
	default:
		sub.Notify(r.Body(), nil)
	}
	return true
}
