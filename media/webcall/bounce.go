package webcall

import (
	"bytes"
	"context"
	"crypto/rand"
	"maps"
	"time"

	"bellwether/cscf/role"
	sipua "bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/call"
)

const (
	// bounceInterval, for each sender, also ends the exchange with an automatic reply.
	bounceInterval = 10 * time.Second
	maxBounces     = 100 // in that time
)

// bounce tells a sender that a MESSAGE has reached no visitor. Asterisk accepts a MESSAGE before it
// passes it on, so the sender never sees the proxy's response.
type bounce struct {
	To     sender `json:"to"`
	Reason string `json:"reason"`
}

// bounce leaves it to one proxy, since each may have had a copy of the MESSAGE.
func (c *chatRouter) bounce(r dialog.Request, b bounce) {
	contentType, body := dialog.Content(r.Message)
	if proxies := served(c.State()); len(proxies) > 0 && contentType == "text/plain" && !bytes.Contains(body, []byte(call.BouncePrefix)) {
		ctx, cancel := context.WithTimeout(c.ctx, queryTimeout)
		defer cancel()
		_, _ = role.Ask(ctx, c.Query.To(proxies[0].ID), BounceQuery, b) // the log has the refusal
	}
}

// sendBounce answers BounceQuery. Only a sender at the proxy's server is told.
func (n *node) sendBounce(ctx context.Context, b bounce) bool {
	s := n.sockets.Load()
	if s == nil || !s.ua.IsServer(b.To.Source) || sipua.UserOf(b.To.URI) == s.account.Load().User || !n.mayBounce(b.To.URI) {
		return false
	}
	d := s.ua.Account().New(rand.Text(), "", b.To.URI)
	m := s.ua.Account().Request(&d, "MESSAGE")
	m.SetBody("text/plain;charset=UTF-8", []byte(call.BouncePrefix+b.Reason))
	go func() { _, _ = s.ua.Do(ctx, &d, m) }()
	return true
}

func (n *node) mayBounce(uri string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.bounced, func(_ string, at time.Time) bool { return time.Since(at) > bounceInterval })
	if _, told := n.bounced[uri]; told || len(n.bounced) == maxBounces {
		return false
	}
	if n.bounced == nil {
		n.bounced = map[string]time.Time{}
	}
	n.bounced[uri] = time.Now()
	return true
}
