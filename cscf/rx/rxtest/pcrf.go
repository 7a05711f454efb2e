// Package rxtest is a stand-in PCRF for tests. It records the requests of Rx, and works in a
// testing/synctest bubble.
//
// It has no Gx. Like Open5GS, it takes a session's requests from any node, sends an ASR to the
// sender of the last AAR and with its own realm as the destination, and answers the STR of an
// unknown session with 5012. It fails only on request.
package rxtest

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"bellwether/cscf/diameter"
)

// The PCRF's Origin-Host and Origin-Realm.
const (
	Host  = "pcrf.epc.test"
	Realm = "epc.test"
)

const application = 16777236

var identity = diameter.Identity{Host: Host, Realm: Realm}

// Request is an AAR or an STR; Name tells which.
type Request struct {
	*diameter.Message
	At              time.Time
	Session, Origin string
	Phone           netip.Addr // also in the STR of a known session
	Flows           []string   // all Flow-Descriptions
}

// PCRF is safe for concurrent use.
type PCRF struct {
	node *diameter.Node

	mu       sync.Mutex
	requests []Request
	sessions map[string]Request
	decide   func(Request) diameter.Result
	silent   bool
}

// Start serves the nodes with these Origin-Hosts, such as n1.ims.test, until the test ends.
func Start(t testing.TB, l net.Listener, hosts ...string) *PCRF {
	p := &PCRF{sessions: map[string]Request{}}
	cfg := diameter.Config{Identity: identity, Application: application, Handle: p.handle, Watchdog: 30 * time.Second}
	anywhere := []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
	for _, host := range hosts {
		cfg.Peers = append(cfg.Peers, diameter.Peer{Host: host, Accept: anywhere, Commands: []diameter.Command{diameter.AA, diameter.SessionTermination}})
	}
	p.node = diameter.NewNode(cfg)
	var wg sync.WaitGroup
	wg.Go(func() { p.node.Serve(t.Context(), l) })
	t.Cleanup(wg.Wait)
	return p
}

// Decide has fn choose the result of each AAR; nil grants all.
func (p *PCRF) Decide(fn func(Request) diameter.Result) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.decide = fn
}

// Refuse answers each AAR with a result.
func (p *PCRF) Refuse(result diameter.Result) {
	p.Decide(func(Request) diameter.Result { return result })
}

// Silence has the PCRF ignore requests, though not watchdogs.
func (p *PCRF) Silence(on bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.silent = on
}

// Requests returns the requests that were answered, in order.
func (p *PCRF) Requests() []Request {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.requests)
}

// Sessions returns the last granted AAR of each open session, ordered by the phones' addresses.
func (p *PCRF) Sessions() []Request {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.SortedFunc(maps.Values(p.sessions), func(a, b Request) int { return a.Phone.Compare(b.Phone) })
}

// Send sends an ASR or a RAR for the session of an AAR.
func (p *PCRF) Send(ctx context.Context, aar Request, command diameter.Command, avps ...diameter.AVP) (diameter.Result, error) {
	answer, err := p.node.Request(ctx, []string{aar.Origin}, &diameter.Message{
		Flags: diameter.FlagRequest | diameter.FlagProxiable, Command: command, Application: application,
		AVPs: append(diameter.AVPs{
			diameter.SessionID.Text(aar.Session), diameter.OriginHost.Text(Host), diameter.OriginRealm.Text(Realm),
			diameter.DestinationRealm.Text(Realm), diameter.DestinationHost.Text(aar.Origin), diameter.AuthApplicationID.Uint32(application),
		}, avps...),
	})
	if err != nil {
		return 0, fmt.Errorf("ask %s: %w", aar.Origin, err)
	}
	return answer.Result(), nil
}

func (p *PCRF) handle(ctx context.Context, _ string, m *diameter.Message) *diameter.Message {
	r := Request{Message: m, At: time.Now(), Session: m.Text(diameter.SessionID), Origin: m.Text(diameter.OriginHost), Phone: m.FramedAddress()}
	for component := range m.All(diameter.MediaComponentDescription) {
		for sub := range component.Group().All(diameter.MediaSubComponent) {
			for flow := range sub.Group().All(diameter.FlowDescription) {
				r.Flows = append(r.Flows, string(flow.Data))
			}
		}
	}
	result, answered := p.take(r)
	if !answered {
		select {
		case <-ctx.Done():
		case <-time.After(time.Minute):
		}
	}
	return identity.Answer(m, result, diameter.AuthApplicationID.Uint32(application))
}

func (p *PCRF) take(r Request) (result diameter.Result, answered bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	result = diameter.Success
	switch last, known := p.sessions[r.Session]; {
	case p.silent:
		return diameter.TooBusy, false
	case r.Command == diameter.AA:
		if p.decide != nil {
			result = p.decide(r)
		}
		if result.OK() {
			p.sessions[r.Session] = r
		}
	case known:
		r.Phone = last.Phone
		delete(p.sessions, r.Session)
	default:
		result = diameter.UnableToComply
	}
	p.requests = append(p.requests, r)
	return result, true
}
