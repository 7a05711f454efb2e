package profiles

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/routing/peering"
	"bellwether/cscf/service"
	"bellwether/cscf/sipmsg"
)

const (
	lookupTimeout = 2 * time.Second
	maxChecked    = 64 // servers in one answer
)

// checkTransport refuses a server that the S-CSCF cannot send to.
func checkTransport(server string) error {
	u, _ := sipmsg.ParseURI(server) // package ifc has checked the syntax
	transport, _ := u.Params.Value("transport")
	if u.Scheme != "sip" || !slices.Contains([]string{"", "udp", "tcp"}, strings.ToLower(transport)) {
		return api.Errorf(api.Invalid, "the S-CSCF cannot reach %s: it uses only UDP and TCP", server).
			Advise("write a sip: URI, with ;transport=tcp for TCP")
	}
	return nil
}

func (a *Admin) builtIn(server string) bool {
	u, _ := sipmsg.ParseURI(server)
	return strings.EqualFold(strings.TrimSuffix(u.Host, "."), a.Home.Domain) && service.IsMedia(u)
}

// addresses returns those of a server; none for a built-in one.
func (a *Admin) addresses(ctx context.Context, server string) ([]netip.Addr, error) {
	if err := checkTransport(server); err != nil || a.builtIn(server) {
		return nil, err
	}
	u, _ := sipmsg.ParseURI(server)
	addrs := a.resolve(ctx, u)
	if len(addrs) == 0 {
		return nil, api.Errorf(api.Invalid, "this node cannot resolve %s", u.Host).Advise("check DNS, or write the server's address")
	}
	return addrs, nil
}

// untrusted returns the addresses of a server that are not among the trusted peers.
func (a *Admin) untrusted(ctx context.Context, server string) ([]state.TrustedServer, error) {
	addrs, err := a.addresses(ctx, server)
	var missing []state.TrustedServer
	for _, addr := range addrs {
		if !a.State.TrustedPeer(addr) {
			missing = append(missing, state.TrustedServer{Host: state.ServerHost(server), Addr: addr.Unmap()})
		}
	}
	return missing, err
}

// resolve finds a server's addresses as the S-CSCF does: by SRV, unless the URI has a port.
func (a *Admin) resolve(ctx context.Context, u sipmsg.URI) (addrs []netip.Addr) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found, _ := peering.Lookup(ctx, a.DNS, u) // one target with an address is enough
	for _, at := range found {
		addrs = append(addrs, at.Addr())
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	return slices.Compact(addrs)
}

// serverWarnings has one line for all untrusted servers: its command replaces the whole setting.
func (a *Admin) serverWarnings(ctx context.Context, criteria []api.IFC) (warnings []string) {
	var servers []string
	for _, c := range criteria {
		if len(servers) < maxChecked && !slices.Contains(servers, c.Server) {
			servers = append(servers, c.Server)
		}
	}
	addrs, errs := make([][]state.TrustedServer, len(servers)), make([]error, len(servers))
	var wg sync.WaitGroup
	for i, server := range servers {
		wg.Go(func() { addrs[i], errs[i] = a.untrusted(ctx, server) })
	}
	wg.Wait()
	for _, err := range errs {
		if err != nil {
			warnings = append(warnings, err.Error())
		}
	}
	if _, ok := a.State.VoicemailGroup(); !ok && slices.ContainsFunc(servers, a.builtIn) {
		warnings = append(warnings, "the cluster has no voicemail worker; add one with 'bellwether worker add v1 --kind voicemail --node NODE'")
	}
	var missing []string
	extended := a.State.TrustedServers()
	for _, server := range slices.Concat(addrs...) {
		missing = append(missing, server.Addr.String())
		if !slices.Contains(extended, server) {
			extended = append(extended, server)
		}
	}
	if len(missing) > 0 {
		slices.Sort(missing)
		warnings = append(warnings, fmt.Sprintf("the S-CSCF does not trust %s and sends nothing there; run: bellwether settings set %s %s",
			strings.Join(slices.Compact(missing), ", "), state.TrustedServersSetting, api.ShellQuote(state.SetTrustedServers(extended).Set.Value)))
	}
	return warnings
}
