package ua

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

const (
	// askExpires is the interval asked for registrations and subscriptions. It is short,
	// so that a server that lost its state soon has it again.
	askExpires = 120 * time.Second
	// maxRefresh keeps a NAT binding open, and a lost connection is soon opened again.
	maxRefresh          = 25 * time.Second
	minRetry            = time.Second
	maxRetry            = 30 * time.Second
	maxUnreachableRetry = 4 * time.Second // of a registration, so that a restarted server soon has it
	maxRefusedRetry     = 5 * time.Minute // servers ban those who keep trying a wrong password
	terminateTimeout    = time.Second     // for the request that ends a registration or subscription
)

// Do sends a request other than INVITE, answers challenges, and returns the final
// response.
func (u *UA) Do(ctx context.Context, d *dialog.Dialog, m *sipmsg.Message) (dialog.Response, error) {
	for challenges := 0; ; challenges++ {
		final := make(chan dialog.Response, 1)
		u.Send(m, func(r dialog.Response) {
			if r.Status() >= 200 {
				final <- r
			}
		})
		select {
		case <-ctx.Done():
			return dialog.Response{}, ctx.Err()
		case r := <-final:
			if m = u.config().Account.Authorize(d, m, r.Message); m == nil || challenges == dialog.MaxChallenges {
				return r, nil
			}
		}
	}
}

// refresh sends a REGISTER or SUBSCRIBE, again with a longer interval after a 423.
func (u *UA) refresh(ctx context.Context, d *dialog.Dialog, method string, expires *time.Duration, add func(*sipmsg.Message)) (dialog.Response, error) {
	for {
		m := u.config().Account.Request(d, method)
		m.Add(sipmsg.Expires, strconv.Itoa(int(expires.Seconds())))
		add(m)
		r, err := u.Do(ctx, d, m)
		if err != nil || r.Status() < 300 {
			return r, err
		}
		minimum, _ := r.Value(sipmsg.MinExpires)
		if r.Status() != 423 || seconds(minimum, 0) <= *expires {
			return r, u.refusal(r)
		}
		*expires = seconds(minimum, 0)
	}
}

// terminate ends a registration or a subscription, without waiting for long.
func (u *UA) terminate(d *dialog.Dialog, method string, add func(*sipmsg.Message)) {
	ctx, cancel := context.WithTimeout(u.ctx, terminateTimeout)
	defer cancel()
	_, _ = u.refresh(ctx, d, method, new(time.Duration), add) // else it expires
}

// Causes of a failed registration or subscription.
var (
	ErrUnreachable = errors.New("cannot be reached")
	ErrCredentials = errors.New("check the user and the password")
)

func (u *UA) refusal(r dialog.Response) error {
	switch {
	case !r.Source.IsValid():
		return fmt.Errorf("%s %w: %s", cmp.Or(u.config().Proxy, "the server"), ErrUnreachable, r.Reason())
	case r.Status() == 401 || r.Status() == 407:
		return fmt.Errorf("the server answers %d %s; %w", r.Status(), dialog.Text(r.Reason(), 80), ErrCredentials)
	case r.Status() == 403: // which has other causes, too
		return fmt.Errorf("the server answers %d %s; check the user and the password", r.Status(), dialog.Text(r.Reason(), 80))
	}
	return fmt.Errorf("the server answers %d %s", r.Status(), dialog.Text(r.Reason(), 80))
}

// seconds reads a number of seconds, up to a day.
func seconds(text string, otherwise time.Duration) time.Duration {
	n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 32)
	if err != nil {
		return otherwise
	}
	return min(time.Duration(n)*time.Second, 24*time.Hour)
}

// Register keeps the account registered until ctx ends, and then removes the
// binding. report gets the result of each attempt.
func (u *UA) Register(ctx context.Context, report func(error)) {
	account := u.config().Account
	d := account.New(rand.Text(), "", account.AOR())
	account.Retarget(&d, "sip:"+account.Domain)
	expires, retry := askExpires, minRetry
	for registered, refused := false, false; ; {
		r, err := u.refresh(ctx, &d, "REGISTER", &expires, func(*sipmsg.Message) {})
		u.wrongPassword.Store(errors.Is(err, ErrCredentials))
		if now := err != nil && r.Source.IsValid() && r.Status() < 408; now != refused {
			refused = now
			u.refused.Store(now)
		}
		if ctx.Err() == nil {
			report(err)
		}
		var pause time.Duration
		early := u.reregister
		if err == nil {
			registered, retry = true, minRetry
			contact := netip.AddrPortFrom(u.public(account.Addr.Addr(), r.Source), account.Addr.Port())
			pause = min(max(granted(r.Message, contact, expires)/2, minRetry), maxRefresh)
		} else {
			limit := maxRetry
			if !r.Source.IsValid() {
				limit = maxUnreachableRetry
			} else if refused {
				limit, early = maxRefusedRetry, nil
			}
			pause, retry = min(retry, limit), min(2*retry, limit)
		}
		due := make(chan struct{})
		u.after(pause, func() { close(due) })
		select {
		case <-due:
		case <-early:
		case <-u.registerNow:
		case <-ctx.Done():
			if registered {
				u.terminate(&d, "REGISTER", func(*sipmsg.Message) {})
			}
			return
		}
	}
}

// Reregister has Register refresh the binding now, unless the server refuses the account.
func (u *UA) Reregister() { wake(u.reregister) }

// RegisterNow is Reregister for a caller who has seen the server accept the password.
func (u *UA) RegisterNow() { wake(u.registerNow) }

func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// noteAccepted repeats a refused registration when a call gets through with the password. It does
// so once: the refusal may have another cause, and each one counts towards a ban.
func (u *UA) noteAccepted(m *sipmsg.Message, status int) {
	if m.Method() != "INVITE" || m.ToTag() != "" || status == 100 || status >= 300 {
		return
	}
	_, forServer := m.Value(sipmsg.Authorization)
	_, forProxy := m.Value(sipmsg.ProxyAuthorization)
	if (forServer || forProxy) && u.refused.Swap(false) {
		u.RegisterNow()
	}
}

// granted returns the interval that a registrar gave the account's binding.
func granted(r *sipmsg.Message, own netip.AddrPort, asked time.Duration) time.Duration {
	header, _ := r.Value(sipmsg.Expires)
	interval := seconds(header, asked)
	for element := range r.Elements(sipmsg.Contact) {
		contact, _ := sipmsg.ParseNameAddr(element)
		if value, ok := contact.Params.Value("expires"); ok && strings.Contains(contact.URI, "@"+own.String()) {
			interval = seconds(value, interval)
		}
	}
	return interval
}
