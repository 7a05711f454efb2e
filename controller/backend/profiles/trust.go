package profiles

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// toTrust returns the addresses that the server of a new criterion adds to the trusted servers. Unless trust
// is asked for, those are the ones that other criteria make trusted, so that this one outlasts them.
func (a *Admin) toTrust(ctx context.Context, server string, asked bool) (added []state.TrustedServer, _ error) {
	trusted := a.State.TrustedServers()
	if !asked && len(trusted) == 0 {
		return nil, nil
	}
	addrs, err := a.addresses(ctx, server)
	if asked && err != nil {
		return nil, err
	}
	for _, addr := range addrs {
		t := state.TrustedServer{Host: state.ServerHost(server), Addr: addr.Unmap()}
		listed := slices.ContainsFunc(a.State.ListedPeers(), func(p netip.Prefix) bool { return p.Contains(t.Addr) })
		if !listed && !slices.Contains(trusted, t) && (asked || a.State.TrustedPeer(t.Addr)) {
			added = append(added, t)
		}
	}
	return added, nil
}

// commitWithTrust is commit for a change that may add trusted servers, or leave some without a criterion.
// The state ends their trust by itself. Here they also leave the setting, or the next criterion would renew it.
func (a *Admin) commitWithTrust(ctx context.Context, cmd state.Command, what, target string, change api.IFCChange, added ...state.TrustedServer) (api.IFCChange, error) {
	set := state.SetTrustedServers(append(a.State.TrustedServers(), added...))
	next, _ := a.State.Apply(a.State.Index()+1, []state.Command{set, cmd})
	// Trust comes first, so that no request meets the criterion without it.
	if err := a.setServers(ctx, a.State, set); err != nil {
		return change, err
	}
	if gained := trustedOnlyIn(next, a.State); gained != "" {
		change.Text += "; now trusted: " + gained
	}
	if lost := trustedOnlyIn(a.State, next); lost != "" {
		change.Text += "; no longer trusted: " + lost
	}
	change, err := a.commit(ctx, cmd, what, target, change)
	if err == nil {
		_ = a.setServers(ctx, next, state.SetTrustedServers(next.TrustedServers())) // else the next change drops them
	}
	return change, err
}

// setServers makes a command of state.SetTrustedServers, unless a state has its value.
func (a *Admin) setServers(ctx context.Context, st *state.State, cmd state.Command) error {
	old, _ := st.Setting(state.TrustedServersSetting)
	if old == cmd.Set.Value {
		return nil
	}
	return a.SetServers(ctx, old, cmd.Set.Value)
}

// trustedOnlyIn lists the addresses of servers that one state trusts, and another does not.
func trustedOnlyIn(st, other *state.State) string {
	var addrs []string
	for _, server := range st.TrustedServers() {
		if !other.TrustedPeer(server.Addr) && !slices.Contains(addrs, server.Addr.String()) {
			addrs = append(addrs, server.Addr.String())
		}
	}
	return strings.Join(addrs, ", ")
}
