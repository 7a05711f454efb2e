//go:build !race || soak

package branches

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/provisioning"
	"bellwether/cscf/pn"
	"bellwether/cscf/pn/calls"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/routing/home"
	"bellwether/ha"
	"bellwether/ha/chord"
	"bellwether/ha/chord/overlay"
	"bellwether/media/mediaserver"
)

const domain, password = "example.org", "secret"

func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	m.Run()
}

// firm is a ring with a PN in each branch.
type firm struct {
	*testing.T
	net       *virtual.Network
	branches  []*branch
	ca        tls.Certificate
	roundTrip time.Duration // between branches, if not 0
}

type branch struct {
	*firm
	*pn.PN   // nil while it does not run
	number   int
	ordinary bool
	trust    flowtoken.Trust
	host     *virtual.Host
	lan      machine.Machine // of the phones
	desks    []*desk
	dir      string // of the files of call records, which are real ones
	stop     func()
	joined   chan struct{} // closed when Start has returned

	journalSize func() int64 // in bytes
}

type desk struct {
	*phone.Phone
	user string
}

func (d *desk) uri() string { return "sip:" + d.user + "@" + domain }

// simulate runs a firm whose last branches have ordinary nodes. Branch N has the users N01 and so on.
func simulate(t *testing.T, supers, ordinary, desks int, run func(*firm)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &firm{T: t, net: virtual.NewNetwork(1)}
		f.ca = f.certify(&x509.Certificate{IsCA: true, BasicConstraintsValid: true})
		defer f.close()
		for i := range supers + ordinary {
			f.addBranch(i >= supers)
		}
		for _, b := range f.branches {
			for i := range desks {
				user := fmt.Sprintf("%d%02d", b.number+10, i+1)
				f.branches[0].setPassword(user, password)
				b.desks = append(b.desks, b.newDesk(user, password))
			}
		}
		f.must(f.register())
		run(f)
	})
}

func (f *firm) addBranch(ordinary bool) *branch {
	b := &branch{firm: f, number: len(f.branches) + 1, ordinary: ordinary}
	b.host = f.net.AddHost(b.address())
	b.lan = machine.Machine{Virtual: b.host.Start("phones")}
	f.branches = append(f.branches, b)
	if f.roundTrip != 0 {
		f.setRoundTrip(f.roundTrip)
	}
	b.start()
	<-b.joined
	return b
}

func (f *firm) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *firm) close() {
	for _, b := range f.branches {
		b.kill()
	}
}

func (f *firm) certify(template *x509.Certificate) tls.Certificate {
	public, key, _ := ed25519.GenerateKey(rand.Reader)
	template.NotAfter = time.Now().AddDate(1, 0, 0)
	parent, signer := f.ca.Leaf, f.ca.PrivateKey
	if parent == nil {
		parent, signer = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, signer)
	f.must(err)
	leaf, err := x509.ParseCertificate(der)
	f.must(err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

func (b *branch) String() string      { return fmt.Sprint("branch ", b.number) }
func (b *branch) address() netip.Addr { return netip.AddrFrom4([4]byte{10, byte(b.number), 0, 1}) }
func (b *branch) peer() string        { return b.address().String() + ":7500" }

// start returns when the PN serves phones.
func (b *branch) start() {
	process := b.host.Start("pn")
	m, log := machine.Machine{Virtual: process}, slog.New(slog.NewTextHandler(b.Output(), nil)).With("branch", b.number)
	store, err := ha.OpenJournal("/pn/journal", ha.Options{Identity: b.peer(), Log: log}.On(process))
	b.must(err)
	listener, err := process.Listen("tcp", b.peer())
	b.must(err)
	roots, serving := x509.NewCertPool(), make(chan *pn.PN, 1)
	roots.AddCert(b.ca.Leaf)
	cfg := pn.Config{
		Home: home.Network{Domain: domain}, Secret: make([]byte, 32), SIP: netip.AddrPortFrom(b.address(), 5060), Machine: m, Log: log, Trust: b.trust,
		AudioDir: "/pn/voicemail", Serving: func(p *pn.PN) { serving <- p },
		Ring: overlay.Config{
			Self: chord.Peer(b.peer()), Listener: listener, Ordinary: b.ordinary, Store: store, Log: log, Roots: roots,
			Certificate: b.certify(&x509.Certificate{IPAddresses: []net.IP{b.address().AsSlice()}}),
			Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
				return process.Dial(ctx, network, nil, address)
			},
		},
	}
	b.journalSize = func() int64 { return store.Stats().LogBytes }
	queue, err := ha.OpenJournal("/pn/calls", ha.Options{Identity: b.peer(), Log: log}.On(process))
	b.must(err)
	if b.dir == "" {
		b.dir = b.TempDir()
	}
	cfg.Records = calls.RecordsConfig{Dir: b.dir, KeepDays: 30, Queue: calls.NewQueue(log)}
	cfg.Records.Queue.Open(queue)
	if b.number > 1 {
		cfg.Ring.Bootstrap = b.branches[0].peer()
	}
	ctx, cancel := context.WithCancel(context.Background())
	var started *pn.PN
	joined := make(chan struct{})
	go func() {
		defer close(joined)
		var err error
		if started, err = pn.Start(ctx, cfg); err != nil && ctx.Err() == nil {
			b.Errorf("start %v: %v", b, err)
		}
		close(serving)
	}()
	b.joined, b.stop = joined, func() {
		process.Kill()
		cancel()
		if <-joined; started != nil {
			started.Close()
		}
		_, _ = store.Close(), queue.Close() // its process has no disk any more
	}
	if b.PN = <-serving; b.PN == nil {
		b.FailNow()
	}
}

func (b *branch) kill() {
	if b.PN != nil {
		b.stop()
		b.PN = nil
	}
}

func (b *branch) restart() {
	b.kill()
	b.start()
}

func (b *branch) setPassword(user, password string) {
	b.Helper()
	old, err := b.Directory.UserWithSecrets(b.Context(), user)
	b.must(err)
	n := api.NewSubscriber{IMPI: strings.TrimPrefix(old.AOR, "sip:"), Realm: domain}
	provisioning.Algorithms{}.SetPassword(&n, password)
	b.must(b.Directory.PutSubscriber(b.Context(), old, directory.PasswordOf(n), old.Name))
}

func (b *branch) voicemail() mediaserver.Admin {
	return mediaserver.Admin{Store: b.Directory, Domain: domain}
}

func (b *branch) newDesk(user, password string) *desk {
	d := &desk{user: user}
	var err error
	d.Phone, err = phone.New(phone.Config{
		Machine: b.lan, AOR: d.uri(), Password: password, Domain: domain, Proxy: netip.AddrPortFrom(b.address(), 5060), LocalIP: b.address(),
		ToneHz: 440, MaxCalls: 32, Ring: time.Millisecond,
	})
	b.must(err)
	b.Cleanup(d.Close)
	return d
}

// cutOff loses all packets between some branches and the others.
func (f *firm) cutOff(side ...*branch) {
	for _, a := range side {
		for _, b := range f.without(side...) {
			f.net.Cut(a.host, b.host)
			f.net.Cut(b.host, a.host)
		}
	}
}

func (f *firm) without(some ...*branch) (others []*branch) {
	for _, b := range f.branches {
		if !slices.Contains(some, b) {
			others = append(others, b)
		}
	}
	return others
}

func (f *firm) setRoundTrip(d time.Duration) {
	for _, b := range f.branches {
		b.host.SetDistance(d / 4)
	}
}

// concurrently calls f for each element.
func concurrently[T any](all []T, f func(T) error) error {
	errs := make([]error, len(all))
	var wg sync.WaitGroup
	for i, v := range all {
		wg.Go(func() { errs[i] = f(v) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (f *firm) register() error { return concurrently(f.branches, (*branch).register) }

func (b *branch) register() error {
	return concurrently(b.desks, func(d *desk) error {
		if err := d.Register(b.Context()); err != nil {
			return fmt.Errorf("register %s: %w", d.user, err)
		}
		return nil
	})
}

// call returns after how long the callee has rung.
func (d *desk) call(to string) (rung time.Duration, err error) {
	began := time.Now()
	r, err := d.Call(context.Background(), to, phone.CallOptions{Hold: 50 * time.Millisecond, OnRinging: sync.OnceFunc(func() { rung = time.Since(began) })})
	if err != nil || r.Status != 200 {
		return 0, fmt.Errorf("%s calls %s: %d %s, %v", d.user, to, r.Status, r.Reason, err)
	}
	return rung, nil
}

// callWithin has each phone call every other one of its branch.
func (b *branch) callWithin() error {
	return concurrently(b.desks, func(d *desk) (errs error) {
		for _, other := range b.desks {
			if other != d {
				_, err := d.call(other.uri())
				errs = errors.Join(errs, err)
			}
		}
		return errs
	})
}

func (f *firm) callWithinEach() error { return concurrently(f.branches, (*branch).callWithin) }

// callAcross has each phone call one of the next branch.
func (f *firm) callAcross() error {
	return concurrently(f.branches, func(b *branch) (errs error) {
		for i, d := range b.desks {
			_, err := d.call(f.branches[b.number%len(f.branches)].desks[i].uri())
			errs = errors.Join(errs, err)
		}
		return errs
	})
}

// within repeats a check until it passes, for a virtual time.
func (f *firm) within(limit time.Duration, check func() error) {
	f.Helper()
	for deadline := time.Now().Add(limit); ; time.Sleep(250 * time.Millisecond) {
		if err := check(); err == nil {
			return
		} else if time.Now().After(deadline) {
			f.Fatalf("after %v: %v", limit, err)
		}
	}
}

// registration returns the final status of a REGISTER.
func (d *desk) registration() int {
	err := d.Register(context.Background())
	if refusal, ok := errors.AsType[*phone.StatusError](err); ok {
		return refusal.Status
	} else if err != nil {
		return 0
	}
	return 200
}
