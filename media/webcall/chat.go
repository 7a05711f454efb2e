package webcall

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/call"
)

const (
	// chatTimeout is how long a MESSAGE waits for a takeover; less than its sender does (Timer F).
	chatTimeout = 25 * time.Second
	chatRetry   = 100 * time.Millisecond
	maxChats    = 1024 // MESSAGEs that are being routed
	maxChatsOf  = 256  // from one host
)

// sender is who has sent a MESSAGE outside a dialog.
type sender struct {
	URI    string     `json:"uri"`
	Source netip.Addr `json:"source"`
}

// chat is a MESSAGE on its way to the proxy that has the call.
type chat struct {
	Call    string     `json:"call"`
	Message []byte     `json:"message"`
	Doubt   call.Doubt `json:"doubt,omitzero"`
}

// chatRouter passes a MESSAGE outside a dialog to the visitor whom its sender talks to. The SIP
// system sends it to any of the proxies, or to all.
type chatRouter struct {
	ctx context.Context
	role.Process
	refusals rate.Sometimes

	mu     sync.Mutex
	last   map[sender]chan struct{} // closed when the sender's last MESSAGE is answered
	total  int
	byHost map[netip.Addr]int
}

func newChatRouter(ctx context.Context, p role.Process) *chatRouter {
	return &chatRouter{
		ctx: ctx, Process: p, refusals: rate.Sometimes{First: 5, Interval: time.Minute},
		last: map[sender]chan struct{}{}, byHost: map[netip.Addr]int{},
	}
}

// route answers a MESSAGE.
func (c *chatRouter) route(r dialog.Request) {
	ctx, cancel := context.WithTimeout(c.ctx, chatTimeout)
	defer cancel()
	address, _ := r.From()
	from := sender{address.URI, r.Source}
	done := c.takeTurn(from)
	if done == nil {
		r.Reply(503)
		return
	}
	defer done()
	response, err := c.deliver(ctx, from, r)
	switch {
	case err != nil:
		response = r.Response(480, "", "")
	case response.Status() == 413:
		err = errors.New("the message is too long")
	case response.Status() == 480:
		err = errors.New("the visitor is not connected")
	}
	if r.Respond(response); err == nil {
		return
	}
	c.refusals.Do(func() {
		c.Log.Warn("a chat message reaches no visitor", "from", dialog.Text(from.URI, 100), "source", from.Source, "err", err)
	})
	c.bounce(r, bounce{from, err.Error()})
}

// deliver returns the response of the sender's call. While a proxy that may have the call is
// silent, it tries again; the call takes a repeated MESSAGE once.
func (c *chatRouter) deliver(ctx context.Context, from sender, r dialog.Request) (*sipmsg.Message, error) {
	to, doubt, err := c.find(ctx, from)
	for errors.Is(err, errMoving) && sleep(ctx, chatRetry) {
		to, doubt, err = c.find(ctx, from)
	}
	if err != nil {
		return nil, err
	}
	response, err := role.Ask(ctx, c.Query.To(to.Proxy), ChatQuery, chat{to.Call, r.Bytes(), doubt})
	if err != nil {
		return nil, errMoving
	}
	return sipmsg.Parse(response)
}

// takeTurn waits for the sender's earlier MESSAGEs. It returns nil if too many wait.
func (c *chatRouter) takeTurn(from sender) (done func()) {
	c.mu.Lock()
	if c.total == maxChats || c.byHost[from.Source] == maxChatsOf {
		c.mu.Unlock()
		return nil
	}
	before, own := c.last[from], make(chan struct{})
	c.last[from] = own
	c.total++
	c.byHost[from.Source]++
	if c.mu.Unlock(); before != nil {
		<-before
	}
	return func() {
		close(own)
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.total--; c.last[from] == own {
			delete(c.last, from)
		}
		if c.byHost[from.Source]--; c.byHost[from.Source] == 0 {
			delete(c.byHost, from.Source)
		}
	}
}

// find returns the only call of a sender. It fails with errMoving if that is not known yet.
func (c *chatRouter) find(ctx context.Context, from sender) (recipient, call.Doubt, error) {
	proxies := slices.DeleteFunc(slices.Collect(c.State().Groups()), func(g state.Group) bool { return g.Kind != state.WebCall })
	parts, errs := make([][]recipient, len(proxies)), make([]error, len(proxies))
	var wg sync.WaitGroup
	for i, g := range proxies {
		if errs[i] = errMoving; g.Serving != "" {
			wg.Go(func() {
				ctx, cancel := context.WithTimeout(ctx, queryTimeout)
				defer cancel()
				parts[i], errs[i] = role.Ask(ctx, c.Query.To(g.ID), SenderQuery, from)
			})
		}
	}
	wg.Wait()
	to, doubt, err := choose(slices.Concat(parts...))
	switch {
	case errors.Join(errs...) == nil, errors.Is(err, errSeveralCalls), err == nil && c.onlyCall(ctx, to.Agent):
	default:
		err = errMoving
	}
	return to, doubt, err
}

// onlyCall reports whether the dispatcher knows of no second call of an agent.
func (c *chatRouter) onlyCall(ctx context.Context, agent string) bool {
	proxies := served(c.State())
	if len(proxies) == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	calls, err := role.Ask(ctx, c.Query.To(proxies[0].ID), CallsOfQuery, agent)
	return err == nil && calls <= 1
}

// receiveChat answers ChatQuery.
func (g *group) receiveChat(_ context.Context, c chat) ([]byte, error) {
	m, err := sipmsg.Parse(c.Message)
	if err != nil {
		return nil, err
	}
	if !g.restored.Load() {
		return nil, errMoving
	}
	responses := make(chan *sipmsg.Message, 1)
	r := dialog.Request{Message: m, Respond: func(response *sipmsg.Message) { responses <- response }}
	if s := g.node.session(c.Call); s != nil {
		s.request(r, func(to *call.Call, r dialog.Request) { to.MessageOutside(r, c.Doubt) })
	} else {
		r.Reply(480)
	}
	select {
	case response := <-responses:
		if response.Status() != 503 && g.ctx.Err() == nil {
			return response.Bytes(), nil
		}
	case <-time.After(queryTimeout):
	}
	return nil, errMoving
}
