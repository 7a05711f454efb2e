package trunking

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
)

const (
	testTimeout = api.TrunkTestTimeout - 5*time.Second
	testPoll    = 100 * time.Millisecond
)

// Trunks returns all trunks. Their state is unknown if the worker does not answer.
func (a *Admin) Trunks(ctx context.Context) ([]api.Trunk, error) {
	report, err := a.Status(ctx, trunkstatus.Query{})
	return a.describe(report, err, a.State.Trunks()...), nil
}

// Trunk returns one trunk.
func (a *Admin) Trunk(ctx context.Context, name string) (api.Trunk, error) {
	t, err := a.trunk(name)
	if err != nil {
		return api.Trunk{}, err
	}
	report, err := a.Status(ctx, trunkstatus.Query{})
	return a.describe(report, err, t)[0], nil
}

// TestTrunk starts a test and waits for its end.
func (a *Admin) TestTrunk(ctx context.Context, name string) (api.Trunk, error) {
	t, err := a.trunk(name)
	if err != nil {
		return api.Trunk{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	for query := (trunkstatus.Query{Test: name}); ; {
		report, err := a.Status(ctx, query)
		if err != nil {
			return api.Trunk{}, api.Errorf(api.Unavailable, "%v", err).Advise("see 'bellwether status', then try again")
		}
		if status, known := statusOf(report, name); known && query.Test != "" {
			query.Test = ""
		} else if known && !status.Testing {
			return a.describe(report, nil, t)[0], nil
		}
		select {
		case <-ctx.Done():
			return api.Trunk{}, ctx.Err()
		case <-time.After(testPoll):
		}
	}
}

func statusOf(report trunkstatus.Report, name string) (trunkstatus.Trunk, bool) {
	if i := slices.IndexFunc(report.Trunks, func(t trunkstatus.Trunk) bool { return t.Name == name }); i >= 0 {
		return report.Trunks[i], true
	}
	return trunkstatus.Trunk{State: trunkstatus.Starting}, false
}

func (a *Admin) describe(report trunkstatus.Report, failure error, trunks ...*state.Trunk) (all []api.Trunk) {
	routes := map[string]int{}
	for r := range a.State.Routes() {
		if routes[r.Trunk]++; r.From != "" {
			routes[r.From]++
		}
	}
	for _, t := range trunks {
		s, _ := statusOf(report, t.Name)
		out := api.Trunk{
			TrunkSettings: settings(t), HasPassword: t.Password != "", Routes: routes[t.Name], MediaAddresses: a.mediaAddresses(t),
			State: s.State, Cause: s.Cause, Since: s.Since, RegisteredUntil: s.RegisteredUntil,
			Calls: s.Calls, Incoming: s.Incoming, Outgoing: s.Outgoing, Failed: s.Failed,
		}
		if a.Ring != nil {
			site := a.Ring.Sites.Trunks[t.Name]
			out.PN, out.Share, out.ShareEmergency = site.PN, site.Share, site.ShareEmergency
			out.PNName, out.Cause = a.Ring.Names[site.PN], a.Ring.Names.In(out.Cause)
		}
		if leaf := leafOf(t.ClientCert); leaf != nil {
			out.ClientCertSubject, out.ClientCertExpires = leaf.Subject.String(), leaf.NotAfter
		}
		if failure != nil {
			out.State, out.Cause = trunkstatus.Unknown, failure.Error()
		}
		if out.Addresses = a.ownAddresses(out.Transport); s.Local.IsValid() {
			out.Addresses = []string{s.Local.String()}
		} else if !a.own(t.Name) {
			out.Addresses = nil
		}
		if s.Remote.IsValid() {
			out.Remote = s.Remote.String() + " " + s.Transport
		}
		for _, c := range s.Checks {
			out.Checks = append(out.Checks, api.TrunkCheck{Kind: c.Kind, OK: c.OK, Detail: c.Detail, MS: float64(c.Took.Microseconds()) / 1000})
		}
		all = append(all, out)
	}
	return all
}

// ownAddresses returns the trunks' address in each family. TLS has the next port.
func (a *Admin) ownAddresses(transport string) (all []string) {
	g, _ := a.State.TrunkGroup()
	for _, family := range []netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()} {
		if addr, ok := a.State.ServiceAddrFor(g.ID, family); ok {
			if a.Ring != nil { // a PN is named by its public address
				pn, _ := netip.ParseAddrPort(a.Ring.Sites.Self)
				addr = netip.AddrPortFrom(cmp.Or(pn.Addr(), addr.Addr()), addr.Port())
			}
			if transport == "tls" {
				addr = netip.AddrPortFrom(addr.Addr(), addr.Port()+1)
			}
			all = append(all, addr.String())
		}
	}
	return slices.Compact(all)
}
