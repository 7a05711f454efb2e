package offload

import (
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
	helperTimeout = 30 * time.Second // for the greeting, and to take a request
)

// ErrHelperGone means that the helper has ended or hangs, and gave no reason.
var ErrHelperGone = errors.New("the helper has ended or does not answer")

// Lease says where and how long the kernel may forward.
type Lease struct {
	Scope
	Until time.Duration // on CLOCK_BOOTTIME
}

// Client is the Table of a node. Its zero value is off, and so it is outside Run.
type Client struct{ table atomic.Pointer[table] }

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
	wg.Go(func() { cancel(lastWords(conn)) })
	wg.Go(func() { t.send(ctx, conn) })
	for tick := time.Tick(renewInterval); ; t.renew(lease()) {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick:
		}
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
func lastWords(conn *net.UnixConn) error {
	text := make([]byte, MaxMessage)
	n, err := conn.Read(text)
	if errors.Is(err, unix.ECONNRESET) { // it left requests unread; its message comes next
		n, err = conn.Read(text)
	}
	if err != nil {
		return ErrHelperGone
	}
	return errors.New(string(text[:n]))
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
