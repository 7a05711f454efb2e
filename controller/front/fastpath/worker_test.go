package fastpath

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine"
	"bellwether/controller/machine/wire"
	"bellwether/cscf/sipmsg"
)

var entry, phone = netip.MustParseAddrPort("192.0.2.1:5060"), netip.MustParseAddrPort("192.0.2.9:5060")

// node is a Worker with its front and its socket.
type node struct {
	*Worker
	t       *testing.T
	in      chan string
	answer  atomic.Pointer[Grant] // nil: the front fails
	delay   atomic.Int64          // of the answer
	stalled atomic.Int64          // time that has passed for the worker process in an instant
	open    atomic.Int32

	mu  sync.Mutex
	log []string
}

type fakeSocket struct {
	machine.UDPConn
	n      *node
	closed chan struct{}
}

func (s fakeSocket) Close() error { close(s.closed); s.n.open.Add(-1); return nil }

func (s fakeSocket) SyscallConn() (syscall.RawConn, error) {
	return struct {
		syscall.RawConn
		wire.VirtualSocket
	}{nil, s}, nil
}

func (s fakeSocket) WriteBatch(batch []wire.Datagram) (int, error) { return len(batch), nil }

func (s fakeSocket) ReadBatch(batch []wire.Datagram) (int, error) {
	select {
	case text := <-s.n.in:
		batch[0] = wire.Datagram{Bytes: []byte(text), Peer: phone}
		return 1, nil
	case <-s.closed:
		return 0, net.ErrClosed
	}
}

func (n *node) SIP(*link.Conn, *link.SIP) {}

func (n *node) Call(*link.Conn, string, []byte) ([]byte, error) {
	time.Sleep(time.Duration(n.delay.Load()))
	if g := n.answer.Load(); g != nil {
		return rpc.Encode(*g), nil
	}
	return nil, errors.ErrUnsupported
}

func (n *node) Notify(_ *link.Conn, _ string, payload []byte) {
	var r Report
	must(0, rpc.Decode(payload, &r))
	for _, d := range r.Datagrams {
		n.note(fmt.Sprintf("report %d %s", d.Group, d.Raw))
	}
}

func (n *node) note(line string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.log = append(n.log, line)
}

func (n *node) expect(want string) {
	n.t.Helper()
	synctest.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	if got := strings.Join(n.log, "|"); got != want {
		n.t.Errorf("got %q, want %q", got, want)
	}
	n.log = nil
}

func (n *node) sends(shard int) bool { return n.Send(shard, []byte("BYE x"), entry, phone) }

// granted runs a test from half-way between two renewals.
func granted(t *testing.T, steered bool, test func(*testing.T, *node)) {
	synctest.Test(t, func(t *testing.T) {
		n, began := &node{t: t, in: make(chan string)}, time.Now()
		n.answer.Store(&Grant{{entry, true, steered}})
		n.Worker = NewWorker(Config{
			Clock: func() time.Duration { return time.Since(began) + time.Duration(n.stalled.Load()) },
			Listen: func(netip.AddrPort) (machine.UDPConn, error) {
				n.open.Add(1)
				return fakeSocket{n: n, closed: make(chan struct{})}, nil
			},
			Take: func(raw []byte, _, _ netip.AddrPort) (uint32, bool) {
				if string(raw) == "stranger" {
					return 0, false
				}
				n.note("take " + string(raw))
				return 7, string(raw) == "INVITE"
			},
		})
		a, b := net.Pipe()
		near, far := link.New(a, n, link.Options{}), link.New(b, n, link.Options{})
		go func() { _ = near.Run() }()
		go func() { _ = far.Run() }()
		if n.sends(0) {
			t.Error("a message leaves before the first grant")
		}
		go n.Run(near)
		time.Sleep(renewEvery * 3 / 2)
		test(t, n)
		far.Close()
		if time.Sleep(time.Second); n.open.Load() != 0 {
			t.Error("a socket outlives the link to the front")
		}
	})
}

func TestTheFrontHearsOfEveryDatagramInOrder(t *testing.T) {
	granted(t, true, func(_ *testing.T, n *node) {
		n.in <- "INVITE"
		n.in <- "stranger"
		n.expect("take INVITE|report 7 INVITE|report 0 stranger")
		n.in <- "BYE"
		n.expect("take BYE")
		time.Sleep(renewEvery)
		n.expect("report 7 ")
	})
}

func TestNothingIsSentOrTakenWithoutAGrant(t *testing.T) {
	for after, answer := range map[time.Duration]*Grant{GrantFor: nil, renewEvery: {{Addr: entry}}} {
		granted(t, true, func(t *testing.T, n *node) {
			n.answer.Store(answer)
			if time.Sleep(after); n.sends(0) {
				t.Errorf("a message leaves %v after the answer %v", after, answer)
			}
			n.in <- "BYE"
			n.expect("report 0 BYE")
		})
	}
}

func TestADatagramThatWaitedDuringALongStallIsDropped(t *testing.T) {
	granted(t, true, func(_ *testing.T, n *node) {
		n.stalled.Store(int64(time.Minute))
		n.in <- "INVITE"
		n.expect("")
	})
}

func TestTheFastPathOvertakesNothing(t *testing.T) {
	granted(t, false, func(t *testing.T, n *node) {
		if n.Slow(1); n.sends(1) || !n.sends(2) {
			t.Error("only the shard with a message on the slow path is to wait")
		}
		n.delay.Store(int64(renewEvery * 3 / 4))
		time.Sleep(renewEvery)
		n.Slow(2)
		n.in <- "BYE" // steering has begun, and the front has not answered yet
		n.expect("")
		time.Sleep(renewEvery / 3)
		n.expect("take BYE")
		if !n.sends(1) || n.sends(2) {
			t.Error("an answer is to cover just what was sent before its request")
		}
	})
}

func TestWhatLeavesByTheFront(t *testing.T) {
	granted(t, true, func(t *testing.T, n *node) {
		for text, want := range map[string]bool{
			"SIP/2.0 403 x\r\nCSeq: 1 BYE": false, "SIP/2.0 404 x\r\nCSeq: 1 BYE": false,
			"SIP/2.0 200 OK\r\ncseq: 1 REGISTER\r\n": false, "SIP/2.0 200 OK\r\nCSeq: 1 REGISTER\r\n": false,
			"SIP/2.0 200 OK\r\nCSeq: 1 SUBSCRIBE\r\n":                         false,
			"SIP/2.0 200 OK\r\nCSeq: 1 INVITE\r\nAllow: INVITE, REGISTER\r\n": true,
		} {
			if n.Send(0, []byte(text), entry, phone) != want {
				t.Errorf("%q takes the wrong path", text)
			}
		}
		for _, to := range []string{"224.0.0.1:5060", "255.255.255.255:5060", "0.0.0.0:5060"} {
			if n.Send(0, []byte("BYE x"), entry, netip.MustParseAddrPort(to)) {
				t.Errorf("a message is sent to %s", to)
			}
		}
	})
}

func TestKeepAlivesDoNotRenewTheGrant(t *testing.T) {
	granted(t, true, func(t *testing.T, n *node) {
		probe := "OPTIONS x\r\nCall-ID: " + sipmsg.KeepAliveCallID + "1\r\n"
		for range 3 * idleAfter / time.Second {
			if synctest.Wait(); n.open.Load() > 0 {
				n.in <- probe
			}
			n.Send(0, []byte(probe), entry, phone)
			time.Sleep(time.Second)
		}
		if n.open.Load() != 0 {
			t.Error("the socket stays open")
		}
	})
}

func TestASocketClosesWithItsEntryAndWhenIdle(t *testing.T) {
	granted(t, true, func(t *testing.T, n *node) {
		if time.Sleep(3 * idleAfter); n.open.Load() != 0 {
			t.Error("an idle socket stays open")
		}
		n.sends(0)
		if synctest.Wait(); !n.sends(0) {
			t.Error("traffic does not bring a new grant")
		}
		n.answer.Store(&Grant{})
		if time.Sleep(renewEvery); n.open.Load() != 0 {
			t.Error("a socket outlives its entry")
		}
	})
}

func TestARenewalOpensNoShardForDatagramsReturnedAfterIt(t *testing.T) {
	granted(t, true, func(t *testing.T, n *node) {
		n.delay.Store(int64(250 * time.Millisecond))
		time.Sleep(270 * time.Millisecond) // asked at 200 ms, expired at 400, answered at 450
		n.in <- "INVITE"
		n.delay.Store(0)
		time.Sleep(35 * time.Millisecond)
		n.expect("report 0 INVITE")
		if !n.at(entry).granted() || n.Open(0) {
			t.Errorf("granted: %v, open: %v", n.at(entry).granted(), n.Open(0))
		}
		if time.Sleep(renewEvery); !n.Open(0) {
			t.Error("the next renewal does not open the shard")
		}
	})
}
