package ua

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/emiago/sipgo/sip"

	"bellwether/cscf/routing/locate"
	"bellwether/cscf/sipmsg"
)

const maxTLSNames = 1024

// target is where a request is sent.
type target struct {
	addr netip.AddrPort
	name string // that was resolved; "" for an address
	// suffix gives each further server of a name its own branch (RFC 3263 §4.3). It depends on
	// the address alone, so that another node can cancel the request.
	suffix string
}

func transportOf(m *sipmsg.Message) (sipmsg.Transport, error) {
	via, _ := m.TopVia()
	transport, _ := sipmsg.ParseTransport(via.Transport)
	if transport != sipmsg.UDP && transport != sipmsg.TCP && transport != sipmsg.TLS {
		return 0, fmt.Errorf("transport %s is not supported", via.Transport)
	}
	return transport, nil
}

// locate returns the servers to try for a request, at least one, and admits their hosts.
func (u *UA) locate(m *sipmsg.Message) (servers []target, err error) {
	transport, err := transportOf(m)
	if err != nil {
		return nil, err
	}
	route, _ := m.TopRoute()
	next := cmp.Or(route.URI, m.RequestURI())
	if cfg := u.config(); cfg.Proxy != "" && (m.ToTag() == "" || cfg.Account.Pinned) && (cfg.Direct == nil || !cfg.Direct(m.RequestURI())) {
		next = "sip:" + cfg.Proxy
	}
	uri, err := sipmsg.ParseURI(next)
	if err != nil {
		return nil, fmt.Errorf("parse the next hop: %w", err)
	}
	addrs, err := u.servers.Await(u.ctx, uri, transport)
	if err != nil {
		return nil, err
	}
	own := u.config().Account.Addr.Addr().Unmap()
	if addrs = slices.DeleteFunc(addrs, func(a netip.AddrPort) bool { return !own.IsUnspecified() && a.Addr().Is4() != own.Is4() }); len(addrs) == 0 {
		return nil, fmt.Errorf("%s has no address of the IP version of %s", uri.Host, own)
	}
	u.admitPeers(addrs)
	for _, addr := range u.servers.Order(addrs, m.ToTag() != "")[:min(len(addrs), locate.MaxTries)] {
		s := target{addr: addr}
		if _, literal := uri.HostPort(); !literal {
			s.name = strings.ToLower(uri.Host)
		}
		if addr != addrs[0] {
			s.suffix = fmt.Sprintf(".%x", crc32.ChecksumIEEE([]byte(addr.String())))
		}
		servers = append(servers, s)
	}
	return servers, nil
}

// IsServer reports whether a host is one of the outbound proxy's.
func (u *UA) IsServer(host netip.Addr) bool {
	uri, _ := sipmsg.ParseURI("sip:" + u.config().Proxy)
	addrs, _ := u.servers.Servers(uri, u.config().Account.Transport) // none without a proxy
	return slices.ContainsFunc(addrs, func(a netip.AddrPort) bool { return a.Addr() == host })
}

func (u *UA) admitPeers(addrs []netip.AddrPort) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.peers) >= maxSources {
		clear(u.peers)
	}
	for _, addr := range addrs {
		u.peers[addr.Addr()] = true
	}
}

// layers are sipgo's. They are given addresses, never names, and know one name for certificates.
// So each name that is reached by TLS has its own.
type layers struct {
	transport    *sip.TransportLayer
	transactions *sip.TransactionLayer
}

func (u *UA) newLayers(config *tls.Config) layers {
	quiet := slog.New(slog.DiscardHandler) // sipgo logs whole messages, with their credentials
	transport := sip.NewTransportLayer(net.DefaultResolver, sip.NewParser(), config, sip.WithTransportLayerLogger(quiet))
	transport.OnMessage(u.arrivals.read) // before the transaction layer gets it
	transactions := sip.NewTransactionLayer(transport,
		sip.WithTransactionLayerLogger(quiet), sip.WithTransactionLayerUnhandledResponseHandler(func(*sip.Response) {}))
	transactions.OnRequest(u.receive)
	return layers{transport, transactions}
}

// layersFor returns layers that check a certificate against the server's name, not against the
// target of an SRV record (RFC 5922 §7.3). A dialog keeps its connection, whatever a Contact
// calls that address.
func (u *UA) layersFor(s target, transport sipmsg.Transport, inDialog bool) (layers, error) {
	if transport != sipmsg.TLS {
		return u.layers, nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if l, ok := u.byAddr[s.addr]; ok && (inDialog || s.name == "") {
		return l, nil
	}
	l, ok := u.byName[s.name]
	if !ok {
		if len(u.byName) >= maxTLSNames {
			return l, errors.New("too many names are reached by TLS")
		}
		config := cmp.Or(u.config().TLS, new(tls.Config)).Clone()
		config.ServerName = strings.Clone(s.name)
		l = u.newLayers(config)
		u.byName[config.ServerName] = l
	}
	if len(u.byAddr) >= maxSources {
		clear(u.byAddr)
	}
	u.byAddr[s.addr] = l
	return l, nil
}

func (u *UA) allLayers() []layers {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.AppendSeq(append([]layers{u.layers}, u.retired...), maps.Values(u.byName))
}
