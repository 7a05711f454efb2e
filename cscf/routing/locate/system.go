package locate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"
)

const (
	rounds      = 2                      // how often each name server is asked
	resendAfter = 500 * time.Millisecond // of silence, the next one is asked as well
	maxDatagram = 1232
)

var errTimeout = errors.New("timeout of the name server")

// System is the machine's resolver. Package net has no NAPTR query, and hides the failure of an
// A query if the AAAA query succeeds. The zero value is ready.
type System struct {
	ResolvConf, HostsFile string                                                            // "": those in /etc
	Dial                  func(ctx context.Context, network, addr string) (net.Conn, error) // nil: net.Dialer's
}

func (s *System) config() *dns.ClientConfig {
	conf, err := dns.ClientConfigFromFile(cmp.Or(s.ResolvConf, "/etc/resolv.conf"))
	if err != nil {
		conf = &dns.ClientConfig{Port: "53", Ndots: 1}
	}
	if len(conf.Servers) == 0 { // the defaults of resolv.conf(5)
		conf.Servers = []string{"127.0.0.1", "::1"}
	}
	if len(conf.Search) == 0 {
		name, _ := os.Hostname()
		if _, domain, _ := strings.Cut(name, "."); domain != "" {
			conf.Search = []string{domain}
		}
	}
	return conf
}

// LookupNAPTR implements DNS.
func (s *System) LookupNAPTR(ctx context.Context, name string) (records []NAPTR, err error) {
	answer, err := s.search(ctx, name, dns.TypeNAPTR)
	for _, rr := range answer {
		if r, ok := rr.(*dns.NAPTR); ok && strings.EqualFold(r.Flags, "s") {
			records = append(records, NAPTR{r.Order, r.Preference, r.Service, r.Replacement})
		}
	}
	return records, err
}

// LookupSRV implements DNS.
func (s *System) LookupSRV(ctx context.Context, name string) (records []*net.SRV, err error) {
	answer, err := s.search(ctx, name, dns.TypeSRV)
	for _, rr := range answer {
		if r, ok := rr.(*dns.SRV); ok {
			records = append(records, &net.SRV{Target: r.Target, Port: r.Port, Priority: r.Priority, Weight: r.Weight})
		}
	}
	return records, err
}

// LookupIP implements DNS.
func (s *System) LookupIP(ctx context.Context, host string) (addrs []netip.Addr, err error) {
	answer, err := s.search(ctx, host, dns.TypeA, dns.TypeAAAA)
	for _, rr := range answer {
		var ip net.IP
		switch r := rr.(type) {
		case *dns.A:
			ip = r.A
		case *dns.AAAA:
			ip = r.AAAA
		}
		if addr, ok := netip.AddrFromSlice(ip); ok {
			addrs = append(addrs, addr)
		}
	}
	return addrs, err
}

// LookupHosts implements DNS.
func (s *System) LookupHosts(host string) []netip.Addr {
	text, _ := os.ReadFile(cmp.Or(s.HostsFile, "/etc/hosts")) // a machine need not have one
	return inHosts(string(text), host)
}

func inHosts(text, host string) (addrs []netip.Addr) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		for i := 1; i < len(fields); i++ {
			if !strings.EqualFold(strings.TrimSuffix(fields[i], "."), strings.TrimSuffix(host, ".")) {
				continue
			}
			if addr, err := netip.ParseAddr(fields[0]); err == nil {
				addrs = append(addrs, addr)
			}
		}
	}
	return addrs
}

// search returns the records of the first name of the search list that has any.
func (s *System) search(ctx context.Context, name string, types ...uint16) (records []dns.RR, failure error) {
	conf := s.config()
	for _, full := range conf.NameList(name) {
		answers, errs := make([][]dns.RR, len(types)), make([]error, len(types))
		var wg sync.WaitGroup
		for i, qtype := range types {
			wg.Go(func() {
				if answers[i], errs[i] = s.query(ctx, conf, full, qtype); errs[i] != nil {
					errs[i] = fmt.Errorf("lookup %s %s: %w", dns.Type(qtype), strings.TrimSuffix(full, "."), errs[i])
				}
			})
		}
		wg.Wait()
		for i, answer := range answers {
			for _, rr := range answer {
				if rr.Header().Rrtype == types[i] { // not the CNAME that leads to it
					records = append(records, rr)
				}
			}
		}
		if len(records) > 0 {
			return records, cmp.Or(errs...)
		}
		failure = cmp.Or(failure, cmp.Or(errs...))
	}
	return nil, failure
}

// query asks the name servers in turn, and returns the first answer.
func (s *System) query(ctx context.Context, conf *dns.ClientConfig, name string, qtype uint16) (_ []dns.RR, failure error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type outcome struct {
		answer []dns.RR
		err    error
	}
	tries := rounds * len(conf.Servers)
	outcomes := make(chan outcome, tries)
	for sent, failed := 0, 0; failed < tries && ctx.Err() == nil; {
		if sent < tries {
			server := net.JoinHostPort(conf.Servers[sent%len(conf.Servers)], conf.Port)
			sent++
			go func() {
				answer, err := s.ask(ctx, server, name, qtype)
				outcomes <- outcome{answer, err}
			}()
		}
		select {
		case o := <-outcomes:
			if failed++; o.err == nil {
				return o.answer, nil
			} else if ctx.Err() == nil {
				failure = o.err
			}
		case <-time.After(resendAfter):
		case <-ctx.Done():
		}
	}
	return nil, cmp.Or(failure, errTimeout)
}

// ask gets one name server's complete answer.
func (s *System) ask(ctx context.Context, server, name string, qtype uint16) ([]dns.RR, error) {
	query := new(dns.Msg).SetQuestion(name, qtype).SetEdns0(maxDatagram, false)
	reply, err := s.exchange(ctx, "udp", server, query)
	if err == nil && reply.Rcode == dns.RcodeFormatError { // it may not know EDNS
		query.Extra = nil
		reply, err = s.exchange(ctx, "udp", server, query)
	}
	if err == nil && reply.Truncated {
		if reply, err = s.exchange(ctx, "tcp", server, query); err != nil || reply.Truncated {
			return nil, fmt.Errorf("the answer of %s is truncated, and TCP does not bring it", server)
		}
	}
	switch {
	case err != nil:
		return nil, err
	case reply.Rcode == dns.RcodeNameError:
		return nil, nil
	case reply.Rcode != dns.RcodeSuccess:
		return nil, fmt.Errorf("%s answers %s", server, dns.RcodeToString[reply.Rcode])
	case len(reply.Answer) == 0 && !reply.Authoritative && !reply.RecursionAvailable:
		return nil, fmt.Errorf("%s offers no recursion", server)
	}
	return reply.Answer, nil
}

func (s *System) exchange(ctx context.Context, network, server string, query *dns.Msg) (*dns.Msg, error) {
	dial := s.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	nc, err := dial(ctx, network, server)
	if err != nil {
		return nil, err
	}
	defer func() { _ = nc.Close() }()
	defer context.AfterFunc(ctx, func() { _ = nc.Close() })()
	conn := dns.Conn{Conn: nc, UDPSize: dns.DefaultMsgSize}
	for err = conn.WriteMsg(query); err == nil; {
		var reply *dns.Msg // a truncated one may end inside a record
		if reply, err = conn.ReadMsg(); reply != nil && answers(reply, query) && (err == nil || reply.Truncated) {
			return reply, nil
		}
	}
	return nil, err
}

// answers reports whether a reply belongs to a query. A failure need not repeat the question.
func answers(reply, query *dns.Msg) bool {
	if !reply.Response || reply.Id != query.Id {
		return false
	}
	if len(reply.Question) == 0 {
		return reply.Truncated || reply.Rcode != dns.RcodeSuccess && reply.Rcode != dns.RcodeNameError
	}
	got, want := reply.Question[0], query.Question[0]
	return got.Qtype == want.Qtype && strings.EqualFold(got.Name, want.Name)
}
