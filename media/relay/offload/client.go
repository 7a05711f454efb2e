package offload

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	renewInterval = 100 * time.Millisecond
	helperTimeout = 30 * time.Second // for the greeting and a heartbeat, and to take a request
	// staleAfter is the silence after which the helper's routes are not used: the network may have changed.
	staleAfter = 2 * time.Second
)

// ErrHelperGone means that the helper has ended or hangs, and gave no reason.
var ErrHelperGone = errors.New("the helper has ended or does not answer")

// Lease says where and how long the kernel may forward.
type Lease struct {
	Scope
	Until time.Duration // on CLOCK_BOOTTIME
}

// Client is the Table of a node. Its zero value is off, and so it is outside Run.
type Client struct {
	InProcess bool // the helper shares this process, so its heartbeats are not awaited

	table atomic.Pointer[table]
	tick  <-chan time.Time // replaces the clock in tests
}

// Add implements Table.
func (c *Client) Add(r Route) Entry {
	if t := c.table.Load(); t != nil {
		return t.add(r)
	}
	return nil
}

// Run uses the helper at conn, which it closes, until ctx ends or the helper does, and returns why.
// It calls lease ten times a second, and ready once Add works. Afterwards all entries are gone.
func (c *Client) Run(ctx context.Context, conn *net.UnixConn, lease func() Lease, ready func()) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	wg.Go(func() { <-ctx.Done(); _ = conn.Close() })
	t, err := receiveTable(conn)
	if err != nil {
		return err
	}
	defer t.close()
	t.renew(lease())
	c.table.Store(t)
	defer c.table.Store(nil)
	ready()
	var silence atomic.Int64 // grows with the ticks, so that a pause of this process does not count
	wg.Go(func() { cancel(lastWords(conn, func() { silence.Store(0) })) })
	wg.Go(func() { t.send(ctx, conn) })
	for tick := cmp.Or(c.tick, time.Tick(renewInterval)); ; {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick:
		}
		l := lease()
		switch silent := time.Duration(silence.Add(int64(renewInterval))); {
		case c.InProcess:
		case silent >= helperTimeout:
			return ErrHelperGone
		case silent >= staleAfter:
			l.Until = 0
		}
		t.renew(l)
	}
}

func receiveTable(conn *net.UnixConn) (*table, error) {
	_ = conn.SetReadDeadline(time.Now().Add(helperTimeout)) // fails only if the read does
	defer func() { _ = conn.SetReadDeadline(time.Time{}) }()
	text, control := make([]byte, MaxMessage), make([]byte, unix.CmsgLen(4)) // the kernel closes what does not fit
	n, controlN, flags, _, err := conn.ReadMsgUnix(text, control)
	if err != nil {
		return nil, ErrHelperGone
	}
	var fds []int
	if messages, _ := unix.ParseSocketControlMessage(control[:controlN]); len(messages) > 0 {
		fds, _ = unix.ParseUnixRights(&messages[0]) // none after an error
	}
	if len(fds) == 0 {
		if flags&unix.MSG_CTRUNC != 0 {
			return nil, fmt.Errorf("receive the kernel's table: %w", unix.EMFILE)
		}
		return nil, errors.New(string(text[:n]))
	}
	defer func() { _ = unix.Close(fds[0]) }()
	if string(text[:n]) != Greeting {
		return nil, errors.New("the helper is of another version; run 'bellwether cluster upgrade'")
	}
	return newTable(fds[0])
}

// lastWords waits for the end of the helper.
func lastWords(conn *net.UnixConn, heartbeat func()) error {
	for text := make([]byte, MaxMessage); ; heartbeat() {
		n, err := conn.Read(text)
		if errors.Is(err, unix.ECONNRESET) { // it left requests unread; its message comes next
			n, err = conn.Read(text)
		}
		if err != nil {
			return ErrHelperGone
		}
		if string(text[:n]) != Heartbeat {
			return errors.New(string(text[:n]))
		}
	}
}

func (t *table) send(ctx context.Context, conn *net.UnixConn) {
	for out := json.NewEncoder(conn); ; {
		select {
		case <-ctx.Done():
			return
		case c := <-t.changes:
			_ = conn.SetWriteDeadline(time.Now().Add(helperTimeout)) // fails only if the write does
			if out.Encode(t.take(c)) != nil {
				_ = conn.CloseRead() // ends lastWords
				return
			}
		}
	}
}
