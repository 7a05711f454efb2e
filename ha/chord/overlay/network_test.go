package overlay

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	mathrand "math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"bellwether/ha"
	"bellwether/ha/chord"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// authority issues the certificates of one ring.
type authority struct {
	cert  *x509.Certificate
	key   ed25519.PrivateKey
	roots *x509.CertPool
}

func newAuthority(t *testing.T) *authority {
	a := &authority{roots: x509.NewCertPool()}
	c := a.sign(t, &x509.Certificate{IsCA: true, BasicConstraintsValid: true})
	a.cert, a.key = c.Leaf, c.PrivateKey.(ed25519.PrivateKey)
	a.roots.AddCert(a.cert)
	return a
}

func (a *authority) sign(t *testing.T, template *x509.Certificate) tls.Certificate {
	public, key, err := ed25519.GenerateKey(rand.Reader)
	must(t, err)
	template.NotAfter = time.Now().AddDate(1, 0, 0)
	parent, signer := a.cert, a.key
	if parent == nil {
		parent, signer = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, signer)
	must(t, err)
	leaf, err := x509.ParseCertificate(der)
	must(t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

func (a *authority) issue(t *testing.T, p chord.Peer) tls.Certificate {
	host, _, err := net.SplitHostPort(string(p))
	must(t, err)
	return a.sign(t, &x509.Certificate{IPAddresses: []net.IP{net.ParseIP(host)}})
}

// disk is a store that can be full.
type disk struct {
	ha.Store
	full  atomic.Bool
	delay atomic.Int64 // of a write, in nanoseconds
}

var errFull = errors.New("no space left on device")

func (d *disk) Share(group uint32, key string, value []byte, expires time.Time, durable func(error)) {
	if d.full.Load() {
		go durable(errFull)
	} else if delay := d.delay.Load(); delay > 0 {
		time.AfterFunc(time.Duration(delay), func() { d.Store.Share(group, key, value, expires, durable) })
	} else {
		d.Store.Share(group, key, value, expires, durable)
	}
}

// host is a machine of a network. Hosts of different sides hear nothing of each other.
type host struct {
	*Overlay
	name     chord.Peer
	disk     *disk
	side     atomic.Int32
	up, down line
	log      lockedBuffer
	nat      bool     // it can only connect outwards
	deaf     sync.Map // the hosts whose packets do not reach it

	listener atomic.Pointer[listener]
}

// line is one direction of a host's access link. All its connections share one queue.
type line struct {
	mu      sync.Mutex
	rate    int // bytes a second; 0: no limit
	free    time.Time
	bytes   int
	longest time.Duration // wait in the queue
}

// pass queues a segment, and returns when that has been sent.
func (l *line) pass(size int) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if l.bytes += size; l.rate == 0 {
		return now
	}
	wait := max(0, l.free.Sub(now)) + time.Duration(size)*time.Second/time.Duration(l.rate)
	l.free, l.longest = now.Add(wait), max(l.longest, wait)
	return l.free
}

// reset sets the rate, and returns the counts since the last call.
func (l *line) reset(rate int) (bytes int, longest time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	bytes, longest = l.bytes, l.longest
	l.rate, l.bytes, l.longest = rate, 0, 0
	return bytes, longest
}

type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *lockedBuffer) count(text string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Count(b.b.String(), text)
}

type listener struct {
	conns  chan net.Conn
	closed context.Context
	close  context.CancelFunc
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed.Done():
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error   { l.close(); return nil }
func (l *listener) Addr() net.Addr { return nil }

// network is eight hosts in memory, with one latency between any two. It is for a synctest bubble.
type network struct {
	t       *testing.T
	ca      *authority
	hosts   [8]*host
	latency time.Duration
	loss    float64 // of a segment; if not 0, TCP's handshake takes its time, too
	random  struct {
		sync.Mutex
		*mathrand.Rand
	}
}

func newNetwork(t *testing.T) *network {
	w := &network{t: t, ca: newAuthority(t), latency: 5 * time.Millisecond}
	w.random.Rand = mathrand.New(mathrand.NewPCG(1, 2))
	for i := range w.hosts {
		w.hosts[i] = &host{name: chord.Peer(fmt.Sprintf("10.0.%d.1:7500", i)), disk: &disk{Store: ha.Memory()}}
	}
	t.Cleanup(func() {
		for _, h := range w.hosts {
			if h.Overlay != nil {
				h.Close()
			}
			must(t, h.disk.Close())
		}
		time.Sleep(time.Minute) // for what is under way
	})
	return w
}

func (w *network) host(name chord.Peer) *host {
	for _, h := range w.hosts {
		if h.name == name {
			return h
		}
	}
	return nil
}

func (w *network) config(h *host, bootstrap string) Config {
	l := &listener{conns: make(chan net.Conn)}
	l.closed, l.close = context.WithCancel(context.Background())
	h.listener.Store(l)
	return Config{
		Self: h.name, Listener: l, Certificate: w.ca.issue(w.t, h.name), Roots: w.ca.roots, Bootstrap: bootstrap,
		Store: h.disk, Log: slog.New(slog.NewTextHandler(&h.log, nil)),
		Dial: func(ctx context.Context, _, address string) (net.Conn, error) {
			return w.dial(ctx, h, w.host(chord.Peer(address)))
		},
	}
}

func (h *host) hears(from *host) bool {
	_, deaf := h.deaf.Load(from)
	return !deaf && h.side.Load() == from.side.Load()
}

// retransmissions returns how long TCP takes to make up for the losses of a segment. It
// loses one at most three times in a row, so that no test fails by rare luck.
func (w *network) retransmissions(each time.Duration) (delay time.Duration) {
	w.random.Lock()
	defer w.random.Unlock()
	for delay < 3*each && w.random.Float64() < w.loss {
		delay += each
	}
	return delay
}

func (w *network) dial(ctx context.Context, from, to *host) (net.Conn, error) {
	if to == nil || to.nat || to == from || !to.hears(from) || !from.hears(to) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if w.loss > 0 {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(2*w.latency + min(w.retransmissions(time.Second), 2*time.Second)):
		}
	}
	refused := errors.New("connection refused")
	l := to.listener.Load()
	if l == nil {
		return nil, refused
	}
	client, near := net.Pipe()
	far, server := net.Pipe()
	select {
	case l.conns <- server:
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-l.closed.Done():
		return nil, refused
	}
	lost := func(from, to *host) func() bool {
		cut := false // once a byte is lost, that direction stays silent
		return func() bool {
			cut = cut || !to.hears(from)
			return cut
		}
	}
	w.carry(near, far, &from.up, &to.down, lost(from, to))
	w.carry(far, near, &to.up, &from.down, lost(to, from))
	return client, nil
}

// carry delays what one end sends, and its close.
func (w *network) carry(from io.Reader, to io.WriteCloser, up, down *line, lost func() bool) {
	type segment struct {
		data []byte
		due  time.Time
	}
	segments := make(chan segment, 1024)
	go func() {
		defer close(segments)
		for b := make([]byte, 32<<10); ; {
			n, err := from.Read(b)
			if err != nil {
				return
			}
			sent, received := up.pass(n), down.pass(n)
			delay := w.latency + w.retransmissions(2*w.latency+chord.TickInterval)
			segments <- segment{bytes.Clone(b[:n]), slices.MaxFunc([]time.Time{sent, received}, time.Time.Compare).Add(delay)}
		}
	}()
	go func() {
		for s := range segments {
			if time.Sleep(time.Until(s.due)); !lost() {
				_, _ = to.Write(s.data)
			}
		}
		if !lost() {
			_ = to.Close()
		}
	}()
}

func (w *network) start(h *host, bootstrap string, edits ...func(*Config)) {
	w.t.Helper()
	cfg := w.config(h, bootstrap)
	for _, edit := range edits {
		edit(&cfg)
	}
	var err error
	h.Overlay, err = Start(w.t.Context(), cfg)
	must(w.t, err)
}

// ring starts the first hosts.
func (w *network) ring(peers int) []*host {
	w.start(w.hosts[0], "")
	for _, h := range w.hosts[1:peers] {
		w.start(h, string(w.hosts[0].name))
	}
	return w.hosts[:peers]
}

const keys = 40

func key(i int) string { return fmt.Sprintf("sip:%d@example.org", i) }

// atOwner calls f at the owner of a key as a peer finds it, again while the ring changes.
func atOwner(from *Overlay, find func(chord.Peer) *Overlay, key string, f func(*Overlay) error) (err error) {
	for range 200 {
		found := make(chan chord.Result, 1)
		from.Lookup(key, func(r chord.Result) { found <- r })
		r := <-found
		if r.Err != nil {
			return r.Err
		}
		if err = f(find(r.Owner.Peer)); !errors.Is(err, chord.ErrNotOwner) {
			break
		}
		<-time.After(50 * time.Millisecond)
	}
	return err
}

func put(o *Overlay, key, name string) error {
	return store(o, key, chord.Record{Name: name, Value: []byte(key)})
}

func store(o *Overlay, key string, records ...chord.Record) error {
	done := make(chan error, 1)
	o.Put(key, records, func(err error) { done <- err })
	return <-done
}

func has(o *Overlay, key, names string) error {
	records, err := o.Get(key)
	var got []string
	for _, r := range records {
		if string(r.Value) == key {
			got = append(got, r.Name)
		}
	}
	if err == nil && strings.Join(got, " ") != names {
		err = fmt.Errorf("%s has %q, want %q", key, got, names)
	}
	return err
}

// each calls f for all keys at once, at their owners as a host finds them.
func (w *network) each(from *host, f func(o *Overlay, key string) error) error {
	errs := make([]error, keys)
	var wg sync.WaitGroup
	for i := range keys {
		wg.Go(func() {
			errs[i] = atOwner(from.Overlay, func(p chord.Peer) *Overlay { return w.host(p).Overlay }, key(i), func(o *Overlay) error { return f(o, key(i)) })
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (w *network) put(from *host, name string) {
	w.t.Helper()
	must(w.t, w.each(from, func(o *Overlay, key string) error { return put(o, key, name) }))
}

func (w *network) has(from *host, names string) {
	w.t.Helper()
	must(w.t, w.each(from, func(o *Overlay, key string) error { return has(o, key, names) }))
}
