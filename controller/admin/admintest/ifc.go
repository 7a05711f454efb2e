package admintest

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/backend/profiles"
	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/routing/locate"
)

// FilterCriteria is the real implementation, on a state of its own with the subscribers
// alice@example.org (also tel:+15550100) and bob@example.org. DNS has
// as.example.org at 192.0.2.9, and an SRV record for it under pool.example.org.
func (s *Source) FilterCriteria() api.IFCSource {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.profiles == nil {
		s.profiles, _ = state.New().Apply(1, []state.Command{{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{
			{IMPI: "alice@example.org", Identities: []state.Identity{{URI: "sip:alice@example.org"}, {URI: "tel:+15550100"}}},
			{IMPI: "bob@example.org", Identities: []state.Identity{{URI: "sip:bob@example.org"}}},
		}}}})
	}
	return &profiles.Admin{
		State: s.profiles, Home: home.Network{Domain: "example.org"}, Propose: s.propose,
		Record: func(context.Context, string, string, string) {},
		Identity: func(name string) (string, error) {
			if strings.Contains(name, ":") {
				return name, nil
			}
			return "sip:" + api.QualifiedIMPI(name, "example.org"), nil
		},
		SetServers: func(ctx context.Context, _, servers string) error {
			return s.propose(ctx, state.Command{Set: &state.Set{Name: state.TrustedServersSetting, Value: servers}})
		},
		DNS: dns{},
	}
}

type dns struct{}

func (dns) LookupNAPTR(context.Context, string) ([]locate.NAPTR, error) { return nil, nil }

func (dns) LookupHosts(string) []netip.Addr { return nil }

func (dns) LookupSRV(_ context.Context, name string) ([]*net.SRV, error) {
	if name != "_sip._udp.pool.example.org." && name != "_sip._tcp.pool.example.org." {
		return nil, nil
	}
	return []*net.SRV{{Target: "as.example.org", Port: 5060}}, nil
}

func (dns) LookupIP(_ context.Context, host string) ([]netip.Addr, error) {
	if !strings.EqualFold(host, "as.example.org") {
		return nil, errors.New("no such host")
	}
	return []netip.Addr{netip.MustParseAddr("192.0.2.9")}, nil
}

func (s *Source) propose(_ context.Context, cmd state.Command) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var results []state.Result
	s.profiles, results = s.profiles.Apply(s.profiles.Index()+1, []state.Command{cmd})
	return results[0].Check()
}

// Deregister counts the contacts of a user in Registered, and removes none.
func (s *Source) Deregister(ctx context.Context, identity string, _ bool) (api.Deregistration, error) {
	u, err := s.User(ctx, identity)
	return api.Deregistration{IMPI: u.IMPI, Contacts: len(u.Contacts)}, err
}
