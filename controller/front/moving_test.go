package front

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
	"bellwether/packaging/testport"
)

// apply commits commands to the state of the test cluster.
func (c *cluster) apply(t testing.TB, cmds ...state.Command) {
	t.Helper()
	st := c.state.Load()
	next, results := st.Apply(st.Index()+1, cmds)
	for i, r := range results {
		if err := r.Check(); err != nil {
			t.Fatalf("command %d: %v", i, err)
		}
	}
	c.state.Store(next)
}

// takeover makes the other P-CSCF serve p1.
func (c *cluster) takeover(t testing.TB) {
	t.Helper()
	if g, _ := c.State().Group(p1); g.Partner == "" {
		c.apply(t, state.Command{SetPartner: &state.SetPartner{Worker: "p-a", Partner: "p-b"}})
	}
	g, _ := c.State().Group(p1)
	c.apply(t, state.Command{Takeover: &state.Takeover{Group: p1, From: g.Serving, To: g.Standby(), Epoch: g.Epoch, Reason: state.Exit, Forced: true}})
}

// Its phone would wait on a connection that nothing reaches any more.
func TestAConnectionThatIsAcceptedAsItsAddressGoesIsReset(t *testing.T) {
	f := newFront(t, newCluster(t))
	at := f.places.now.Load().local[f.Addr('p')]
	if err := f.Listen(nil); err != nil {
		t.Fatal(err)
	}
	late, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer late.Close()
	c, err := net.Dial("tcp", late.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	f.start(func() { f.accept(at, late, sipmsg.TCP) })
	eventually.True(t, pollTimeout, "its end is counted", func() bool { return f.Stats().Ended["address-gone"] == 1 })
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the phone reads %v, want a reset", err)
	}
}

func TestACancelOfAnUnseenInviteGoesToBothGroupsOfItsFlow(t *testing.T) {
	for _, groups := range [][]uint32{{p1, p2}, {p2, p1}} {
		f, ph := newFront(t, newCluster(t)), newPhone(t)
		w := connect(t, f, p1, p2)
		for _, g := range groups {
			f.Bind(ph.flow(f, 'p'), g, time.Now().Add(time.Hour))
		}
		for _, method := range []string{"CANCEL", "ACK"} {
			ph.send(f.Addr('p'), message(method+" sip:bob@ims.test SIP/2.0"))
			if a, b := w.next(t).To, w.next(t).To; a == b {
				t.Errorf("the %s goes twice to group %d", method, a)
			}
		}
	}
}

func TestAddressesComeAndGo(t *testing.T) {
	cl := newCluster(t)
	f := newFront(t, cl)
	w := connect(t, f, p1)
	own := f.places.now.Load()
	var entries []Entry
	for e := range own.asked {
		entries = append(entries, e)
	}
	other := Entry{'p', testport.At(t, "127.0.0.2")}
	if err := f.Listen(append(entries, other)); err != nil {
		t.Fatal(err)
	}
	addrs := f.Addrs('p')
	if len(addrs) != 2 || f.Addr('p') != addrs[0] || addrs[0].Addr() != netip.MustParseAddr("127.0.0.1") {
		t.Fatalf("it listens at %v", addrs)
	}
	there := addrs[1]
	ph := newPhone(t)
	flow := sipmsg.Flow{Node: "a", Transport: sipmsg.UDP, Local: there, Remote: ph.addr}
	f.Bind(flow, p1, time.Now().Add(time.Hour))
	ph.send(there, message("INVITE sip:bob@ims.test SIP/2.0"))
	if s := w.next(t); s.Flow != flow || s.To != p1 {
		t.Errorf("it came to group %d over %v", s.To, s.Flow)
	}
	c, err := net.Dial("tcp", there.String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	eventually.True(t, pollTimeout, "the connection is there", func() bool { return f.Stats().Connections == 1 })

	if err := f.Listen(entries); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a connection at an address that went goes on: %v", err)
	}
	eventually.True(t, pollTimeout, "its end is counted", func() bool { return f.Stats().Ended["address-gone"] == 1 })
	if l, err := net.ListenPacket("udp4", there.String()); err != nil {
		t.Errorf("the address is not free: %v", err)
	} else {
		l.Close()
	}
	ph.send(f.Addr('p'), message("OPTIONS sip:127.0.0.1 SIP/2.0"))
	w.next(t)

	// The flow is known again when the address is back.
	if err := f.Listen(append(entries, Entry{'p', there})); err != nil {
		t.Fatal(err)
	}
	ph.send(there, message("INVITE sip:bob@ims.test SIP/2.0", "Call-ID: again"))
	if s := w.next(t); s.To != p1 {
		t.Errorf("it came to group %d", s.To)
	}
}

func TestWhatCannotBeOpenedKeepsNothingElseFromIt(t *testing.T) {
	f := newFront(t, newCluster(t))
	taken := newPhone(t).addr
	good := Entry{'s', netip.MustParseAddrPort("127.0.0.2:0")}
	err := f.Listen([]Entry{{'p', taken}, good})
	if err == nil || len(f.Addrs('s')) != 1 || len(f.Addrs('p')) != 0 {
		t.Errorf("error %v, p at %v, s at %v", err, f.Addrs('p'), f.Addrs('s'))
	}
}

// A flow may be told before the front knows that it gets the address.
func TestAFlowIsToldBeforeItsAddressComes(t *testing.T) {
	cl := newCluster(t)
	f := newFront(t, cl)
	w := connect(t, f, p2)
	ph := newPhone(t)
	b, _ := cl.State().Node("b")
	b.Service = netip.MustParseAddr("127.77.23.2") // nobody else's
	cl.apply(t, state.Command{PutNode: &b})
	there := netip.AddrPortFrom(b.Service, b.P)
	flow := sipmsg.Flow{Node: "a", Transport: sipmsg.UDP, Local: there, Remote: ph.addr}
	f.Bind(flow, p2, time.Now().Add(time.Hour))
	if err := f.Listen([]Entry{{'p', there}}); err != nil {
		t.Fatal(err)
	}
	ph.send(there, message("INVITE sip:bob@ims.test SIP/2.0"))
	if s := w.next(t); s.To != p2 {
		t.Errorf("it came to group %d", s.To)
	}
}

func TestMessagesWaitForTheNewServer(t *testing.T) {
	simulate(t, func(t *testing.T) {
		cl := newCluster(t)
		f := newFront(t, cl)
		resume := pauseHold(f)
		old := connect(t, f)
		f.Attach(old.near, "a", []uint32{p1})
		next := connect(t, f)
		f.Attach(next.near, "b", []uint32{p2})
		ph := newPhone(t)
		f.Bind(ph.flow(f, 'p'), p1, time.Now().Add(time.Hour))
		send := func(id string) {
			ph.send(f.Addr('p'), message("INVITE sip:bob@ims.test SIP/2.0", "Call-ID: "+id))
		}
		send("before")
		old.next(t)

		// The former server still says that it serves, and the new one not yet.
		cl.takeover(t)
		for i := range 5 {
			send(fmt.Sprint("held-", i))
		}

		eventually.True(t, pollTimeout, "five wait", func() bool { return f.Stats().Holding == 5 })
		resume(pollTimeout)
		f.Attach(next.near, "b", []uint32{p1, p2})
		send("after")
		for i := range 6 {
			want := fmt.Sprint("held-", i)
			if i == 5 {
				want = "after"
			}
			s := next.next(t)
			if s.To != p1 || s.Epoch != 2 || !strings.Contains(string(s.Raw), "Call-ID: "+want+"\r\n") {
				t.Errorf("message %d for group %d in epoch %d:\n%s", i, s.To, s.Epoch, s.Raw)
			}
		}
		old.nothing(t)
		wantStats(t, f.Stats, func(s Stats) bool { return s.Holding == 0 })
	})
}

func TestANewServerMayBeKnownBeforeTheState(t *testing.T) {
	simulate(t, func(t *testing.T) {
		cl := newCluster(t)
		f := newFront(t, cl)
		resume := pauseHold(f)
		next := connect(t, f)
		f.Attach(next.near, "b", []uint32{p1})
		ph := newPhone(t)
		f.Bind(ph.flow(f, 'p'), p1, time.Now().Add(time.Hour))
		ph.send(f.Addr('p'), message("INVITE sip:bob@ims.test SIP/2.0"))
		eventually.True(t, pollTimeout, "it waits", func() bool { return f.Stats().Holding == 1 })
		resume(pollTimeout)
		next.nothing(t)
		cl.takeover(t)
		if s := next.next(t); s.To != p1 || s.Epoch != 2 {
			t.Errorf("group %d in epoch %d", s.To, s.Epoch)
		}
	})
}

// pauseHold keeps held messages from expiring until resume, which adds to their time.
func pauseHold(f *Front) (resume func(more time.Duration)) {
	h := &f.held
	h.mu.Lock()
	defer h.mu.Unlock()
	h.pumped = true
	return func(more time.Duration) {
		h.mu.Lock()
		defer h.mu.Unlock()
		for _, q := range h.groups {
			for i := range q.frames {
				q.frames[i].until = q.frames[i].until.Add(more)
			}
		}
		f.start(f.pump)
	}
}

func TestWhatWaitsIsBounded(t *testing.T) {
	simulate(t, func(t *testing.T) {
		cl := newCluster(t)
		f := newFront(t, cl)
		route := "Route: <sip:" + seal(t, token.Dialog, p1) + "@127.0.0.1;lr>"
		raw := []byte(message("BYE sip:x@127.0.0.9 SIP/2.0", route))
		r := &receiver{Front: f, at: f.places.entry('p'), socket: f.places.entry('p').sockets[0]}
		r.refresh()
		resume := pauseHold(f)
		for range maxHold + 10 {
			if err := r.msg.Parse(raw); err != nil {
				t.Fatal(err)
			}
			r.message(raw, sipmsg.Flow{Node: "a", Transport: sipmsg.UDP, Local: f.Addr('p'), Remote: netip.MustParseAddrPort("127.0.0.1:9")})
		}
		if s := f.Stats(); s.Dropped["hold-full"] != 10 || s.Holding != maxHold {
			t.Errorf("%d wait, %d were dropped", s.Holding, s.Dropped["hold-full"])
		}
		resume(0)
		eventually.True(t, pollTimeout, "nothing waits for ever", func() bool { return f.Stats().Holding == 0 })
		wantStats(t, f.Stats, func(s Stats) bool { return s.Dropped["hold-full"]+s.Dropped["not-connected"] == maxHold+10 })
	})
}

// TestFrontThatStoodStill: nothing of before is taken or sent until a leader has
// answered a question of after. What is for a connection waits, as nobody would
// repeat it.
func TestFrontThatStoodStill(t *testing.T) {
	simulate(t, func(t *testing.T) {
		cl := newCluster(t)
		began := time.Now().Add(-time.Hour)
		var heard atomic.Int64
		f, err := New(Config{
			Node: "a", Machine: virtual.MachineOf(t), Entries: []Entry{{'p', netip.MustParseAddrPort("127.0.0.1:0")}},
			Heard: func() time.Duration { return time.Duration(heard.Load()) },
			Clock: func() time.Duration { return time.Since(began) },
		}, cl)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(f.Close)
		w := connect(t, f, p1)
		ph := newPhone(t)
		f.Bind(ph.flow(f, 'p'), p1, time.Now().Add(time.Hour))
		c, flow := bound(t, f, w)
		f.thaw(f.vigil.uptime()) // as if a tick had come late
		reply := message("SIP/2.0 200 OK", "Call-ID: waits")
		if err := w.far.SendSIP(&link.SIP{From: p1, Epoch: 1, Entry: 'p', Flow: flow, Raw: []byte(reply)}); err != nil {
			t.Fatal(err)
		}
		eventually.True(t, pollTimeout, "the answer waits", func() bool { return f.Stats().Queued > 0 })
		ph.send(f.Addr('p'), message("INVITE sip:bob@ims.test SIP/2.0"))
		eventually.True(t, pollTimeout, "what was received is thrown away", func() bool { return f.Stats().Dropped["stood-still"] == 1 })
		if f.awake() {
			t.Error("it goes on without a leader")
		}
		<-time.After(time.Millisecond) // the leader must be heard later than the stall
		heard.Store(int64(f.vigil.uptime()))
		eventually.True(t, pollTimeout, "it goes on", f.awake)
		if got := c.message(); got.CallID() != "waits" {
			t.Errorf("the phone gets\n%s", got.Bytes())
		}
		ph.send(f.Addr('p'), message("INVITE sip:bob@ims.test SIP/2.0"))
		w.next(t)
		wantStats(t, f.Stats, func(s Stats) bool { return s.Stills == 1 })

		f.SetSilent(true)
		ph.send(f.Addr('p'), message("INVITE sip:bob@ims.test SIP/2.0"))
		eventually.True(t, pollTimeout, "a front without a lease takes nothing", func() bool { return f.Stats().Dropped["silent"] == 1 })
		f.SetSilent(false)
		ph.send(f.Addr('p'), message("INVITE sip:bob@ims.test SIP/2.0"))
		w.next(t)
	})
}

func TestAnAnsweredRequestOverTCPIsNotRepeated(t *testing.T) {
	f, _ := newStreamFront(t, Streams{})
	w := connect(t, f, p1)
	c, flow := bound(t, f, w) // by a REGISTER that nobody answers
	c.write(message("MESSAGE sip:bob@ims.test SIP/2.0", "Call-ID: answered"))
	s := w.next(t)
	m, err := sipmsg.Parse(s.Raw)
	if err != nil {
		t.Fatal(err)
	}
	s.From, s.To, s.Epoch, s.Flow, s.Raw = p1, 0, 1, flow, m.Response(200, "OK", "t").Append(nil)
	if err := w.far.SendSIP(&s); err != nil {
		t.Fatal(err)
	}
	eventually.True(t, pollTimeout, "one request is left", func() bool { return f.Stats().Pending == 1 })
	next := connect(t, f, p1)
	if s := next.next(t); !strings.HasPrefix(string(s.Raw), "REGISTER ") {
		t.Errorf("it gets\n%s", s.Raw)
	}
	eventually.True(t, pollTimeout, "that one only", func() bool { return f.Stats().Repeated == 1 })
	next.nothing(t)
}

// TestARequestOverTCPIsServedOrRefused: never both. Its link has ended, but nobody
// has told so.
func TestARequestOverTCPIsServedOrRefused(t *testing.T) {
	begin := func(t *testing.T) (*Front, *caller, sipmsg.Flow) {
		f, _ := newStreamFront(t, Streams{})
		w := connect(t, f, p1)
		c, flow := bound(t, f, w)
		w.near.Close()
		c.write(message("MESSAGE sip:bob@ims.test SIP/2.0", "Call-ID: once"))
		eventually.True(t, pollTimeout, "it waits", func() bool { return f.Stats().Pending == 2 })
		return f, c, flow
	}
	t.Run("served, if another link is there in time", func(t *testing.T) {
		simulate(t, func(t *testing.T) {
			f, c, flow := begin(t)
			next := connect(t, f, p1)
			for !bytes.Contains(next.next(t).Raw, []byte("Call-ID: once\r")) {
			}
			answer := message("SIP/2.0 200 OK", "Call-ID: once")
			if err := next.far.SendSIP(&link.SIP{From: p1, Epoch: 1, Entry: 'p', Flow: flow, Raw: []byte(answer)}); err != nil {
				t.Fatal(err)
			}
			if m := c.message(); m.Status() != 200 {
				t.Errorf("the phone gets\n%s", m.Bytes())
			}
		})
	})
	t.Run("refused, if not", func(t *testing.T) {
		simulate(t, func(t *testing.T) {
			f, c, _ := begin(t)
			if m := c.message(); m.Status() != 503 {
				t.Errorf("the phone gets\n%s", m.Bytes())
			}
			wantStats(t, f.Stats, func(s Stats) bool { return s.Pending == 1 })
		})
	})
}

// TestAFinalResponseOverTCPIsGivenToTheNextLinkToo: nobody else repeats it.
func TestAFinalResponseOverTCPIsGivenToTheNextLinkToo(t *testing.T) {
	f, _ := newStreamFront(t, Streams{})
	w := connect(t, f, p1)
	c, _ := bound(t, f, w)
	via := "Via: SIP/2.0/TCP 127.0.0.1;branch=" + token.Branch(seal(t, token.Via, p1), "1")
	for _, status := range []string{"180 Ringing", "486 Busy Here"} {
		c.write(message("SIP/2.0 "+status, via))
		w.next(t)
	}
	eventually.True(t, pollTimeout, "one of them is kept", func() bool { return f.Stats().Pending == 2 })
	next := connect(t, f, p1)
	next.next(t) // the REGISTER of bound
	if s := next.next(t); !strings.HasPrefix(string(s.Raw), "SIP/2.0 486 ") {
		t.Errorf("it gets\n%s", s.Raw)
	}
	next.nothing(t)
}

// TestASilentFrontLosesNothingThatCameOverAConnection: while nobody lets it speak
// it says nothing over a connection either, and takes nothing from it; what nobody
// would repeat waits until it may, or the connection ends with its address.
func TestASilentFrontLosesNothingThatCameOverAConnection(t *testing.T) {
	f, _ := newStreamFront(t, Streams{})
	w := connect(t, f, p1)
	c, flow := bound(t, f, w)
	f.SetSilent(true)
	c.write(message("MESSAGE sip:bob@ims.test SIP/2.0", "Call-ID: waits"))
	reply := message("SIP/2.0 200 OK", "Call-ID: waits-too")
	if err := w.far.SendSIP(&link.SIP{From: p1, Epoch: 1, Entry: 'p', Flow: flow, Raw: []byte(reply)}); err != nil {
		t.Fatal(err)
	}
	eventually.True(t, pollTimeout, "the answer waits", func() bool { return f.Stats().Queued > 0 })
	sent := f.Stats().Sent
	w.nothing(t)
	if n := f.Stats().Sent; n != sent {
		t.Errorf("%d messages are sent", n-sent)
	}
	f.SetSilent(false)
	if s := w.next(t); s.Flow != flow || !bytes.Contains(s.Raw, []byte("Call-ID: waits\r")) {
		t.Errorf("over %v\n%s", s.Flow, s.Raw)
	}
	if got := c.message(); got.CallID() != "waits-too" {
		t.Errorf("the phone gets\n%s", got.Bytes())
	}

	f.SetSilent(true)
	c.write(message("MESSAGE sip:bob@ims.test SIP/2.0", "Call-ID: never"))
	if err := f.Listen(nil); err != nil {
		t.Fatal(err)
	}
	eventually.True(t, pollTimeout, "the connection is gone", func() bool { return f.Stats().Connections == 0 })
	f.SetSilent(false)
	w.nothing(t)
}

// What waits for a server comes to it all at once: of what is repeated no two
// copies, of what is not all that may still be of use.
func TestOnlyWhatNobodyRepeatsWaitsForLong(t *testing.T) {
	request, response := []byte(message("INVITE sip:bob@ims.test SIP/2.0")), []byte(message("SIP/2.0 180 Ringing"))
	udp, tcp := sipmsg.Flow{Transport: sipmsg.UDP}, sipmsg.Flow{Transport: sipmsg.TCP, Conn: 1}
	for name, tt := range map[string]struct {
		s    link.SIP
		want time.Duration
	}{
		"a request in a datagram":      {link.SIP{Flow: udp, Raw: request}, repeatAfter},
		"a request of an engine":       {link.SIP{From: p1, Raw: request}, repeatAfter},
		"a request over a connection":  {link.SIP{Flow: tcp, Raw: request}, holdFor},
		"a response in a datagram":     {link.SIP{Flow: udp, Raw: response}, holdFor},
		"a response over a connection": {link.SIP{Flow: tcp, Raw: response}, holdFor},
		"a response of another engine": {link.SIP{From: p1, Raw: response}, holdFor},
	} {
		if got := patience(&tt.s); got != tt.want {
			t.Errorf("%s waits %v, want %v", name, got, tt.want)
		}
	}
}

// wantStats waits for counters, which can change after a peer has seen what they count.
func wantStats(t *testing.T, stats func() Stats, ok func(Stats) bool) {
	t.Helper()
	eventually.True(t, pollTimeout, "the counters", func() bool { return ok(stats()) }, func() any { return stats() })
}
