package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/lab/echo"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/visitor"
	"bellwether/controller/api"
)

const (
	webGroup       = "echo"
	webTalk        = 2 * time.Second
	webCallTimeout = 30 * time.Second
	dialAttempts   = 4
	dialPause      = 300 * time.Millisecond
)

// addProxies gives the first nodes a web-call proxy each.
func addProxies(spec *localcluster.Spec, proxies int) {
	proxy := freePort(spec.Nodes, 8080)
	balancer := freePort(spec.Nodes, max(proxy+1, 8090))
	for i := range spec.Nodes {
		n := &spec.Nodes[i]
		if i < proxies {
			n.Workers = append(n.Workers, fmt.Sprint("w", i+1))
		}
		// The built-in visitors and the user's browser have one address.
		n.Setup = append(n.Setup, fmt.Sprintf("webcall: {port: %d, balancer_port: %d, visitor_calls: 0, visitor_rate: 0}", proxy, balancer))
	}
}

// freePort returns the first TCP port from usual on that is free at every node, or
// usual if none of the next hundred is.
func freePort(nodes []localcluster.NodeSpec, usual uint16) uint16 {
next:
	for port := usual; port < usual+100; port++ {
		for _, n := range nodes {
			l, err := net.Listen("tcp", netip.AddrPortFrom(n.Address, port).String())
			if err != nil {
				continue next
			}
			_ = l.Close()
		}
		return port
	}
	return usual
}

// web is the demo's agents and visitors.
type web struct {
	agents []*echo.Agent

	pages     []string // the URL of each node's page
	balancers []string // the WebSocket URL of each node

	mu         sync.Mutex
	ok, silent int
	failures   []string
}

// newWeb starts the agents, and waits until the proxies take calls.
func newWeb(ctx context.Context, c *localcluster.Cluster) (_ *web, err error) {
	first := c.Nodes[0]
	cfg, err := config.Load(first.ConfigFile())
	if err != nil {
		return nil, err
	}
	w := new(web)
	for _, n := range c.Nodes {
		host := netip.AddrPortFrom(n.Address, cfg.WebCall.BalancerPort).String()
		w.pages, w.balancers = append(w.pages, "http://"+host+"/"), append(w.balancers, "ws://"+host+"/ws")
	}
	defer func() {
		if err != nil {
			w.close()
		}
	}()
	group := api.NewAgentGroup(webGroup)
	group.CallsPerAgent = 10
	for _, name := range []string{"echo1", "echo2"} {
		agent, err := echo.Listen(name, first.Address)
		if err != nil {
			return nil, err
		}
		w.agents, group.Agents = append(w.agents, agent), append(group.Agents, agent.URI())
	}
	if err := first.Admin.PutAgentGroup(ctx, group, false); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	return w, c.WaitWebCalls(ctx)
}

func (w *web) close() {
	for _, agent := range w.agents {
		_ = agent.Close() // the demo is over
	}
}

// visitor returns the nth visitor, with a tone of its own.
func (w *web) visitor(n int) visitor.Visitor {
	return visitor.Visitor{
		URL: w.balancers[0], Local: netip.AddrFrom4([4]byte{127, 0, 0, 1}),
		Group: webGroup, From: fmt.Sprint("Visitor ", n+1), Hz: float64(1000 + 50*(n%20)),
	}
}

// call makes one call, which is judged to its end even if ctx ends, unless abort ends too.
func (w *web) call(ctx, abort context.Context, v visitor.Visitor) error {
	judging, cancel := context.WithTimeout(abort, webCallTimeout)
	defer cancel()
	c, err := w.dial(judging, v)
	if err != nil {
		return err
	}
	defer context.AfterFunc(abort, c.Drop)()
	if err = c.Echo(judging); err == nil {
		pause(ctx)
	}
	return cmp.Or(c.HangUp(), err)
}

// dial redials after a refused connection, as the widget does. A balancer does not move
// with its node's address, so each attempt goes to the next node.
func (w *web) dial(ctx context.Context, v visitor.Visitor) (*visitor.Call, error) {
	for attempt := 1; ; attempt++ {
		c, err := v.Dial(ctx)
		if !errors.Is(err, syscall.ECONNREFUSED) || attempt == dialAttempts {
			return c, err
		}
		v.URL = w.balancers[attempt%len(w.balancers)]
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(time.Duration(attempt) * dialPause):
		}
	}
}

func pause(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(webTalk):
	}
}

// callUntil has one visitor after the other call, and at least one.
func (w *web) callUntil(ctx, abort context.Context) {
	for n := 0; n == 0 || ctx.Err() == nil; n++ {
		err := w.call(ctx, abort, w.visitor(n))
		w.count(err)
		if n == 0 {
			w.leaveMessage(ctx)
		}
		if err != nil {
			pause(ctx)
		}
	}
}

// leaveMessage gives the list of missed calls a row. The demo does not judge it.
func (w *web) leaveMessage(ctx context.Context) {
	v := visitor.Visitor{URL: w.balancers[0], Group: webGroup, From: "Grace Ito", Subject: "Order 4711", Page: w.pages[0]}
	_ = v.Leave(ctx, visitor.Message{ID: "demo-message", Number: "+1 202 555 0123", Text: "Please call me back about my order."})
}

func (w *web) count(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if errors.Is(err, visitor.ErrSilent) {
		w.silent++
	}
	if err != nil {
		w.failures = append(w.failures, "a web call failed: "+err.Error())
	} else {
		w.ok++
	}
}

func (w *web) addTo(r *Result) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r.WebCallURL, r.WebCallsOK, r.WebCallsFailed, r.WebAudioOK = w.pages[0], w.ok, len(w.failures), w.ok > 0 && w.silent == 0
	r.Failures = append(r.Failures, w.failures[:min(len(w.failures), 3)]...)
}
