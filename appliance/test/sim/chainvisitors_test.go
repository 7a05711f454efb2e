//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/sim/chain"
	"bellwether/appliance/test/sim/webpage"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/media/webcall/protocol"
)

var _ chain.WebStage = (*chainStage)(nil)

//test:long
func TestFixedChainsWithVisitors(t *testing.T) { playChains(t, chain.DrawWithVisitors, 1, 12) }

// openSite adds the agent group, for which the operator makes no account, and the visitors' machines.
func (s *chainStage) openSite() {
	web := s.site[chain.Web]
	g := api.NewAgentGroup("default", web.List("agents", chain.Group)...)
	g.Confirm, g.Presence = web.Has("confirm"), web.Has("presence")
	if web.Has("ring-all") {
		g.Strategy = "ring-all"
	}
	if web.Has("voicemail") {
		g.Voicemail = chain.OwnMailbox + "21"
	}
	if web.Has("no-queue") {
		g.MaxQueue = 0
	}
	s.must(s.admin.PutAgentGroup(s.t.Context(), g, false))
	s.await("the proxies are registered", func() error {
		status, err := s.admin.WebCalls(s.t.Context())
		if len(status.Proxies) < min(s.nodes, 2) || slices.ContainsFunc(status.Proxies, func(p api.WebProxy) bool { return p.Registration != "registered" }) {
			return errors.Join(err, fmt.Errorf("they are %+v", status.Proxies))
		}
		return nil
	})
	for i, name := range chain.Visitors {
		at := netip.AddrFrom4([4]byte{198, 51, 100, byte(200 + i)})
		if s.private {
			at = lanAddress(200 + i)
		}
		s.hosts[name] = s.net.AddHost(at)
		s.parties = append(s.parties, s.hosts[name])
	}
}

// page returns the last one of a visitor, or nil.
func (s *chainStage) page(visitor string) *webpage.Page {
	for _, p := range slices.Backward(s.pages) {
		if p.Visit().Visitor == visitor {
			return p
		}
	}
	return nil
}

func (s *chainStage) proxyAddress(n *node) string {
	return netip.AddrPortFrom(n.cfg.WebCallAddress(), n.cfg.WebCall.Port).String()
}

// proxyOf returns the node that has a visitor's call, or will get it.
func (s *chainStage) proxyOf(visitor string) *node {
	if p := s.page(visitor); p != nil && !p.Visit().Over {
		return s.all[slices.IndexFunc(s.all, func(n *node) bool { return s.proxyAddress(n) == p.Proxy() })]
	}
	return s.all[slices.Index(chain.Visitors, visitor)%min(s.nodes, 2)]
}

func (s *chainStage) beginVisit(a chain.Action) {
	if a.Verb != "call" && a.Verb != "chat" {
		s.page(a.Party).Do(a)
		return
	}
	name := fmt.Sprint(a.Party, "-", len(s.pages))
	proxies := []string{s.proxyAddress(s.proxyOf(a.Party))}
	for _, n := range s.all[:min(s.nodes, 2)] {
		proxies = append(proxies, s.proxyAddress(n))
	}
	s.pages = append(s.pages, webpage.Open(webpage.Config{
		Machine: machine.Machine{Virtual: s.hosts[a.Party].Start(name)}, Proxies: proxies,
		Visit: chain.Visit{Name: name, Visitor: a.Party, Chat: a.Verb == "chat"},
		Trace: func(sent bool, m protocol.Message) {
			if m.Frame == nil && m.Type != protocol.KeepAlive {
				s.mu.Lock()
				defer s.mu.Unlock()
				text := strings.Join(strings.Fields(fmt.Sprintln(m.Type, m.Code, m.Agent, m.Answerer, m.Reason, m.Text)), " ")
				s.ladder = append(s.ladder, fmt.Sprintf("%8.3f %8s %s %s", time.Since(s.began).Seconds(), name, map[bool]string{true: "->", false: "<-"}[sent], text))
			}
		},
	}))
}

func (s *chainStage) Visits() (all []chain.Visit) {
	for _, p := range s.pages {
		all = append(all, p.Visit())
	}
	return all
}

func (s *chainStage) Missed() (rows []chain.MissedRow, err error) {
	page, err := s.admin.MissedCalls(s.t.Context(), api.MissedCallQuery{})
	for _, m := range page.Calls {
		rows = append(rows, chain.MissedRow{Name: m.Name, Message: !m.MessageAt.IsZero()})
	}
	return rows, err
}

func (s *chainStage) Lines() (written, received []string) {
	for _, a := range s.agents {
		w, r := a.Lines()
		written, received = append(written, w...), append(received, r...)
	}
	return written, received
}

func (s *chainStage) FaultNames() []string { return chainFaults().Cluster }
