package front

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/controller/link"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// clearESP is a gateway that protects nothing.
type clearESP struct {
	ESP
	sets      sync.Map
	datagrams chan []byte
	handset   net.Listener // nil: it ignores a SYN
	dials     atomic.Int32
}

func (e *clearESP) Put(s ipsec.Set, _ ipsec.Sequence) error { e.sets.Store(s.ID(), s); return nil }
func (e *clearESP) Delete(id ipsec.ID)                      { e.sets.Delete(id) }
func (e *clearESP) Send(_ ipsec.ID, b []byte) error         { e.datagrams <- bytes.Clone(b); return nil }

func (e *clearESP) Set(id ipsec.ID) (ipsec.Set, bool) {
	v, _ := e.sets.Load(id)
	s, ok := v.(ipsec.Set)
	return s, ok
}

func (e *clearESP) Dial(ctx context.Context, _ ipsec.ID) (net.Conn, error) {
	if e.dials.Add(1); e.handset == nil {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return net.Dial("tcp", e.handset.Addr().String())
}

func (e *clearESP) next(t *testing.T) *sipmsg.Message {
	t.Helper()
	eventually.True(t, soak.HangTimeout, "a datagram leaves", func() bool { return len(e.datagrams) > 0 })
	m, err := sipmsg.Parse(<-e.datagrams)
	must(t, err)
	return m
}

func protectedFront(t *testing.T, handset net.Listener) (*Front, *clearESP, sipmsg.Flow) {
	f, _ := newStreamFront(t, Streams{})
	set := ipsec.Set{
		Local: f.Addr('p').Addr(), Remote: netip.MustParseAddr("127.0.0.4"),
		PCSCF: ipsec.Endpoint{SPIC: 4096, PortS: ipsec.ServerPort}, UE: ipsec.Endpoint{PortS: 7001},
	}
	f.Protect(ipsec.Update{Group: p1, Set: set, Until: time.Now().Add(time.Hour).UnixMilli()})
	esp := &clearESP{datagrams: make(chan []byte, 16), handset: handset}
	f.StartESP(esp)
	return f, esp, set.Flow("a")
}

func toHandset(f *Front, flow sipmsg.Flow, method, branch string, padding int) {
	raw := message(method+" sip:phone SIP/2.0", "Via: SIP/2.0/UDP 127.0.0.1:6100;branch=z9hG4bK"+branch, "Subject: x"+strings.Repeat("x", padding))
	f.FromWorker(nil, &link.SIP{From: p1, Epoch: 1, Entry: 'p', Flow: flow, Raw: []byte(raw)})
}

func wantRequest(t *testing.T, m *sipmsg.Message, want string) {
	t.Helper()
	if via, _ := m.TopVia(); m.Method()+" "+via.Transport != want {
		t.Fatalf("got %s %s, want %s", m.Method(), via.Transport, want)
	}
}

func TestALargeRequestReachesAHandsetOnceByTCP(t *testing.T) {
	l := listenLoopback(t)
	f, esp, flow := protectedFront(t, l)
	toHandset(f, flow, "INVITE", "a", 1300)
	toHandset(f, flow, "INVITE", "a", 1300)
	toHandset(f, flow, "CANCEL", "a", 0)
	toHandset(f, flow, "BYE", "b", 0)
	c := newCaller(t, acceptOne(t, l))
	wantRequest(t, c.message(), "INVITE TCP")
	wantRequest(t, c.message(), "CANCEL TCP")
	wantRequest(t, esp.next(t), "BYE UDP")

	must(t, c.Close())
	wantStats(t, f.Stats, func(s Stats) bool { return s.Connections == 0 })
	toHandset(f, flow, "INVITE", "a", 1300)
	wantRequest(t, newCaller(t, acceptOne(t, l)).message(), "INVITE TCP")
}

func TestAHandsetWithoutTCPGetsUDP(t *testing.T) {
	simulate(t, func(t *testing.T) {
		f, esp, flow := protectedFront(t, nil)
		for _, branch := range []string{"a", "b"} {
			toHandset(f, flow, "INVITE", branch, 1300)
			wantRequest(t, esp.next(t), "INVITE UDP")
		}
		if n := esp.dials.Load(); n != 1 {
			t.Errorf("%d calls have waited for a connection, want 1", n)
		}
	})
}

func TestBothTransportsOfASetAreOneFlow(t *testing.T) {
	f, esp, flow := protectedFront(t, nil)
	w, l, id := connect(t, f, p1), listenLoopback(t), ipsec.IDOf(flow)
	c := dialFront(t, l.Addr().(*net.TCPAddr).AddrPort())
	f.Accepted(id, acceptOne(t, l))
	c.write(message("MESSAGE sip:bob@ims.test SIP/2.0", "Via: SIP/2.0/TCP 127.0.0.4:7001;branch=z9hG4bKa"))
	f.Datagram(id, []byte(message("MESSAGE sip:bob@ims.test SIP/2.0", "Via: SIP/2.0/UDP 127.0.0.4:7001;branch=z9hG4bKb")))
	for range 2 {
		got := w.next(t)
		m, err := sipmsg.Parse(got.Raw)
		if err != nil || got.Flow != flow {
			t.Fatalf("%v over %v, want %v", err, got.Flow, flow)
		}
		f.FromWorker(nil, &link.SIP{From: p1, Epoch: 1, Entry: 'p', Flow: flow, Raw: m.Response(200, "", "t").Bytes()})
	}
	if !viaTCP(c.message()) || viaTCP(esp.next(t)) {
		t.Error("a response has not taken the transport of its request")
	}

	f.ExpireSets(time.Now().Add(2 * time.Hour))
	if toHandset(f, flow, "BYE", "c", 0); f.Sets() != 0 || len(esp.datagrams) != 0 {
		t.Error("an expired set is still in use")
	}
}
