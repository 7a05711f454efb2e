package webcall

import (
	"cmp"
	"context"
	"encoding/json"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
)

// endpoint is where pages reach the proxy of a node.
type endpoint struct {
	Page    string     `json:"page"`            // http or https URL, ending in "/"
	Raw     string     `json:"raw"`             // tcp or tls URI
	Address netip.Addr `json:"address"`         // of its SIP, for state.IsWebCallAddr
	Public  netip.Addr `json:"public,omitzero"` // of Address
}

func (c Config) endpoint() endpoint {
	host := netip.AddrPortFrom(cmp.Or(c.PublicAddress, c.Address), c.Port).String()
	if c.TLS != nil {
		port := strconv.Itoa(int(c.Port))
		if u, err := url.Parse(c.URL); c.NamesOnly && err == nil && u.Path == "/" && cmp.Or(u.Port(), "443") == port {
			host = net.JoinHostPort(u.Hostname(), port)
		}
		return endpoint{cmp.Or(c.URL, "https://"+host+"/"), "tls://" + host, c.Address, c.PublicAddress}
	}
	return endpoint{cmp.Or(c.URL, "http://"+host+"/"), "tcp://" + host, c.Address, c.PublicAddress}
}

// endpointOf returns what a node has published; the zero value if nothing.
func endpointOf(st *state.State, node string) (e endpoint) {
	value, _ := st.Setting(state.WebCallNodeSetting + node)
	_ = json.Unmarshal([]byte(value), &e)
	return e
}

// uriOf returns the URI of a worker's proxy for a client of either transport; "" if
// it is not known.
func uriOf(st *state.State, worker string, raw bool) string {
	w, _ := st.Worker(worker)
	e := endpointOf(st, w.Node)
	switch {
	case e.Page == "":
		return ""
	case raw:
		return e.Raw
	}
	return "ws" + strings.TrimPrefix(e.Page, "http") + "ws"
}

// publicOf returns the public address of the proxy at a local one, or zero.
func (c Config) publicOf(st *state.State, local netip.Addr) netip.Addr {
	if local == c.Address {
		return c.PublicAddress
	}
	for n := range st.Nodes() {
		if e := endpointOf(st, n.Name); e.Address == local {
			return e.Public
		}
	}
	return netip.Addr{}
}

// TLSHosts returns the hosts, names or addresses, at which pages reach the proxies that serve TLS.
func TLSHosts(st *state.State) (hosts []string) {
	for w := range st.Workers() {
		if w.Kind != state.WebCall || !strings.HasPrefix(uriOf(st, w.ID, true), "tls:") {
			continue
		}
		if u, err := url.Parse(uriOf(st, w.ID, false)); err == nil {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}

// publish keeps the node's endpoint in the cluster state until ctx ends.
func (n *node) publish(ctx context.Context, p role.Process) {
	for {
		value, _ := json.Marshal(n.cfg().endpoint()) // of strings
		set := &state.Set{Name: state.WebCallNodeSetting + n.cfg().Node, Value: string(value)}
		if stored, _ := p.State().Setting(set.Name); stored != set.Value {
			attempt, cancel := context.WithTimeout(ctx, 3*time.Second)
			_, _ = p.Propose(attempt, state.Command{Set: set}) // until it is there
			cancel()
		}
		if !sleep(ctx, time.Second) {
			return
		}
	}
}

// sleep waits, and reports false if ctx has ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
