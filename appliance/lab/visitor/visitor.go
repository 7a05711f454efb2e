// Package visitor is a built-in visitor of a web page: it places a web call with
// pion's WebRTC, sends a tone, and listens for its echo.
//
// It speaks PCMU and the WebSocket protocol of docs/reference/webcall-protocol.md. Like the widget it
// resumes a call whose connection ends or whose audio stops, and gives up after 30 s.
package visitor

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/media/webcall/protocol"
)

const (
	audioTimeout  = 500 * time.Millisecond // then the proxy counts as down
	setupTimeout  = 5 * time.Second        // for the first audio of a connection
	resumeTimeout = 30 * time.Second
	keepAlive     = 15 * time.Second
)

// ErrSilent means that the call is up and the tone did not come back.
var ErrSilent = errors.New("the echo of the tone was not heard")

// Visitor describes a call.
type Visitor struct {
	URL   string     // ws://HOST:PORT/ws of a balancer or a proxy
	Local netip.Addr // for media
	Group string
	From  string
	Hz    float64     // of the tone; 0: the call has no media
	Keys  <-chan byte // pressed during the call; may be nil

	Subject, Page string
	Fields        []protocol.Field
}

// Call is an answered call. Its methods are safe for concurrent use.
type Call struct {
	Visitor
	id     string
	ear    ear
	hangUp context.CancelFunc
	drop   context.CancelFunc
	ended  chan struct{}
	err    error // why the call ended by itself; set before ended is closed

	// Of the goroutine that keeps the call.
	page  *page
	media *media
	ok    protocol.Message
}

// Dial places a call and returns when it is answered and confirmed.
func (v Visitor) Dial(ctx context.Context) (*Call, error) {
	c := &Call{Visitor: v, id: rand.Text(), ended: make(chan struct{})}
	c.ear.hz = v.Hz
	if err := c.connect(ctx, func(sdp string) (*page, protocol.Message, error) { return c.request(ctx, v.URL, sdp) }); err != nil {
		return nil, err
	}
	alive, drop := context.WithCancel(context.Background())
	ctx, c.hangUp = context.WithCancel(alive)
	c.drop = drop
	go func() {
		defer close(c.ended)
		for c.err == nil && c.talk(ctx) {
			c.err = c.resume(alive)
		}
	}()
	return c, nil
}

// DialWith places a call at another gateway, and does not resume it. signal returns the
// answer to the offer, and a function that ends the call. URL, Group and From are not used.
func (v Visitor) DialWith(signal func(offer string) (answer string, hangUp func(), err error)) (*Call, error) {
	c := &Call{Visitor: v, ended: make(chan struct{})}
	c.ear.hz = v.Hz
	m, err := newMedia(v.Local, v.Hz, &c.ear)
	if err != nil {
		return nil, fmt.Errorf("set up WebRTC: %w", err)
	}
	answer, hangUp, err := signal(m.offer())
	if err != nil {
		m.close()
		return nil, err
	}
	c.hangUp = sync.OnceFunc(func() {
		hangUp()
		m.close()
		close(c.ended)
	})
	if err := m.start(answer); err != nil {
		c.hangUp()
		return nil, err
	}
	return c, nil
}

// connect makes an offer, has ask get the OK for it, and confirms that.
func (c *Call) connect(ctx context.Context, ask func(sdp string) (*page, protocol.Message, error)) error {
	m, err := newMedia(c.Local, c.Hz, &c.ear)
	if err != nil {
		return fmt.Errorf("set up WebRTC: %w", err)
	}
	p, ok, err := ask(m.offer())
	if err == nil {
		if err = errors.Join(m.start(ok.SDP), p.send(ctx, protocol.Message{Type: protocol.ACK})); err != nil {
			p.close()
		}
	}
	if err != nil {
		m.close()
		return err
	}
	c.page, c.media, c.ok = p, m, ok
	return nil
}

// request sends the WebCall, follows a Redirect, and waits for the OK.
func (c *Call) request(ctx context.Context, uri, sdp string) (*page, protocol.Message, error) {
	request := protocol.Message{Type: protocol.WebCall, Group: c.Group, From: c.From, Audio: sdp != "", Chat: true, SDP: sdp, Resume: c.ok.Token}
	request.Subject, request.Page, request.Fields = c.Subject, c.Page, c.Fields
	for {
		p, err := dial(ctx, uri, c.id)
		if err != nil {
			return nil, protocol.Message{}, err
		}
		var m protocol.Message
		for err = p.send(ctx, request); err == nil && m.Type != protocol.OK && m.Type != protocol.Redirect; {
			m, err = p.receive(ctx)
		}
		if err == nil && m.Type == protocol.OK {
			return p, m, nil
		}
		if p.close(); err == nil && request.Ticket != "" {
			err = errors.New("the proxy sent another Redirect")
		}
		if err != nil {
			return nil, m, err
		}
		uri, request.Ticket = m.URI, m.Ticket
	}
}

// talk keeps the connection until the call ends, or reports true when the call is to
// be resumed. It closes the connection and the media.
func (c *Call) talk(ctx context.Context) (resume bool) {
	var wg sync.WaitGroup
	defer wg.Wait()
	defer c.media.close()
	defer c.page.close()
	var err error
	failed := make(chan struct{})
	wg.Go(func() {
		defer close(failed)
		for err == nil {
			_, err = c.page.receive(context.Background()) // until the connection is closed
		}
	})
	tick := time.NewTicker(audioTimeout / 5)
	defer tick.Stop()
	for began, kept := time.Now(), time.Now(); ; {
		select {
		case <-ctx.Done():
			_ = c.page.send(context.Background(), protocol.Message{Type: protocol.EndCall, Code: 200}) // else the proxy times out
			select {
			case <-failed: // the proxy has closed the connection, so it has read that
			case <-time.After(setupTimeout):
			}
			return false
		case <-failed:
			if errors.As(err, new(*refusal)) {
				c.err = err
			}
			return c.err == nil
		case key := <-c.Keys:
			_ = c.page.send(ctx, protocol.Message{Type: protocol.DTMF, Digit: key, MS: 40}) // the reader notices a failure
		case now := <-tick.C:
			last := c.ear.lastPacket()
			if c.Hz != 0 && (last.After(began) && now.Sub(last) > audioTimeout || now.Sub(began) > setupTimeout && last.Before(began)) {
				return true
			}
			if now.Sub(kept) > keepAlive {
				kept = now
				_ = c.page.send(ctx, protocol.Message{Type: protocol.KeepAlive}) // the reader notices a failure
			}
		}
	}
}

// resume asks the standby, the last proxy and the balancer in turn.
func (c *Call) resume(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, resumeTimeout)
	defer cancel()
	return c.connect(ctx, func(sdp string) (*page, protocol.Message, error) {
		for timeout := 150 * time.Millisecond; ; timeout += timeout / 4 {
			for _, uri := range []string{c.ok.Backup, c.page.uri, c.URL} {
				attempt, cancel := context.WithTimeout(ctx, timeout)
				p, m, err := c.request(attempt, uri, sdp)
				cancel()
				if err == nil || ctx.Err() != nil || m.Code != 0 && m.Code != 503 {
					return p, m, err
				}
			}
			select {
			case <-ctx.Done():
			case <-time.After(30 * time.Millisecond):
			}
		}
	})
}

// Echo waits until the tone comes back. It returns ErrSilent when ctx ends, or why the
// call has ended.
func (c *Call) Echo(ctx context.Context) error {
	tick := time.NewTicker(frameTime)
	defer tick.Stop()
	// The first block may have begun earlier.
	for before := c.ear.heard.Load(); c.ear.heard.Load() < before+2; {
		select {
		case <-c.ended:
			return cmp.Or(c.err, errors.New("the visitor has hung up"))
		case <-ctx.Done():
			return ErrSilent
		case <-tick.C:
		}
	}
	return nil
}

// Gap returns the longest time between two packets of audio since the last Gap.
func (c *Call) Gap() time.Duration { return time.Duration(c.ear.gap.Swap(0)) }

// Packets returns how many packets of audio have arrived.
func (c *Call) Packets() uint64 { return c.ear.packets.Load() }

// HangUp ends the call, and returns why if it had ended before.
func (c *Call) HangUp() error {
	c.hangUp()
	<-c.ended
	return c.err
}

// Drop ends a call of Dial without waiting: unlike HangUp, it also gives up a resume.
func (c *Call) Drop() { c.drop() }

// ear is what a call has received over all its connections.
type ear struct {
	hz      float64
	last    atomic.Pointer[time.Time]
	gap     atomic.Int64
	packets atomic.Uint64
	heard   atomic.Uint64 // blocks with the tone
}

func (e *ear) lastPacket() time.Time {
	if last := e.last.Load(); last != nil {
		return *last
	}
	return time.Time{}
}

func (e *ear) packet() {
	now := time.Now()
	e.packets.Add(1)
	if last := e.last.Swap(&now); last != nil && int64(now.Sub(*last)) > e.gap.Load() {
		e.gap.Store(int64(now.Sub(*last)))
	}
}
