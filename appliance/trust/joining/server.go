package joining

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/appliance/trust/pki"
	"bellwether/controller/mesh"
)

const (
	maxNodes     = 64 // connections of nodes of the cluster at a time
	maxStrangers = 64 // of others
	maxOfSource  = 4  // of others, from one source
	maxRequests  = 16 // of a connection
	serveTime    = 10 * time.Second
)

// Server answers on a node that has the CA key.
type Server struct {
	Book    Book // in the CA's directory
	Node    string
	Domain  string // sip.domain, for the certificates
	Cluster Cluster
	Dial    func(ctx context.Context, addr, node, alpn string) (net.Conn, error)
	Log     *slog.Logger

	mu        sync.Mutex // nothing slow is done with it held
	failures  failures
	results   map[string]uint64
	known     int // connections that are served
	total     int
	strangers map[netip.Addr]int // total by source
}

// Results counts what was asked, by result: joined, renewed, and the codes of
// refusals.
func (s *Server) Results() map[string]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.results)
}

// Serve answers on l until ctx ends. Strangers that hold connections keep
// neither the cluster's nodes nor, from one address, other strangers out.
func (s *Server) Serve(ctx context.Context, l net.Listener) {
	var wg sync.WaitGroup
	defer wg.Wait()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		remote, err := netip.ParseAddrPort(c.RemoteAddr().String())
		known := mesh.PeerNode(c) != ""
		if err != nil || !s.enter(remote.Addr(), known) {
			_ = c.Close()
			continue
		}
		wg.Go(func() {
			defer s.leave(remote.Addr(), known)
			defer c.Close()
			defer context.AfterFunc(ctx, func() { _ = c.Close() })()
			s.serve(ctx, c, remote.Addr())
		})
	}
}

// enter counts a connection in, if there is room for it.
func (s *Server) enter(source netip.Addr, known bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	source = sourceOf(source)
	switch {
	case known && s.known >= maxNodes, !known && (s.total >= maxStrangers || s.strangers[source] >= maxOfSource):
		return false
	case known:
		s.known++
	default:
		if s.strangers == nil {
			s.strangers = make(map[netip.Addr]int)
		}
		s.total++
		s.strangers[source]++
	}
	return true
}

func (s *Server) leave(source netip.Addr, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if known {
		s.known--
		return
	}
	source = sourceOf(source)
	s.total--
	if s.strangers[source]--; s.strangers[source] == 0 {
		delete(s.strangers, source)
	}
}

func (s *Server) serve(ctx context.Context, c net.Conn, remote netip.Addr) {
	if err := c.SetDeadline(time.Now().Add(serveTime)); err != nil {
		return
	}
	for range maxRequests {
		var req request
		if err := receive(c, &req); err != nil {
			return
		}
		rep, err := s.answer(ctx, req, mesh.PeerNode(c), remote, time.Now())
		var refusal *Refusal
		switch {
		case errors.As(err, &refusal):
			s.count(refusal.Code)
			s.Log.Warn("join request refused", "remote", remote.String(), "node", clip(req.Node), "code", refusal.Code)
			rep = reply{Refused: refusal}
		case err != nil:
			s.count("failed")
			s.Log.Error("answer a request to join", "remote", remote.String(), "node", clip(req.Node), "err", err)
			rep = reply{Refused: &Refusal{Code: "failed", Text: fmt.Sprintf("the request failed; check the log of node %s", s.Node)}}
		}
		if send(c, rep) != nil || rep.Refused != nil {
			return
		}
	}
}

// clip keeps what a stranger says short and printable in the log.
func clip(s string) string {
	if !plain(s) {
		return ""
	}
	return s
}

func (s *Server) answer(ctx context.Context, req request, peer string, source netip.Addr, now time.Time) (reply, error) {
	switch req.Ask {
	case askClock:
		return reply{Time: now.UnixNano()}, nil
	case askJoin:
		return s.join(ctx, req, source, now)
	case askKey:
		return s.shareKey(ctx, peer)
	case askRenew:
		return s.renew(ctx, req, peer)
	}
	return reply{}, refusef("no_such_request", "the inviting node does not support this request; check that both machines run the same release")
}

func (s *Server) join(ctx context.Context, req request, source netip.Addr, now time.Time) (reply, error) {
	s.mu.Lock()
	allowed := s.failures.allowed(source, now)
	s.mu.Unlock()
	if !allowed {
		return reply{}, refusef("too_many", "the inviting node refused too many tokens from this address; wait for a minute")
	}
	token, err := s.Book.check(req, now)
	if err != nil {
		if refusal := new(Refusal); errors.As(err, &refusal) {
			s.mu.Lock()
			s.failures.add(source, now)
			s.mu.Unlock()
		}
		return reply{}, err
	}
	rep, err := s.enrol(ctx, req, token, now)
	if err != nil {
		return reply{}, err
	}
	s.count("joined")
	s.Log.Info("a node joined", "node", req.Node, "role", req.Role, "remote", source.String())
	return rep, nil
}

// renew certifies a new key of a node that shows a certificate which is good.
func (s *Server) renew(ctx context.Context, req request, peer string) (reply, error) {
	if peer == "" {
		return reply{}, refusef("no_certificate", "renewal requires the node's current certificate")
	}
	m := Latest(ctx, s.Cluster)
	if _, ok := m.Member(peer); !ok {
		return reply{}, refusef(notListed, "node %s is not a member of the cluster", peer)
	}
	ca, err := pki.LoadCA(s.Book.Dir)
	if err != nil {
		return reply{}, err
	}
	rep, err := s.certify(ca, req.CSR, m, peer)
	if err != nil {
		return reply{}, err
	}
	s.count("renewed")
	s.Log.Info("a certificate is renewed", "of", peer)
	return rep, nil
}

func (s *Server) count(result string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.results == nil {
		s.results = make(map[string]uint64)
	}
	s.results[result]++
}

func same(a, b []Member) bool {
	order := func(a, b Member) int { return strings.Compare(a.Name+" "+a.Addr, b.Name+" "+b.Addr) }
	return slices.Equal(slices.SortedFunc(slices.Values(a), order), slices.SortedFunc(slices.Values(b), order))
}

func differ(node string, list []Member, other string, others []Member) error {
	return refusef("controllers_differ", "node %s lists the controllers %s, node %s lists %s; set the same cluster.controllers on every node, then join again", node, Lists(list), other, Lists(others))
}

func addressOf(m Member) []netip.Addr {
	ap, err := netip.ParseAddrPort(m.Addr)
	if err != nil {
		return nil
	}
	return []netip.Addr{ap.Addr()}
}
