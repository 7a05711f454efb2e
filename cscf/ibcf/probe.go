package ibcf

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/netip"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua/dialog"
)

// servingPoll is the wait for a role that is starting, or has no lease.
const servingPoll = 100 * time.Millisecond

// unavailable is a failure after which the next server is tried (RFC 3263 §4.3).
type unavailable struct{ error }

// answer is the final response to a request outside a call.
type answer struct {
	*sipmsg.Message
	path path
}

// path changes when a registrar can no longer reach us as before.
type path struct {
	node   string
	conn   uint64
	public netip.AddrPort // our address as the server sees it (RFC 3581)
}

func (a answer) String() string {
	if a.Message == nil {
		return ""
	}
	return fmt.Sprintf("%d %.60q", a.Status(), a.Reason())
}

// exchange sends a request in the shard of key, and waits for its final response.
func (b *IBCF) exchange(ctx context.Context, trunk, key string, m *sipmsg.Message, flow sipmsg.Flow) (answer, error) {
	method, sent, answers := m.Method(), make(chan error, 1), make(chan answer, 1)
	m.Add(sipmsg.UserAgent, "Bellwether")
	m.SetBody("", nil)
	send := func(l *transaction.Layer, err error) {
		if sent <- err; err != nil || ctx.Err() != nil {
			return
		}
		l.Exchange(m, transaction.Peer{Flow: flow}, func(resp *sipmsg.Message, from transaction.Peer) {
			a := answer{resp, path{node: from.Flow.Node, conn: from.Flow.Conn}}
			if resp != nil {
				via, _ := resp.TopVia()
				a.path.public, _ = transaction.ResponseAddr(via)
			}
			answers <- a
		})
	}
	var retry, silence, timeout <-chan time.Time
	for b.env.Do(key, send); ; {
		select {
		case <-ctx.Done():
			return answer{}, ctx.Err()
		case <-retry:
			b.env.Do(key, send)
		case err := <-sent:
			if err != nil {
				retry = time.After(servingPoll)
			} else {
				silence, timeout = time.After(trunkstatus.SilentAfter), time.After(responseTimeout)
			}
		case <-silence:
			b.unheard(trunk, flow.Remote, method)
		case <-timeout:
			return answer{}, unavailable{fmt.Errorf("%s does not answer %s over %s within %v", flow.Remote, method, flow.Transport, responseTimeout)}
		case a := <-answers:
			if a.Message == nil {
				b.unheard(trunk, flow.Remote, method)
			} else {
				b.heard(trunk, method)
			}
			switch {
			case a.Message == nil && flow.Transport == sipmsg.TLS:
				return a, unavailable{fmt.Errorf("no TLS connection to %s; check the port, --ca and --client-cert, or see the log of node %s", flow.Remote, flow.Node)}
			case a.Message == nil:
				return a, unavailable{fmt.Errorf("no %s connection to %s", flow.Transport, flow.Remote)}
			case a.Status() == 503:
				return a, unavailable{fmt.Errorf("%s answers %s with %v", flow.Remote, method, a)}
			}
			return a, nil
		}
	}
}

// accountLeg has the headers of a trunk's OPTIONS and REGISTER.
func (b *IBCF) accountLeg(t *state.Trunk, flow sipmsg.Flow, callID string) *leg {
	user := cmp.Or(t.User, t.Number, "bellwether")
	account := nameAddr("", sipURI(user, domainOf(t)))
	return &leg{Contact: b.contact(t, user, flow), Dialog: dialog.Dialog{
		CallID: callID, From: account, To: account, LocalTag: rand.Text()[:12], Target: serverURI(t, ""), Routes: preloadedRoutes(t),
	}}
}

// probe sends OPTIONS. Any response but 503 shows that the server is up.
func (b *IBCF) probe(ctx context.Context, t *state.Trunk, flow sipmsg.Flow) (answer, error) {
	g := b.accountLeg(t, flow, rand.Text())
	g.To = nameAddr("", "sip:"+domainOf(t))
	m := g.NewRequest("OPTIONS", 1, g.Contact)
	m.Add(sipmsg.Contact, g.Contact)
	return b.exchange(ctx, t.Name, m.CallID(), m, flow)
}
