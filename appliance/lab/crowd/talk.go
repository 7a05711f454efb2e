package crowd

import (
	"context"
	"fmt"
	"time"

	"bellwether/appliance/lab/phone"
)

// stepWithin is how long one request of a confirmed call may take, with the
// repetitions that a phone makes.
const stepWithin = 8 * time.Second

// confirmed is a call that is up.
type confirmed struct {
	from, to  *member
	near, far *phone.Talk
	in        *expected
	result    chan phone.Result // of the caller, capacity 1
	fromFar   bool              // the callee hangs up
}

func (k *confirmed) String() string { return fmt.Sprintf("call from %s to %s", k.from.user, k.to.user) }

// call sets up a call and returns when it is up at both ends.
func (c *Crowd) call(ctx context.Context, from, to *member, fromFar bool) (*confirmed, error) {
	k := &confirmed{from: from, to: to, fromFar: fromFar, in: c.expect(from, to), result: make(chan phone.Result, 1)}
	k.in.say(phone.Answer)
	up, lasting := make(chan *phone.Talk, 1), context.WithoutCancel(ctx)
	go func() {
		r, _ := from.phones[0].Call(lasting, to.aor, phone.CallOptions{OnTalk: func(t *phone.Talk) { up <- t }})
		k.result <- r
	}()
	timeout := c.timeout(stepWithin)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for k.near == nil || k.far == nil {
		select {
		case k.near = <-up:
		case k.far = <-k.in.up:
		case r := <-k.result:
			return nil, fmt.Errorf("set up a %v: %d %s, %v", k, r.Status, r.Reason, r.Err)
		case <-ctx.Done():
			return nil, fmt.Errorf("set up a %v: within %v it is up at the caller: %v, at the callee: %v", k, timeout, k.near != nil, k.far != nil)
		}
	}
	return k, nil
}

// judge changes the call from both sides, and ends it if it is to end; the error
// says what failed.
func (k *confirmed) judge(ctx context.Context, ends bool, timeout time.Duration) (err error) {
	defer func() {
		if err != nil { // nothing of it is to stay
			k.near.HangUp()
			k.far.HangUp()
		}
	}()
	for _, s := range []struct {
		what string
		do   func(context.Context) error
	}{
		{"the caller holds", k.near.Hold}, {"the caller resumes", k.near.Resume},
		{"the callee holds", k.far.Hold}, {"the callee resumes", k.far.Resume},
	} {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		err := s.do(ctx)
		cancel()
		if err != nil {
			return fmt.Errorf("%v: %s: %w", k, s.what, err)
		}
	}
	if !ends {
		return nil
	}
	who := "caller"
	if k.fromFar {
		who = "callee"
		k.far.HangUp()
	} else {
		k.near.HangUp()
	}
	late := time.NewTimer(timeout)
	defer late.Stop()
	for _, end := range []struct {
		of string
		ch <-chan phone.Result
	}{{"caller", k.result}, {"callee", k.in.over}} {
		r := phone.Result{}
		for r.CallID != k.near.CallID && ctx.Err() == nil { // another one was lost before
			select {
			case r = <-end.ch:
				continue
			case <-late.C:
				return fmt.Errorf("%v: the %s hung up: not over at the %s within %v", k, who, end.of, timeout)
			case <-ctx.Done():
			}
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if r.Err != nil {
			return fmt.Errorf("%v: the %s hung up: at the %s: %w", k, who, end.of, r.Err)
		}
	}
	return nil
}
