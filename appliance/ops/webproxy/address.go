package webproxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/hostaddr"
	"bellwether/cscf/routing/locate"
)

const (
	resolveTimeout = 5 * time.Second
	watchInterval  = 2 * time.Second
)

var names locate.Cache

// Sources returns the addresses from which this machine reaches a server, the best one first.
func Sources(ctx context.Context, server config.SIPServer) (all []netip.Addr, err error) {
	if strings.EqualFold(server.URI().Host, "localhost") { // no need to wait for a DNS that is down
		return []netip.Addr{netip.MustParseAddr("127.0.0.1")}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	targets, err := names.Await(ctx, server.URI(), server.Transport)
	for _, to := range targets {
		var conn *net.UDPConn
		if conn, err = net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to)); err == nil {
			all = append(all, conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap())
			_ = conn.Close()
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("find the route to %s: %w", server.HostPort, err)
	}
	return all, nil
}

// candidates returns the addresses that suit a node, the best one first. sources lead to its PBX.
// Visitors of a public page cannot reach a loopback address, but a PBX on this machine reaches any.
func candidates(sources []netip.Addr, own []netip.Prefix, public bool) []netip.Addr {
	if public {
		sources = slices.DeleteFunc(sources, netip.Addr.IsLoopback)
	}
	if len(sources) == 0 {
		for _, p := range own {
			if p.Addr().Is4() == own[0].Addr().Is4() { // IPv6 only until DHCP has answered
				sources = append(sources, p.Addr())
			}
		}
	}
	return sources
}

func candidatesOf(ctx context.Context, w *config.WebCall) []netip.Addr {
	sources, _ := Sources(ctx, w.Server) // the proxy reports a PBX that it cannot reach
	return candidates(sources, hostaddr.Own(), w.URL != "")
}

// Automatic reports whether a node finds its address by itself.
func Automatic(cfg *config.Config) bool { return cfg.Standalone && !cfg.WebCall.Address.IsValid() }

// Locate gives such a node its address. It leaves any other alone.
func Locate(ctx context.Context, cfg *config.Config) error {
	if !Automatic(cfg) {
		return nil
	}
	all := candidatesOf(ctx, &cfg.WebCall)
	if len(all) == 0 {
		return errors.New("this machine has no address for web calls; configure its network, or set webcall.address")
	}
	cfg.ServeAt(all[0])
	return nil
}

// Watch returns an error when a located node needs another address, or nil when ctx ends.
// While the machine still has the old address, it waits until the node is idle.
func Watch(ctx context.Context, current func() *config.Config, idle func() bool) error {
	for tick := time.Tick(watchInterval); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
		}
		cfg := current()
		all := candidatesOf(ctx, &cfg.WebCall)
		if len(all) == 0 || slices.Contains(all, cfg.Located) || ctx.Err() != nil {
			continue
		}
		if place, err := hostaddr.Find(cfg.Located, ""); err == nil && !place.Present || idle() {
			return fmt.Errorf("the address for web calls has changed from %s to %s; the next start uses it", cfg.Located, all[0])
		}
	}
}
