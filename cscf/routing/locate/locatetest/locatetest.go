// Package locatetest is a name server on loopback whose queries fail on demand, for tests.
//
// Its resolver reaches no other server, and reads no file of the machine. Start it outside a
// synctest bubble; inside one, a query without an answer takes only virtual time.
package locatetest

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"

	"bellwether/cscf/routing/locate"
)

// Fault is what becomes of a query.
type Fault string

// The faults. The text of one in Faults is part of the error that it causes.
const (
	None      Fault = ""
	ServFail  Fault = "SERVFAIL"
	Refused   Fault = "REFUSED"
	Timeout   Fault = "timeout"
	Truncated Fault = "truncated" // and TCP is closed without an answer
	OnlyTCP   Fault = "only TCP"  // truncated, and TCP has the answer
	Once      Fault = "once"      // SERVFAIL for one query
)

// Faults are those that leave a query without an answer.
var Faults = []Fault{ServFail, Refused, Timeout, Truncated}

// Server is a name server.
type Server struct {
	Resolver *locate.System

	t       testing.TB
	mu      sync.Mutex
	records []dns.RR
	fault   Fault
	failing string
}

// Start serves an empty zone until the test ends.
func Start(t testing.TB) *Server {
	s, dir := &Server{t: t}, t.TempDir()
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	s.must(err)
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	for _, server := range []*dns.Server{{PacketConn: udp}, {Listener: tcp}} {
		started := make(chan struct{})
		server.Handler, server.NotifyStartedFunc = dns.HandlerFunc(s.serve), func() { close(started) }
		go func() { _ = server.ActivateAndServe() }()
		<-started
		t.Cleanup(func() { _ = server.Shutdown() })
	}
	s.Resolver = &locate.System{ResolvConf: filepath.Join(dir, "resolv.conf"), HostsFile: filepath.Join(dir, "hosts")}
	s.must(os.WriteFile(s.Resolver.ResolvConf, []byte("nameserver 127.0.0.1\nsearch office.test\n"), 0o600))
	s.Resolver.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		if network == "tcp" {
			return net.DialTCP(network, nil, tcp.Addr().(*net.TCPAddr))
		}
		c, err := net.DialUDP(network, nil, udp.LocalAddr().(*net.UDPAddr))
		return &conn{c, s, ctx.Done()}, err
	}
	return s
}

func (s *Server) must(err error) {
	if err != nil {
		s.t.Fatal(err)
	}
}

// Zone replaces the records by those of a zone file, and ends any fault.
func (s *Server) Zone(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.records, s.fault = nil, None
	for line := range strings.Lines(text) {
		rr, err := dns.NewRR(strings.TrimSpace(line))
		if s.must(err); rr != nil {
			s.records = append(s.records, rr)
		}
	}
}

// Hosts writes the resolver's hosts file.
func (s *Server) Hosts(text string) { s.must(os.WriteFile(s.Resolver.HostsFile, []byte(text), 0o600)) }

// Fail applies a fault to the queries of a type, such as "SRV", or of a type and name, such as
// "A one.test.". "" is every query.
func (s *Server) Fail(queries string, f Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failing, s.fault = queries, f
}

func (s *Server) faultOf(q dns.Question) Fault {
	s.mu.Lock()
	defer s.mu.Unlock()
	if kind := dns.TypeToString[q.Qtype]; s.failing == "" || s.failing == kind || s.failing == kind+" "+q.Name {
		return s.fault
	}
	return None
}

func (s *Server) serve(w dns.ResponseWriter, query *dns.Msg) {
	reply, q, udp := new(dns.Msg).SetReply(query), query.Question[0], w.LocalAddr().Network() == "udp"
	reply.Authoritative = true
	switch f := s.faultOf(q); {
	case f == Timeout:
		return
	case f == Once:
		s.Fail("", None)
		reply.Rcode = dns.RcodeServerFailure
	case f == ServFail || f == Refused:
		reply.Rcode = dns.StringToRcode[string(f)]
	case f != None && udp:
		reply.Truncated = true
	case f == Truncated:
		_ = w.Close()
		return
	default:
		s.answer(reply, q)
	}
	_ = w.WriteMsg(reply)
}

func (s *Server) answer(reply *dns.Msg, q dns.Question) {
	s.mu.Lock()
	defer s.mu.Unlock()
	reply.Rcode = dns.RcodeNameError
	for _, rr := range s.records {
		if h := rr.Header(); h.Name == q.Name {
			if reply.Rcode = dns.RcodeSuccess; h.Rrtype == q.Qtype {
				reply.Answer = append(reply.Answer, dns.Copy(rr))
			}
		}
	}
}

// conn waits on a channel for an answer that will not come: a socket would stop virtual time.
type conn struct {
	*net.UDPConn
	server *Server
	done   <-chan struct{}
}

// Write drops a query that is to time out. Nothing waits for the server to read such queries,
// so they could fill its socket, or meet a later fault.
func (c *conn) Write(b []byte) (int, error) {
	if query := new(dns.Msg); query.Unpack(b) == nil && c.server.faultOf(query.Question[0]) == Timeout {
		<-c.done
		return len(b), nil
	}
	return c.UDPConn.Write(b)
}
