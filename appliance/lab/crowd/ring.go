package crowd

import (
	"context"
	"fmt"
	"time"

	"bellwether/appliance/lab/phone"
)

// ringWithin is how long a ringing call may take to end once somebody decided.
const ringWithin = 20 * time.Second

// ringing is a call that rings.
type ringing struct {
	from, to *member
	in       *expected
	cancel   chan struct{}
	result   chan phone.Result // of the caller, capacity 1
	outcome  outcome
}

func (k *ringing) String() string {
	return fmt.Sprintf("ringing call from %s to %s (%d phones, %s)", k.from.user, k.to.user, len(k.to.phones), k.outcome.name)
}

// outcome is how a ringing call is to end.
type outcome struct {
	name   string
	mode   phone.Mode
	cancel bool
	status int
}

var outcomes = []outcome{
	{"answered", phone.Answer, false, 200},
	{"answered", phone.Answer, false, 200},
	{"busy", phone.Busy, false, 486},
	{"cancelled", phone.Answer, true, 487},
	{"not answered", phone.NoAnswer, false, 480},
}

// ring makes a callee ring and returns when the caller knows that it does.
func (c *Crowd) ring(ctx context.Context, from, to *member, o outcome) (*ringing, error) {
	k := &ringing{from: from, to: to, outcome: o, in: c.expect(from, to), cancel: make(chan struct{}), result: make(chan phone.Result, 1)}
	heard := make(chan struct{}, 1)
	go func() {
		r, _ := from.phones[0].Call(context.WithoutCancel(ctx), to.aor, phone.CallOptions{
			Hold: 100 * time.Millisecond, Cancel: k.cancel,
			OnRinging: func() {
				select {
				case heard <- struct{}{}:
				default:
				}
			},
		})
		k.result <- r
	}()
	late := time.NewTimer(c.timeout(stepWithin))
	defer late.Stop()
	for _, ch := range []<-chan struct{}{heard, k.in.rang} {
		select {
		case <-ch:
		case r := <-k.result:
			return nil, fmt.Errorf("set up a %v: %d %s, %v", k, r.Status, r.Reason, r.Err)
		case <-late.C:
			return nil, fmt.Errorf("set up a %v: it does not ring within %v", k, c.timeout(stepWithin))
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return k, nil
}

// late reports whether the call, the ith one, is decided when the cluster
// serves again.
func (k *ringing) late(i int) bool { return i%2 == 1 || k.to.tcp }

// ends is how many of the callee's phones must see the call end. A branch whose
// connection breaks has failed (RFC 3261 §8.1.3.1, §18.4), and nobody cancels it
// any more: of phones that use TCP only the one that answers is sure to know.
func (k *ringing) ends() int {
	if k.to.tcp {
		return 1
	}
	return len(k.to.phones)
}

// decide lets the call end.
func (k *ringing) decide() {
	if k.outcome.cancel {
		close(k.cancel)
	} else {
		k.in.say(k.outcome.mode)
	}
}

// judge waits for the end, after decide.
func (k *ringing) judge(ctx context.Context, timeout time.Duration) error {
	late := time.NewTimer(timeout)
	defer late.Stop()
	var callID string
	select {
	case r := <-k.result:
		callID = r.CallID
		if r.Status != k.outcome.status || r.Err != nil {
			return fmt.Errorf("%v: ended with %d %s, %v", k, r.Status, r.Reason, r.Err)
		}
	case <-late.C:
		return fmt.Errorf("%v: no end at the caller within %v", k, timeout)
	case <-ctx.Done():
		return ctx.Err()
	}
	for ended := 0; ended < k.ends(); {
		select {
		case r := <-k.in.over:
			if r.CallID != callID {
				continue // one that was lost before
			}
			ended++
			// The second phone of a user whose first one answered is cancelled.
			if r.Status != k.outcome.status && !(k.outcome.status == 200 && len(k.to.phones) > 1 && r.Status == 487) || r.Err != nil {
				return fmt.Errorf("%v: at the callee it ended with %d %s, %v", k, r.Status, r.Reason, r.Err)
			}
		case <-late.C:
			return fmt.Errorf("%v: no end at the callee within %v", k, timeout)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
