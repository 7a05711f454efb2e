package gateway_test

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/cx"
	"bellwether/cscf/cx/gateway"
	"bellwether/cscf/diameter"
	"bellwether/cscf/diameter/diametertest"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/aka"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/icscf"
	"bellwether/cscf/pcscf"
	"bellwether/cscf/report/trace"
	"bellwether/cscf/role"
	"bellwether/cscf/scscf"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

const (
	domain     = cscftest.Domain
	hssAddress = "10.0.0.1:3868"
	alice, bob = "alice@" + domain, "bob@" + domain // of the HSS, with a password
	sim        = "sim@" + domain                    // of the HSS, with a SIM
	local      = "local@" + domain
)

var (
	hssIdentity = diameter.Identity{Host: "hss", Realm: domain}
	anywhere    = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}
	simKey      = aka.Key{1}
	quiet       = slog.New(slog.DiscardHandler)
)

// world is two clusters: home is the HSS of core, which has the phones.
type world struct {
	testing.TB
	network    diametertest.Network
	home, core *cscftest.Cluster
	listener   *diametertest.Listener
	stopHSS    func()
	trace      *trace.Log
	groups     map[state.Kind]state.GroupID
	roles      sync.Map // by state.GroupID: the role that serves
	icscf      *cscftest.Engine
	phones     int
}

func inWorld(t *testing.T, name string, f func(*world)) { inWorldOf(t, state.Version, name, f) }

// inWorldOf is inWorld for a core with some schema.
func inWorldOf(t *testing.T, schema int, name string, f func(*world)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			w.core.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: schema}})
			w.startHSS()
			w.startCore(w.network.Dialer("10.0.1.1"), state.PCSCF, state.ICSCF, state.SCSCF)
			w.core.Sleep(time.Second)
			f(w)
			w.core.Sleep(10 * time.Second) // requests in progress end
		})
	})
}

func newWorld(t testing.TB) *world {
	w := &world{TB: t, home: cscftest.New(t), core: cscftest.New(t), trace: trace.New(4), groups: map[state.Kind]state.GroupID{}}
	w.home.Subscriber(alice, "sip:"+alice)
	w.home.Subscriber(bob, "sip:"+bob, "tel:+4930123")
	w.home.Apply(state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{
		IMPI: sim, Identities: []state.Identity{{URI: "sip:" + sim}}, AKA: &state.AKA{K: simKey[:], OPc: simKey[:]},
	}}}})
	w.core.Subscriber(local, "sip:"+local)
	for _, kind := range []state.Kind{state.PCSCF, state.ICSCF, state.SCSCF} {
		w.groups[kind] = w.core.AddGroup(kind, "a")
	}
	return w
}

// background runs f until stop is called or the test ends.
func (w *world) background(f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { f(ctx); close(done) }()
	stop = func() { cancel(); <-done }
	w.Cleanup(stop)
	return stop
}

func (w *world) serve(kind role.Kind, c *cscftest.Cluster, log *trace.Log) (stop func()) {
	return w.background(func(ctx context.Context) {
		_ = kind.Serve(ctx, role.Process{Log: quiet, State: c.State, Trace: log.Add,
			Propose: func(_ context.Context, cmd state.Command) (state.Result, error) { return c.Apply(cmd), nil }})
	})
}

func (w *world) startHSS() {
	w.listener = w.network.Listen(hssAddress)
	w.startHSSAt(w.listener)
}

func (w *world) startHSSAt(l net.Listener) {
	w.stopHSS = w.serve(gateway.New(gateway.Config{
		Node: diameter.Config{Identity: hssIdentity, Peers: []diameter.Peer{
			{Host: "core", Role: gateway.RoleCSCF, Accept: anywhere}, {Host: "other", Role: gateway.RoleCSCF, Accept: anywhere},
		}},
		Listen: func() (net.Listener, error) { return l, nil }, Embedded: hss.Config{Realm: domain},
	}).ICSCF(icscf.Config{}), w.home, trace.New(4))
}

// scriptHSS replaces the HSS by one that answers as a test says.
func (w *world) scriptHSS(answer func(*diameter.Message) (diameter.Result, diameter.AVPs)) *diameter.Node {
	return w.scriptHSSAs(hssIdentity, answer)
}

func (w *world) scriptHSSAs(id diameter.Identity, answer func(*diameter.Message) (diameter.Result, diameter.AVPs)) *diameter.Node {
	w.stopHSS()
	node := diameter.NewNode(diameter.Config{
		Identity: id, Application: cx.Application,
		Peers: []diameter.Peer{{Host: "core", Accept: anywhere, Commands: []diameter.Command{300, 301, 302, 303}}},
		Handle: func(_ context.Context, _ string, m *diameter.Message) *diameter.Message {
			result, avps := answer(m)
			return cx.Answer(id, m, result, avps...)
		},
	})
	l := w.network.Listen(hssAddress)
	w.stopHSS = w.background(func(ctx context.Context) { node.Serve(ctx, l) })
	w.core.Sleep(3 * time.Second)
	return node
}

// startCore starts a worker process that takes over the groups of some kinds, and
// returns the HSS of the last.
func (w *world) startCore(dial func(context.Context, string) (net.Conn, error), names ...state.Kind) (last hss.HSS) {
	g := gateway.New(gateway.Config{
		ServerName: "sip:core", Embedded: hss.Config{Realm: domain},
		Node: diameter.Config{
			Identity: diameter.Identity{Host: "core", Realm: domain}, Dial: dial,
			Peers: []diameter.Peer{{Host: "hss", Role: gateway.RoleHSS, Connect: []string{hssAddress}}},
		},
	})
	kinds := map[state.Kind]role.Kind{
		state.PCSCF: pcscf.Kind(pcscf.Config{Domain: domain}, g.HSS),
		state.ICSCF: g.ICSCF(icscf.Config{Domain: domain}),
		state.SCSCF: scscf.Kind(scscf.Config{Domain: domain}, g.HSS),
	}
	for _, name := range names {
		group, _ := w.core.State().Group(w.groups[name])
		e, addr := w.core.NewEngine(group.ID), w.core.ServiceAddrs(group.ID)
		if name == state.ICSCF {
			w.icscf = e
		}
		var self atomic.Value
		env := role.Env{
			Host: e, Group: group, Sealer: w.core.Sealer, Log: quiet, Store: e.Store(), ServiceAddr: addr, RouteAddr: addr,
			Do: e.Do, Trace: w.trace.Add, Query: w.query,
			Serving: func() bool { r, ok := w.roles.Load(group.ID); return ok && r == self.Load() },
		}
		r, err := kinds[name].Start(env)
		if err != nil {
			w.Fatal(err)
		}
		w.Cleanup(r.Stop)
		self.Store(r)
		w.roles.Store(group.ID, r)
		if _, inBubble := w.TB.(*testing.T); inBubble {
			e.Start(r.(transaction.User))
		}
		last = g.HSS(env)
	}
	w.serve(kinds[state.ICSCF], w.core, w.trace)
	return last
}

func (w *world) query(_ context.Context, g state.GroupID, query []byte) ([]byte, error) {
	r, _ := w.roles.Load(g)
	if responder, ok := r.(role.Responder); ok {
		return responder.Queries().Respond(context.Background(), query)
	}
	return nil, role.ErrNotServing
}

// phone registers with MD5, whose password is the IMPI, or with its SIM.
type phone struct {
	*cscftest.Phone
	w                       *world
	card                    *aka.SIM
	password, authorization string
	callID                  string // of its REGISTERs, if not the usual one
}

func (w *world) phone(impi string) *phone {
	w.phones++
	p := w.core.NewPhone("a", fmt.Sprintf("192.0.2.%d:5060", w.phones), impi, "sip:"+impi)
	return &phone{Phone: p, w: w, password: impi, card: aka.NewSIM(simKey, simKey)}
}

func (w *world) registered(impi string) *phone {
	w.Helper()
	p := w.phone(impi)
	p.register(200)
	return p
}

// next waits for the phone's next message other than 100.
func (p *phone) next() *sipmsg.Message {
	p.w.Helper()
	for range 200 {
		if m, ok := p.Take(); ok && m.Status() != 100 {
			return m
		}
		p.w.core.Sleep(50 * time.Millisecond)
	}
	p.w.Fatalf("%s has received nothing", p.AOR)
	return nil
}

// attempt sends one REGISTER with the last credentials.
func (p *phone) attempt(headers ...string) *sipmsg.Message {
	p.w.Helper()
	m := p.RegisterRequest(headers...)
	if p.callID != "" {
		m.Set(sipmsg.CallID, p.callID)
	}
	if p.authorization != "" {
		m.Set(sipmsg.Authorization, p.authorization)
	}
	p.Send(m)
	return p.next()
}

func (p *phone) register(want int, headers ...string) {
	p.w.Helper()
	response := p.attempt(headers...)
	for i := 0; response.Status() == 401 && i < 2; i++ {
		p.authorize(response)
		response = p.attempt(headers...)
	}
	if response.Status() != want {
		p.w.Fatalf("got\n%s\nwant %d", response.Bytes(), want)
	}
	if routes := slices.Collect(response.Elements(sipmsg.ServiceRoute)); routes != nil {
		p.ServiceRoute = routes
	}
}

func (p *phone) authorize(response *sipmsg.Message) {
	nonce := string(regexp.MustCompile(`nonce="([^"]*)"`).FindSubmatch(response.Bytes())[1])
	password, algorithm := p.password, "MD5"
	if random, autn, ok := digest.OpenAKANonce(nonce); ok && (p.IMPI == sim || p.IMPI == imsi || p.IMPI == newIMSI) {
		r, auts, err := p.card.Challenge(random, autn)
		if password, algorithm = string(r.RES), "AKAv1-MD5"; err != nil {
			algorithm += fmt.Sprintf(", auts=%q", base64.StdEncoding.EncodeToString(auts[:]))
		}
	}
	sum := md5.Sum(fmt.Appendf(nil, "%s:%s:00000001:c:auth:%x", digest.HA1(digest.MD5, p.IMPI, domain, password), nonce, md5.Sum([]byte("REGISTER:sip:"+domain))))
	p.authorization = fmt.Sprintf(`Digest username=%q, realm=%q, nonce=%q, uri="sip:%[2]s", qop=auth, nc=00000001, cnonce="c", response="%[4]x", algorithm=%s`,
		p.IMPI, domain, nonce, sum, algorithm)
}

// reaches sends a MESSAGE that has to arrive at another phone.
func (p *phone) reaches(to *phone, uri string) {
	p.w.Helper()
	p.Call("MESSAGE", uri)
	to.Answer(to.next(), 200)
	p.Expect(200, "MESSAGE")
}

// refused sends a MESSAGE that has to fail.
func (p *phone) refused(uri string, want int) {
	p.w.Helper()
	p.Call("MESSAGE", uri)
	if got := p.next().Status(); got != want {
		p.w.Fatalf("%s: got %d, want %d", uri, got, want)
	}
}

// wantServer checks the user's S-CSCF at the HSS, and that core relies on the profile only as that S-CSCF.
func (w *world) wantServer(impi, want string) {
	w.Helper()
	got, _ := w.home.State().RemoteServer(impi)
	if current := w.core.State().External(impi) && !w.core.State().Released(impi); got.Name != want || current != (want == "sip:core") {
		w.Fatalf("%s has the S-CSCF %q, want %q; profile in use: %t", impi, got.Name, want, current)
	}
}

func userData(impi, impu, more string) string {
	return "<IMSSubscription><PrivateID>" + impi + "</PrivateID><ServiceProfile><PublicIdentity><Identity>" + impu +
		"</Identity></PublicIdentity>" + more + "</ServiceProfile></IMSSubscription>"
}
