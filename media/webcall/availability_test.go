package webcall

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/balance"
)

// twoProxies is a cluster whose proxies give one availability, unless they are unplugged.
type twoProxies struct {
	role.Cluster
	st           *state.State
	availability availability
	unplugged    atomic.Uint32 // a group
	queries      atomic.Int32
}

func newTwoProxies(t *testing.T, groups ...state.AgentGroup) *twoProxies {
	t.Helper()
	commands := []state.Command{{Init: &state.Init{ClusterID: "c", Name: "c", Secret: make([]byte, 32)}}}
	for _, i := range []string{"1", "2"} {
		commands = append(commands,
			state.Command{PutNode: &state.Node{Name: "n" + i, ClusterAddr: "10.0.0." + i + ":7400", Service: netip.MustParseAddr("10.0.0.2" + i)}},
			state.Command{PutWorker: &state.Worker{ID: "w" + i, Kind: state.WebCall, Node: "n" + i}},
			state.Command{Set: &state.Set{Name: state.WebCallNodeSetting + "n" + i, Value: `{"page":"https://n` + i + `.test:8080/"}`}})
	}
	for _, g := range groups {
		put, _ := g.Put()
		commands = append(commands, put)
	}
	st, results := state.New().Apply(1, commands)
	for _, r := range results {
		if err := r.Check(); err != nil {
			t.Fatal(err)
		}
	}
	return &twoProxies{st: st}
}

func (c *twoProxies) State() *state.State { return c.st }

func (c *twoProxies) Query(ctx context.Context, id state.GroupID, q []byte) ([]byte, error) {
	if c.queries.Add(1); c.unplugged.Load() == id {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if strings.Contains(string(q), "load") {
		return []byte("0"), nil
	}
	return json.Marshal(c.availability)
}

// site returns a function that gets /config with a query, and a header if one is given.
func (c *twoProxies) site() func(query string, header ...string) pageConfig {
	cfg := Config{Origins: []string{"https://shop.test"}, BalancerURL: "https://call.test/"}
	s := site{cfg: func() Config { return cfg }, state: c.State, query: c.Query, cache: &availabilityCache{}, log: slog.New(slog.DiscardHandler)}
	return func(query string, header ...string) (body pageConfig) {
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "https://n1.test:8090/config?"+query, nil)
		if header != nil {
			r.Header.Set(header[0], header[1])
		}
		s.config(w, r)
		_ = json.Unmarshal(w.Body.Bytes(), &body)
		return body
	}
}

func TestAPageLearnsWhetherAnybodyIsThere(t *testing.T) {
	const alice = "sip:alice@pbx.test"
	sales := state.NewAgentGroup("sales", alice)
	sales.Direct, sales.Voicemail = true, "sip:box@pbx.test"
	for _, tt := range []struct {
		name, query string
		expected    agents.Availability
		outage      string
		want        string
		voicemail   bool
	}{
		{"an agent is free", "group=sales", agents.Rings, "", "available", true},
		{"the visitor would queue", "group=sales", agents.Queues, "", "busy", true},
		{"the queue is full", "group=sales", agents.QueueFull, "", "away", true},
		{"one agent is absent", "agent=" + alice, agents.Rings, "", "away", true},
		{"the server is down, and its voicemail with it", "group=sales", agents.Rings, "down", "away", false},
		{"the dispatcher lacks a new group", "group=sales", "", "", "", true},
		{"there is no such group", "group=%00", agents.Rings, "down", "", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newTwoProxies(t, sales)
				c.availability = availability{readiness{Outage: tt.outage}, map[string]map[string]agents.Availability{"sales": {"": tt.expected, alice: agents.NoAgent}}}
				if got := c.site()(tt.query); got.Availability != tt.want || got.Voicemail != tt.voicemail {
					t.Errorf("got %+v", got)
				}
			})
		})
	}
}

func TestAGroupOpensOnTheSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // from Saturday, 1 January 2000
		g := state.NewAgentGroup("default", "sip:alice@pbx.test")
		g.Hours, g.Timezone = "mon-fri 09:00-17:00", "Asia/Kolkata"
		get := newTwoProxies(t, g).site()
		opens := get("").Opens
		time.Sleep(time.Until(opens) - time.Second)
		if got := get(""); got.Availability != "closed" || got.Opens.Format(time.RFC3339) != "2000-01-03T09:00:00+05:30" {
			t.Errorf("before: %+v", got)
		}
		time.Sleep(time.Second)
		if got := get(""); got.Availability == "closed" || !got.Opens.IsZero() {
			t.Errorf("after: %+v", got)
		}
	})
}

func TestPageViewsShareAQueryAndOutlastTheDispatcher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTwoProxies(t, state.NewAgentGroup("default", "sip:alice@pbx.test"))
		c.availability.readiness = readiness{Outage: "down", Messages: true}
		get := c.site()
		for _, want := range []string{"away", ""} {
			var wg sync.WaitGroup
			start := time.Now()
			for range 100 {
				wg.Go(func() {
					if got := get(""); got.Availability != want || !got.Messages || time.Since(start) > availabilityWait {
						t.Errorf("got %+v after %v, want %q", got, time.Since(start), want)
					}
				})
			}
			wg.Wait()
			if n := c.queries.Swap(0); n != 1 {
				t.Errorf("%d queries", n)
			}
			c.unplugged.Store(served(c.st)[0].ID)
			time.Sleep(queryTimeout)
		}
	})
}

func TestOneProxyThatReachesTheServerIsEnough(t *testing.T) {
	st := newTwoProxies(t).st
	w1, w2, down := open(st)["n1"], open(st)["n2"], readiness{Outage: "down"}
	for _, reported := range []map[state.GroupID]readiness{nil, {w1: down}, {w2: down}, {w1: down, w2: down}} {
		if got := bestOf(st, reported); (got == down) != (len(reported) == 2) {
			t.Errorf("%v: got %+v", reported, got)
		}
	}
}

func TestAPageGetsOnlyFallbacksThatAcceptIt(t *testing.T) {
	get, both := newTwoProxies(t).site(), []string{"https://n1.test:8080/", "https://n2.test:8080/"}
	for header, want := range map[string][]string{
		"Origin https://shop.test": both, "Referer https://call.test/?group=sales": both,
		"Origin https://other.test": nil, "Referer https://n1.test:8090/": nil,
	} {
		if got := get("", strings.Fields(header)...).Balancers; !slices.Equal(got, want) {
			t.Errorf("%s: got %q", header, got)
		}
	}
}

func TestAPageLearnsAtOnceThatItMayNotCall(t *testing.T) {
	get := newTwoProxies(t).site()
	if got := get("", "Origin", "https://other.test").Problem; !strings.Contains(got, "the origin https://other.test is not allowed") {
		t.Errorf("a foreign page is told %q", got)
	}
	if got := get("group=sails", "Origin", "https://shop.test").Problem; !strings.Contains(got, "no such agent group") {
		t.Errorf("a page with an unknown group is told %q", got)
	}
}

func TestNobodyIsSentToAProxyThatWasJustUnplugged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTwoProxies(t)
		b := &balancer{cluster: c, counts: balance.New(balance.LeastConnection, rand.New(rand.NewPCG(1, 2)))}
		b.poll(t.Context())
		dead, start := open(c.st)["n1"], time.Now()
		c.unplugged.Store(dead)
		for range 20 {
			if id, ok := b.pick(); !ok || id == dead || time.Since(start) > confirmWait {
				t.Errorf("got %d, %v after %v", id, ok, time.Since(start))
			}
		}
		time.Sleep(pollInterval)
		c.unplugged.Store(0)
		b.poll(t.Context())
		first, _ := b.pick()
		if second, _ := b.pick(); first == second {
			t.Error("a proxy that is back gets no call")
		}
	})
}

func TestTheTagNamesAnAddressThatMoves(t *testing.T) {
	st := newTwoProxies(t).st
	cfg := Config{Node: "n1", Address: netip.MustParseAddr("10.0.0.1"), Port: 8080, BalancerPort: 8090, OnServiceAddresses: true}
	for _, tt := range []struct{ page, configured, want string }{
		{"http://10.0.0.1:8080/", "", "http://10.0.0.21:8090/"},
		{"https://203.0.113.1:8090/", "", "https://203.0.113.1:8090/"},
		{"https://10.0.0.1:8443/call/", "", "https://10.0.0.1:8443/call/"},
		{"https://n1.test:8080/", "https://call.test:8090/", "https://call.test:8090/"},
	} {
		cfg.BalancerURL = tt.configured
		if got := cfg.scriptBase(st, tt.page); got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

// toServiceAddress is a connection from a host of 10.0.0.0/24 to 10.0.0.21.
type toServiceAddress struct {
	net.Conn
	from byte
}

func (toServiceAddress) LocalAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 21)} }

func (c toServiceAddress) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, c.from)} }

func TestAReverseProxyOfThisMachineIsTrustedAtAServiceAddress(t *testing.T) {
	cfg := Config{Address: netip.MustParseAddr("10.0.0.1"), TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}
	for from, want := range map[byte]string{1: "192.0.2.1", 21: "192.0.2.1", 22: "10.0.0.22"} {
		if got := fmt.Sprint(cfg.visitorAddress(cfg.peer(toServiceAddress{from: from}), []string{"192.0.2.1"})); got != want {
			t.Errorf("from host %d the visitor is %s, want %s", from, got, want)
		}
	}
}
