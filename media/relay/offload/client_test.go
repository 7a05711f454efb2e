package offload

import (
	"encoding/json"
	"errors"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/packaging/eventually"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var (
	local     = netip.MustParseAddrPort("192.0.2.1:10000")
	peer      = netip.MustParseAddrPort("192.0.2.2:4000")
	someRoute = Route{From: peer, In: local, Out: local, To: peer}
)

// fakeHelper has a file in place of the kernel's array.
type fakeHelper struct {
	Client
	conn, slots *os.File
	ticks       chan time.Time
	results     chan error // nil when the client is ready, and then what Run returns
}

func newFakeHelper(t *testing.T, greeting string) *fakeHelper {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	must(t, err)
	near := os.NewFile(uintptr(fds[0]), "")
	conn, err := net.FileConn(near)
	must(t, errors.Join(err, near.Close()))
	h := &fakeHelper{conn: os.NewFile(uintptr(fds[1]), ""), results: make(chan error, 2)}
	h.ticks = make(chan time.Time)
	h.tick = h.ticks
	h.slots, err = os.CreateTemp(t.TempDir(), "")
	must(t, errors.Join(err, h.slots.Truncate(64*Slots), unix.Sendmsg(fds[1], []byte(greeting), unix.UnixRights(int(h.slots.Fd())), nil, 0)))
	t.Cleanup(func() { _, _ = h.conn.Close(), h.slots.Close() })
	lease := func() Lease { return Lease{Scope{[]netip.Addr{local.Addr()}, 10000, 19999}, time.Hour} }
	go func() { h.results <- h.Run(t.Context(), conn.(*net.UnixConn), lease, func() { h.results <- nil }) }()
	return h
}

func TestAFullTableAndAStalledHelperLoseNoRemoval(t *testing.T) {
	h := newFakeHelper(t, Greeting)
	must(t, <-h.results)
	var entries []Entry
	for e := h.Add(someRoute); e != nil; e = h.Add(someRoute) {
		entries = append(entries, e)
	}
	for _, e := range entries {
		e.Remove()
		e.Remove()
	}
	routes, message := map[uint32]bool{}, make([]byte, MaxMessage)
	for range 1 + 2*len(entries) {
		var r Request
		n, err := h.conn.Read(message)
		must(t, errors.Join(err, json.Unmarshal(message[:n], &r)))
		if routes[r.Slot] = true; r.Route == nil {
			delete(routes, r.Slot)
		}
	}
	if len(entries) != Slots-1 || len(routes) != 0 || h.Add(someRoute) == nil {
		t.Fatalf("of %d entries, %d are left, or their slots are not free", len(entries), len(routes))
	}
}

func TestTheEndOfTheHelperEndsTheLeaseAndTheEntries(t *testing.T) {
	for words, want := range map[string]string{"": ErrHelperGone.Error(), "cannot attach": "cannot attach"} {
		h := newFakeHelper(t, Greeting)
		must(t, <-h.results)
		e, last := h.Add(someRoute), State{SSRC: 1 << 31, PayloadType: 127, Seq: 65535, Timestamp: 9, Heard: time.Now(), Jitter: 5}
		e.Start(last)
		_, err := h.conn.WriteString(words)
		must(t, errors.Join(err, h.conn.Close()))
		if err := <-h.results; err.Error() != want {
			t.Errorf("got %q, want %q", err, want)
		}
		var lease [8]byte
		if _, err := h.slots.Read(lease[:]); err != nil || lease != [8]byte{} || e.Start(last) || h.Add(someRoute) != nil {
			t.Errorf("the table is still in use: %x, %v", lease, err)
		}
		got := e.Stop()
		if got.Heard.Equal(last.Heard) {
			got.Heard = last.Heard
		}
		if got != last {
			t.Errorf("got %+v, want %+v", got, last)
		}
		e.Remove()
		e.Stop()
	}
}

// leasedAfter lets time pass, and reports whether the kernel may forward then.
func (h *fakeHelper) leasedAfter(t *testing.T, d time.Duration) bool {
	t.Helper()
	for range d/renewInterval + 1 { // the last tick is taken once those before it are done
		select {
		case h.ticks <- time.Time{}:
		case err := <-h.results:
			t.Fatal(err)
		}
	}
	var lease [8]byte
	_, err := h.slots.ReadAt(lease[:], 0)
	must(t, err)
	return lease != [8]byte{}
}

// beat returns when the client has handled a heartbeat, which it has once it reads the next.
func (h *fakeHelper) beat(t *testing.T) {
	t.Helper()
	for range 2 {
		_, err := h.conn.WriteString(Heartbeat)
		must(t, err)
	}
	eventually.NoError(t, time.Minute, func() error {
		unread, err := unix.IoctlGetInt(int(h.conn.Fd()), unix.SIOCOUTQ)
		if unread > 0 {
			return errors.New("the client reads no heartbeat")
		}
		return err
	})
}

func TestTheRoutesOfAFrozenHelperAreNotUsed(t *testing.T) {
	h := newFakeHelper(t, Greeting)
	must(t, <-h.results)
	if !h.leasedAfter(t, 1500*time.Millisecond) || h.leasedAfter(t, 500*time.Millisecond) {
		t.Fatal("the lease does not end after 2 s without a heartbeat")
	}
	if h.beat(t); !h.leasedAfter(t, time.Second) {
		t.Fatal("a heartbeat does not bring the lease back")
	}
	for range 3 * helperTimeout / renewInterval {
		select {
		case h.ticks <- time.Time{}:
		case err := <-h.results:
			if !errors.Is(err, ErrHelperGone) {
				t.Fatal(err)
			}
			return
		}
	}
	t.Fatal("the client does not give the helper up")
}

func TestAHelperOfAnotherVersionIsNotUsed(t *testing.T) {
	if err := <-newFakeHelper(t, Greeting+"0").results; err == nil || !strings.Contains(err.Error(), "cluster upgrade") {
		t.Fatal(err)
	}
}
