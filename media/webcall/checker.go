package webcall

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/ua"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/check"
)

// checkAbandoned ends a check that nobody asks for any more, so that the phones stop ringing.
const checkAbandoned = 3 * time.Second

// checker runs a group's checks, one at a time. The zero value is ready.
type checker struct {
	mu       sync.Mutex
	id       string
	ctx      context.Context // ends when the findings are fetched or abandoned
	stop     context.CancelFunc
	abandon  *time.Timer
	findings []api.WebFinding // nil until it has ended
}

// check answers an api.WebCheckQuery. A second check waits for the first.
func (g *group) check(_ context.Context, q api.WebCheckQuery) ([]api.WebFinding, error) {
	c, sockets := &g.checker, g.node.sockets.Load()
	if sockets == nil {
		return nil, errors.New("its ports are not open")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.id == q.ID && c.findings != nil {
		c.stop()
		return c.findings, nil
	}
	if c.ctx == nil || c.ctx.Err() != nil {
		c.start(g.ctx, g.newCheck(q, sockets))
	}
	if c.id == q.ID {
		c.abandon.Reset(checkAbandoned)
	}
	return nil, nil
}

// start is called with c.mu held.
func (c *checker) start(ctx context.Context, what check.Check) {
	ctx, stop := context.WithCancel(ctx)
	c.id, c.findings, c.ctx, c.stop, c.abandon = what.ID, nil, ctx, stop, time.AfterFunc(checkAbandoned, stop)
	go func() {
		findings := what.Run(ctx)
		c.mu.Lock()
		defer c.mu.Unlock()
		if ctx.Err() == nil {
			c.findings = findings
		}
	}()
}

func (g *group) newCheck(q api.WebCheckQuery, sockets *sockets) check.Check {
	cfg, account := g.node.cfg(), sockets.ua.Account()
	if q.Echo != "" && !strings.Contains(q.Echo, ":") {
		q.Echo = "sip:" + strings.ReplaceAll(q.Echo, "#", "%23") + "@" + account.Domain
	}
	return check.Check{
		WebCheckQuery: q, Phone: testPhone{g, sockets}, Server: sockets.account.Load().Server, Account: account.AOR(),
		Groups: g.env.State().AgentGroups(), Own: cfg.ownAgents(g.env.State()), Calls: q.Caller == g.env.Group.Home,
		Webhook: g.webhook, Mail: g.mail,
		Site: check.Site{
			URL: cfg.endpoint().Page, BalancerURL: cfg.BalancerURL, BalancerPort: cfg.BalancerPort, Origins: cfg.Origins, TURN: len(cfg.TURN) > 0,
			Address: cfg.Address, Media: netip.AddrPortFrom(cmp.Or(cfg.PublicAddress, cfg.Address), cfg.Port), TLS: cfg.TLS != nil, Trial: cfg.Trial,
		},
	}
}

// testPhone is the check.Phone of a proxy.
type testPhone struct {
	group   *group
	sockets *sockets
}

func (p testPhone) Registration() string { return p.sockets.registration.Load().(string) }

func (p testPhone) Register(ctx context.Context) {
	last := p.sockets.registeredAt.Load()
	p.sockets.ua.RegisterNow()
	for p.sockets.registeredAt.Load() == last && sleep(ctx, testFrame) {
	}
}

func (p testPhone) Ask(ctx context.Context, method string) check.Response {
	account := p.sockets.ua.Account()
	d := account.New(rand.Text(), "", account.AOR())
	account.Retarget(&d, "sip:"+account.Domain)
	m := account.Request(&d, method)
	m.Remove(sipmsg.Contact) // a REGISTER then only fetches the bindings (RFC 3261 §10.2.3)
	r, err := p.sockets.ua.Do(ctx, &d, m)
	if err != nil {
		return check.Response{}
	}
	return responseOf(r)
}

var q850Cause = regexp.MustCompile(`(?i)Q\.850\s*;\s*cause\s*=\s*(\d+)`)

func responseOf(r dialog.Response) check.Response {
	response := check.Response{Reason: dialog.Text(r.Reason(), 200)}
	if r.Source.IsValid() {
		response.Status = r.Status()
	}
	if m := q850Cause.FindStringSubmatch(strings.Join(slices.Collect(r.Named("Reason")), ",")); m != nil {
		response.Cause, _ = strconv.Atoi(m[1])
	}
	return response
}

func (p testPhone) Presence(ctx context.Context, uri string) (presence agents.Presence, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var first sync.Once
	p.sockets.ua.Subscribe(ctx, ua.Subscription{URI: uri, Event: "presence", Accept: "application/pidf+xml", Notify: func(body []byte, failure error) {
		first.Do(func() { presence, err = agents.ParsePresence(body), failure })
		cancel()
	}})
	first.Do(func() { err = errors.New("no NOTIFY arrives") })
	return presence, err
}

// tellForwarded answers check.ForwardedHeader.
func (s site) tellForwarded(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Header.Get(check.ForwardedHeader) == "":
	case r.Header.Get("X-Forwarded-For") == "":
		w.Header().Set(check.ForwardedHeader, check.ForwardedAbsent)
	case s.cfg().trusts(s.cfg().peer(socketOf(r))):
		w.Header().Set(check.ForwardedHeader, check.ForwardedTrusted)
	default:
		w.Header().Set(check.ForwardedHeader, check.ForwardedUntrusted)
	}
}
