package trunking

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
)

const transportParam = ";transport="

func (a *Admin) trunk(name string) (*state.Trunk, error) {
	if t, ok := a.State.Trunk(name); ok {
		return t, nil
	}
	return nil, api.Errorf(api.NotFound, "there is no trunk %.60q", name).Advise("list the trunks with 'bellwether trunk list'")
}

// PutTrunk stores a trunk.
func (a *Admin) PutTrunk(ctx context.Context, change api.TrunkChange) (api.DialPlanResult, error) {
	t, err := a.parseTrunk(change.Settings)
	if err != nil {
		return api.DialPlanResult{}, apiError(err)
	}
	what, text := "trunk add", fmt.Sprintf("trunk %s is stored: %s", t.Name, t.Server)
	if old, exists := a.State.Trunk(t.Name); exists && !change.Replace {
		return api.DialPlanResult{}, api.Errorf(api.Conflict, "trunk %s already exists", t.Name).Advise("change it with 'bellwether trunk set'")
	} else if exists {
		what, t.Password, t.ClientCert, t.ClientKey = "trunk set", old.Password, old.ClientCert, old.ClientKey
	}
	for _, part := range [][2]string{{"proxy", t.Proxy}, {"user", t.User}, {"class", t.Class}, {"sources", strings.Join(change.Settings.Sources, " ")}} {
		if part[1] != "" {
			text += ", " + part[0] + " " + part[1]
		}
	}
	if change.Password != nil {
		t.Password, text = *change.Password, text+", new password"
	} else if t.User == "" && t.AuthUser == "" {
		t.Password = ""
	}
	certificate, err := setClientCert(&t, change)
	if err != nil {
		return api.DialPlanResult{}, apiError(err)
	}
	if text += certificate; t.RequireSRTP {
		text += ", SRTP required"
	}
	if t.AllowRefer {
		text += ", may transfer calls"
	}
	if t.SpreadMedia {
		text += ", media at any node"
	}
	spread := a.spreadWarnings(&t)
	site, err := a.setSite(ctx, change.Settings)
	if text += site; err != nil {
		return api.DialPlanResult{}, err
	}
	if err := a.stage(state.DialPlanChange{PutTrunk: &t, New: !change.Replace}); err != nil {
		return api.DialPlanResult{}, err
	}
	result, err := a.commit(ctx, what, t.Name, text)
	if t.SRTP && settings(&t).Transport != "tls" {
		result.Warnings = append(result.Warnings, "without the transport tls, the keys of SRTP may travel in clear text")
	}
	result.Warnings = append(append(result.Warnings, spread...), a.clientCertWarnings(&t)...)
	if s := change.Settings; a.Ring != nil && a.wanted == nil && !change.Replace && !s.Share && !s.ShareEmergency {
		result.Warnings = append(result.Warnings, "the phones of other PNs cannot use this trunk, also for emergency calls; see --share and --share-emergency")
	}
	return result, err
}

func (a *Admin) parseTrunk(s api.TrunkSettings) (t state.Trunk, err error) {
	t = state.Trunk{
		Name: s.Name, User: s.User, AuthUser: s.AuthUser, Register: s.Register, ExpiresSeconds: s.ExpiresSeconds, ProbeSeconds: s.ProbeSeconds,
		MaxCalls: s.MaxCalls, Class: s.Class, Format: s.Format, From: s.From, CA: s.CA, Relay: s.Relay,
		SRTP: s.SRTP || s.RequireSRTP, RequireSRTP: s.RequireSRTP, CalledHeader: s.CalledHeader, AllowRefer: s.AllowRefer,
		SpreadMedia: s.SpreadMedia,
	}
	if s.SpreadMedia && a.Ring != nil {
		return t, errors.New("a ring cannot spread the media of a trunk: the PN that runs the trunk relays it")
	}
	headers := api.CallerIDHeaders()
	if i := slices.IndexFunc(headers, func(h string) bool { return strings.EqualFold(h, s.CallerIDHeader) }); i > 0 {
		t.CallerIDHeader = headers[i]
	} else if i < 0 && s.CallerIDHeader != "" {
		return t, fmt.Errorf("%.60q cannot carry the caller id; write one of %s", s.CallerIDHeader, strings.Join(headers, ", "))
	}
	if t.Server, t.Proxy, err = a.parseServers(s); err != nil {
		return t, err
	}
	if u, err := sipmsg.ParseURI("sip:" + s.User + "@host"); s.User != "" && (err != nil || u.User != s.User || strings.Contains(s.User, "@")) {
		return t, errors.New("the user is not the user part of a SIP URI; give a name with a domain as the auth user")
	}
	if s.CA != "" && (strings.Contains(s.CA, "PRIVATE KEY") || !x509.NewCertPool().AppendCertsFromPEM([]byte(s.CA))) {
		return t, errors.New("the CA has no certificate, or has a private key; give only certificates, in PEM")
	}
	for _, text := range s.Sources {
		p, err := api.ParsePrefix(strings.TrimSpace(text))
		if err != nil {
			return t, fmt.Errorf("%.60q is not a source; write an address without a port, or a network such as 192.0.2.0/24", text)
		}
		t.Sources = append(t.Sources, p)
	}
	if s.Number != "" {
		t.Number, err = dialplan.ParseNumber(a.State, s.Number)
	}
	old, _ := a.State.Trunk(s.Name)
	return t, a.Rule.Check(err, cmp.Or(old, new(state.Trunk)).Number)
}

// parseServers gives both URIs the same transport. One that is written in a URI wins.
func (a *Admin) parseServers(s api.TrunkSettings) (server, proxy string, err error) {
	registrar, transport, err := parseServer(s.Server, s.Transport)
	next := registrar
	if err == nil && s.Proxy != "" {
		next, transport, err = parseServer(s.Proxy, transport)
	}
	if err != nil {
		return "", "", err
	}
	if addr, ok := next.HostPort(); ok && a.isOwn(addr) {
		return "", "", fmt.Errorf("%s is this %s, so calls would loop; give the address of the other side", addr, a.network())
	}
	if transport != "" {
		transport = transportParam + transport
	}
	if s.Proxy != "" {
		proxy = next.String() + transport
	}
	return registrar.String() + transport, proxy, nil
}

func parseServer(text, transport string) (sipmsg.URI, string, error) {
	text = strings.ToLower(strings.Trim(text, " <>"))
	if addr, err := netip.ParseAddr(text); err == nil && addr.Is6() {
		text = "[" + text + "]"
	}
	text, secure := strings.CutPrefix(text, "sips:")
	u, err := sipmsg.ParseURI("sip:" + strings.TrimPrefix(text, "sip:"))
	addr, _ := u.HostPort()
	if err != nil || u.User != "" || u.Headers != "" || addr.Addr().IsUnspecified() || addr.Addr().IsMulticast() {
		// The text is not repeated, since a URI can have a password.
		return u, "", errors.New("the server or proxy is not a host; write it without a user, such as sip.example.net or 192.0.2.7:5070")
	}
	written, _ := u.Params.Value("transport")
	if transport = cmp.Or(written, strings.ToLower(transport)); secure {
		transport = "tls"
	}
	if !slices.Contains([]string{"", "udp", "tcp", "tls"}, transport) {
		return u, "", fmt.Errorf("a trunk cannot use the transport %.20q; write udp, tcp or tls", transport)
	}
	u.Params = ""
	return u, transport, nil
}

func (a *Admin) isOwn(addr netip.AddrPort) bool {
	host := a.State.LocalAddr(addr.Addr())
	for n := range a.State.Nodes() {
		if (host == n.Service || host == n.Service6) && slices.Contains([]uint16{n.P, n.I, n.S}, addr.Port()) {
			return true
		}
	}
	return false
}

// settings is the reverse of parseTrunk.
func settings(t *state.Trunk) api.TrunkSettings {
	s := api.TrunkSettings{
		Name: t.Name, User: t.User, AuthUser: t.AuthUser, Register: t.Register, ExpiresSeconds: t.ExpiresSeconds, ProbeSeconds: t.ProbeSeconds,
		MaxCalls: t.MaxCalls, Class: t.Class, Number: t.Number, Format: t.Format, From: t.From, CA: t.CA, Relay: t.Relay,
		SRTP: t.SRTP, RequireSRTP: t.RequireSRTP, CallerIDHeader: t.CallerIDHeader, CalledHeader: t.CalledHeader, AllowRefer: t.AllowRefer,
		SpreadMedia: t.SpreadMedia,
	}
	s.Server, s.Transport, _ = strings.Cut(t.Server, transportParam)
	s.Proxy, _, _ = strings.Cut(t.Proxy, transportParam)
	for _, p := range t.Sources {
		s.Sources = append(s.Sources, p.String())
	}
	return s
}

// RemoveTrunk removes a trunk, and by force its routes.
func (a *Admin) RemoveTrunk(ctx context.Context, removal api.TrunkRemoval) (api.DialPlanResult, error) {
	t, err := a.trunk(removal.Name)
	if err != nil {
		return api.DialPlanResult{}, err
	}
	routes := a.findRoutes(func(r *state.Route) bool { return r.Trunk == t.Name || r.From == t.Name })
	if len(routes) > 0 && !removal.Force {
		return api.DialPlanResult{}, api.Errorf(api.Conflict, "trunk %s has %s", t.Name, countRoutes(len(routes))).Advise("remove the routes first").OrForce()
	}
	hadTrunk := state.Command{Set: &state.Set{Name: dialplan.HadTrunkSetting, Value: "yes"}}
	if err := cmp.Or(a.stageCommand(hadTrunk), a.stageRemoval(routes), a.stage(state.DialPlanChange{RemoveTrunk: t.Name})); err != nil {
		return api.DialPlanResult{}, err
	}
	text := fmt.Sprintf("trunk %s is removed, with %s", t.Name, countRoutes(len(routes)))
	if a.EndCalls != nil {
		ended, err := a.EndCalls(ctx, t.Name)
		if err != nil {
			return api.DialPlanResult{}, err
		}
		if ended > 0 {
			text += fmt.Sprint("; ended calls: ", ended)
		}
	}
	return a.commit(ctx, "trunk remove", t.Name, text)
}
