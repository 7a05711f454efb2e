package hep

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/front/hep/heptest"
	"bellwether/cscf/sipmsg"
)

var (
	phone = netip.MustParseAddrPort("192.0.2.7:40000")
	node  = netip.MustParseAddrPort("198.51.100.1:5060")
	homer = Config{Collector: "homer.test:9060", Transport: "tcp", CaptureID: 2001, Password: "s3cret", NodeName: "n1"}
)

func fromPhone(raw string) Message { return Message{sipmsg.UDP, phone, node, []byte(raw)} }

// bed is an Exporter whose connections are pipes. It is used inside a synctest bubble.
type bed struct {
	*Exporter
	t     *testing.T
	conns chan net.Conn // the collector's ends

	mu      sync.Mutex
	refuse  func(context.Context) error // nil: the collector is up
	dialled []time.Time
	logged  bytes.Buffer
}

func newBed(t *testing.T) *bed {
	b := &bed{t: t, conns: make(chan net.Conn, 100)}
	b.Exporter = New(slog.New(slog.NewTextHandler(b, nil)))
	b.dial = func(ctx context.Context, _, _ string) (net.Conn, error) {
		b.mu.Lock()
		refuse := b.refuse
		b.dialled = append(b.dialled, time.Now())
		b.mu.Unlock()
		if refuse != nil {
			return nil, refuse(ctx)
		}
		near, far := net.Pipe()
		b.conns <- far
		return near, nil
	}
	t.Cleanup(b.Close)
	return b
}

func (b *bed) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.logged.Write(line)
}

func (b *bed) setRefuse(f func(context.Context) error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refuse = f
}

func (b *bed) read(c io.Reader) heptest.Packet {
	b.t.Helper()
	p, err := heptest.Read(c)
	if err != nil {
		b.t.Fatal(err)
	}
	return p
}

func (b *bed) wantStats(want Stats) {
	b.t.Helper()
	synctest.Wait()
	if got := b.Stats(); got != want {
		b.t.Errorf("stats are %+v, want %+v", got, want)
	}
}

func (b *bed) wantLogged(text string, times int) {
	b.t.Helper()
	synctest.Wait()
	b.mu.Lock()
	defer b.mu.Unlock()
	if log := b.logged.String(); strings.Count(log, text) != times || strings.Contains(log, homer.Password) {
		b.t.Errorf("want %q %d times, and no password, in the log:\n%s", text, times, log)
	}
}

func TestThePacketOnTheWire(t *testing.T) {
	const want = "HEP3\x00\x78" +
		"\x00\x00\x00\x01\x00\x07\x02" + "\x00\x00\x00\x02\x00\x07\x11" +
		"\x00\x00\x00\x03\x00\x0a\xc0\x00\x02\x07" + "\x00\x00\x00\x04\x00\x0a\xc6\x33\x64\x01" +
		"\x00\x00\x00\x07\x00\x08\x9c\x40" + "\x00\x00\x00\x08\x00\x08\x13\xc4" +
		"\x00\x00\x00\x09\x00\x0a\x01\x02\x03\x04" + "\x00\x00\x00\x0a\x00\x0a\x00\x01\xe2\x40" +
		"\x00\x00\x00\x0b\x00\x07\x01" + "\x00\x00\x00\x0c\x00\x0a\x00\x00\x07\xd1" +
		"\x00\x00\x00\x0e\x00\x0cs3cret" + "\x00\x00\x00\x13\x00\x08n1" + "\x00\x00\x00\x0f\x00\x07"
	head, length := appendHead(nil, fromPhone("x"), time.Unix(0x01020304, 123456789), agentChunks(homer))
	if string(head) != want || length != len(want)+1 {
		t.Errorf("got %d bytes with\n% x\nwant\n% x", length, head, want)
	}
}

func TestMessagesArriveInOrderAndMasked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBed(t)
		b.Configure(homer)
		time.Sleep(1500 * time.Microsecond)
		const register = "REGISTER sip:h SIP/2.0\r\nAuthorization: Digest username=\"a\", response=\"%s\"\r\n\r\n"
		secret := fromPhone(fmt.Sprintf(register, "0123abcd"))
		v6, zoned := netip.MustParseAddrPort("[2001:db8::1]:5061"), netip.MustParseAddrPort("[fe80::7%eth0]:40001")
		b.Capture(secret)
		b.Capture(Message{sipmsg.TLS, v6, zoned, []byte("SIP/2.0 200 OK\r\n\r\n")})
		captured := time.Now()
		time.Sleep(time.Second)
		c := <-b.conns
		for _, want := range []heptest.Packet{
			{Protocol: 17, Source: phone, Dest: node, Payload: fmt.Sprintf(register, "xxxxxxxx")},
			{Protocol: 6, Source: v6, Dest: netip.MustParseAddrPort("[fe80::7]:40001"), Payload: "SIP/2.0 200 OK\r\n\r\n"},
		} {
			want.At, want.CaptureID, want.Password, want.NodeName = time.UnixMicro(captured.UnixMicro()), 2001, "s3cret", "n1"
			if got := b.read(c); got != want {
				t.Errorf("got  %+v\nwant %+v", got, want)
			}
		}
		b.wantStats(Stats{Sent: 2})
		if !bytes.Contains(secret.Raw, []byte("0123abcd")) {
			t.Error("the message itself was masked, not its copy")
		}
	})
}

func TestTheLargestPacketIsSentAndALargerOneCounted(t *testing.T) {
	const overhead = 119 // see TestThePacketOnTheWire
	for transport, limit := range map[string]int{"udp": 65507, "tcp": 65535} {
		synctest.Test(t, func(t *testing.T) {
			b, cfg := newBed(t), homer
			cfg.Transport = transport
			b.Configure(cfg)
			for _, size := range []int{limit - overhead + 1, 100_000, limit - overhead} {
				b.Capture(fromPhone(strings.Repeat("a", size)))
			}
			if got := len(b.read(<-b.conns).Payload); got != limit-overhead {
				t.Errorf("%s: a payload of %d bytes came", transport, got)
			}
			b.wantStats(Stats{Sent: 1, Dropped: [reasons]uint64{TooLarge: 2}})
		})
	}
}

func TestEachDatagramHoldsOnePacket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBed(t)
		b.Configure(Config{Collector: homer.Collector, Transport: "udp"})
		for i := range 10 {
			b.Capture(fromPhone(fmt.Sprint(i)))
		}
		c, buf := <-b.conns, make([]byte, 1<<16)
		for i := range 10 {
			n, _ := c.Read(buf) // a read of a pipe returns one write
			datagram := bytes.NewReader(buf[:n])
			if p := b.read(datagram); p.Payload != fmt.Sprint(i) || datagram.Len() != 0 {
				t.Fatalf("datagram %d holds %q and %d more bytes", i, p.Payload, datagram.Len())
			}
		}
	})
}

func TestASlowCollectorLosesWhatExceedsTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBed(t)
		b.Configure(homer)
		b.Capture(fromPhone("first"))
		synctest.Wait() // the sender is stuck in its write
		const packet, fit = 4096, queueBytes / 4096
		began := time.Now()
		for i := range 3 * fit {
			b.Capture(fromPhone(fmt.Sprintf("%*d", packet-119, i)))
		}
		if waited := time.Since(began); waited != 0 {
			t.Errorf("Capture waited for %v", waited)
		}
		c := <-b.conns
		b.read(c)
		for i := range fit {
			if got := strings.TrimSpace(b.read(c).Payload); got != fmt.Sprint(i) {
				t.Fatalf("message %s came in place of %d", got, i)
			}
		}
		b.wantStats(Stats{Sent: 1 + fit, Dropped: [reasons]uint64{QueueFull: 2 * fit}})
		b.wantLogged("too slow", 1)
	})
}

func TestACollectorThatStopsReadingGetsANewConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBed(t)
		b.Configure(homer)
		b.Capture(fromPhone("first"))
		synctest.Wait()
		for _, raw := range []string{"read", "read in part", "not read"} { // one write
			b.Capture(fromPhone(raw))
		}
		c := <-b.conns
		b.read(c)
		b.read(c)
		if _, err := c.Read(make([]byte, 10)); err != nil {
			t.Fatal(err)
		}
		c = <-b.conns
		b.Capture(fromPhone("later"))
		if got := b.read(c).Payload; got != "later" {
			t.Errorf("the new connection begins with %q", got)
		}
		b.wantStats(Stats{Sent: 3, Dropped: [reasons]uint64{Disconnected: 2}})
	})
}

func TestACollectorThatRestartsWhileIdleLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBed(t)
		b.Configure(homer)
		_ = (<-b.conns).Close()
		c := <-b.conns
		b.Capture(fromPhone("later"))
		b.read(c)
		b.wantStats(Stats{Sent: 1})
		b.wantLogged("closed the connection", 1)
	})
}

func TestACollectorThatIsDownIsRetriedWithBackoff(t *testing.T) {
	const ms = time.Millisecond
	for _, tt := range []struct {
		name   string
		refuse func(context.Context) error
		takes  time.Duration
	}{
		{"its name is unknown", func(context.Context) error { return errors.New("no such host") }, 0},
		{"it never answers", func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }, dialTimeout},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBed(t)
				b.setRefuse(tt.refuse)
				b.Configure(homer)
				for range 1000 {
					b.Capture(fromPhone("lost"))
					time.Sleep(101 * ms)
				}
				b.wantLogged("unreachable", 2)
				b.setRefuse(nil)
				c := <-b.conns
				b.Capture(fromPhone("later"))
				if got := b.read(c).Payload; got != "later" {
					t.Errorf("the connection begins with %q", got)
				}
				b.wantStats(Stats{Sent: 1, Dropped: [reasons]uint64{Disconnected: 1000}})
				var pauses []time.Duration
				for i := range 7 {
					pauses = append(pauses, b.dialled[i+1].Sub(b.dialled[i])-tt.takes)
				}
				if want := []time.Duration{250 * ms, 500 * ms, 1000 * ms, 2000 * ms, 4000 * ms, 5000 * ms, 5000 * ms}; !slices.Equal(pauses, want) {
					t.Errorf("pauses between attempts are %v, want %v", pauses, want)
				}
			})
		})
	}
}

func TestOnlyAConnectionThatLastedResetsTheBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBed(t)
		b.Configure(homer)
		c := <-b.conns
		var pauses []time.Duration
		for _, lasts := range []time.Duration{0, 0, time.Second, time.Minute, 0} {
			time.Sleep(lasts)
			_ = c.Close()
			closed := time.Now()
			c = <-b.conns
			pauses = append(pauses, time.Since(closed))
		}
		if want := []time.Duration{minBackoff, 2 * minBackoff, 4 * minBackoff, minBackoff, 2 * minBackoff}; !slices.Equal(pauses, want) {
			t.Errorf("pauses before the new connections are %v, want %v", pauses, want)
		}
	})
}

func TestConfigureTurnsOnChangesAndTurnsOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBed(t)
		b.Configure(Config{Transport: "udp"})
		b.Capture(fromPhone("off"))
		b.Configure(homer)
		first := <-b.conns
		b.Configure(homer)
		b.Capture(fromPhone("same connection"))
		b.read(first)
		b.Capture(fromPhone("never read"))
		other := homer
		other.CaptureID = 7
		b.Configure(other)
		b.Capture(fromPhone("changed"))
		if p := b.read(<-b.conns); p.CaptureID != 7 || p.Payload != "changed" {
			t.Errorf("after the change came %+v", p)
		}
		if _, err := heptest.Read(first); err != io.EOF {
			t.Errorf("the first connection: %v, want its end", err)
		}
		if b.Configure(Config{}); b.Enabled() {
			t.Error("enabled without a collector")
		}
		b.wantStats(Stats{Sent: 2, Dropped: [reasons]uint64{Disconnected: 1}})
		b.wantLogged("WARN", 0)
	})
}
