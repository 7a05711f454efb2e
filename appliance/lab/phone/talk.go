package phone

import (
	"context"
	"fmt"
	"sync"

	"github.com/emiago/sipgo/sip"
)

// Talk is a call that is up, for whoever leads it by hand: see
// CallOptions.OnTalk and Config.OnTalk. Its methods may be called by several
// goroutines; one change of the session runs at a time.
type Talk struct {
	CallID   string
	Peer     string // identity of the far end; of an outgoing call the target
	Incoming bool

	call   *call
	dialog *dialog
	busy   chan struct{} // holds a value while a change runs
	leave  func()
}

// led makes the call known to who leads it, and returns what its hanging up
// closes.
func (c *call) led(on func(*Talk), d *dialog, peer string) <-chan struct{} {
	if on == nil {
		return nil
	}
	left := make(chan struct{})
	t := &Talk{
		CallID: c.callID, Peer: peer, Incoming: c.tx != nil, call: c, dialog: d,
		busy: make(chan struct{}, 1), leave: sync.OnceFunc(func() { close(left) }),
	}
	c.p.spawn(func() { on(t) })
	return left
}

// Hold offers to send only (RFC 3264 §8.4), in a re-INVITE. A refusal is a
// *StatusError.
func (t *Talk) Hold(ctx context.Context) error { return t.change(ctx, "sendonly") }

// Resume offers to send and to receive again.
func (t *Talk) Resume(ctx context.Context) error { return t.change(ctx, "sendrecv") }

// HangUp ends the call with a BYE, which Call or OnCall tells the result of.
func (t *Talk) HangUp() { t.leave() }

// FarEnded is closed when the far end has hung up.
func (t *Talk) FarEnded() <-chan struct{} { return t.call.hungUp }

// RTPReceived returns the number of RTP packets received so far, and 0 after the call.
func (t *Talk) RTPReceived() uint64 {
	c := t.call
	c.audioMu.Lock()
	defer c.audioMu.Unlock()
	if c.audio == nil || c.audio.session == nil {
		return 0
	}
	return c.audio.session.Stats().Received
}

// change sends a re-INVITE (RFC 3261 §14.1) and follows the answer.
func (t *Talk) change(ctx context.Context, direction string) error {
	c, p := t.call, t.call.p
	if !p.begin() {
		return ErrClosed
	}
	defer p.tasks.Done()
	ctx, done := p.within(ctx)
	defer done()
	select {
	case t.busy <- struct{}{}:
		defer func() { <-t.busy }()
	case <-ctx.Done():
		return fmt.Errorf("re-INVITE: %w", context.Cause(ctx))
	}
	c.audioMu.Lock()
	var body []byte
	if c.audio != nil {
		body = c.audio.desc.offerAs(direction)
	}
	c.audioMu.Unlock()
	if body == nil {
		return fmt.Errorf("re-INVITE: the call is over")
	}
	req := t.dialog.request(sip.INVITE, sip.NewHeader("Contact", p.contact()), sip.NewHeader("Allow", allow),
		sip.NewHeader("Supported", "100rel"), sip.NewHeader("Content-Type", "application/sdp"))
	req.SetBody(body)
	res, err := t.dialog.authenticated(ctx, req, t.reinvite)
	if err != nil {
		return err
	}
	if !res.IsSuccess() {
		return &StatusError{"re-INVITE", res.StatusCode, res.Reason}
	}
	far, err := parseSession(res.Body())
	if err != nil {
		return fmt.Errorf("re-INVITE: use the answer: %w", err)
	}
	if c.follow(far) == nil {
		return fmt.Errorf("re-INVITE: the call is over")
	}
	return nil
}

// reinvite sends the request and acknowledges a 2xx, and each repetition of it
// for as long as the transaction is remembered.
func (t *Talk) reinvite(ctx context.Context, req *sip.Request) (*sip.Response, error) {
	p := t.call.p
	f := flow{p.ep, t.dialog.hop()}
	if err := p.ep.online(ctx); err != nil {
		return nil, fmt.Errorf("re-INVITE to %v: %w", f.to, err)
	}
	ack := t.dialog.ack(req)
	tx, err := p.ep.start(req, f.to)
	if err != nil {
		return nil, err
	}
	tx.OnRetransmission(func(*sip.Response) { _ = f.WriteMsg(ack) })
	for {
		select {
		case res := <-tx.Responses():
			switch {
			case res.IsProvisional():
			case res.IsSuccess():
				return res, f.WriteMsg(ack)
			default:
				return res, nil
			}
		case <-tx.Done():
			return nil, fmt.Errorf("re-INVITE to %v: %w", f.to, cause(tx))
		case <-ctx.Done():
			tx.Terminate()
			return nil, fmt.Errorf("re-INVITE to %v: %w", f.to, context.Cause(ctx))
		}
	}
}
