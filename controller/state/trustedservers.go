package state

import (
	"fmt"
	"iter"
	"net/netip"
	"strings"
)

// TrustedServersSetting lists the application servers that are trusted peers for as long as a
// filter criterion names them, in the syntax of ParseServers.
const TrustedServersSetting = "sip.trusted_servers"

// TrustedServersVersion is the first Version that reads TrustedServersSetting.
const TrustedServersVersion = 6

// TrustedServer is one address of an application server.
type TrustedServer struct {
	Host string // as ServerHost returns it
	Addr netip.Addr
}

// String returns the server as ParseServers reads it.
func (t TrustedServer) String() string {
	if t.Host == t.Addr.String() {
		return t.Host
	}
	return t.Host + "=" + t.Addr.String()
}

// ParseServers reads servers that spaces or commas separate, each as ADDRESS or NAME=ADDRESS.
func ParseServers(text string) ([]TrustedServer, error) {
	var servers []TrustedServer
	for field := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		host, address, named := strings.Cut(field, "=")
		if !named {
			address = host
		}
		addr, err := netip.ParseAddr(address)
		if err != nil || host == "" {
			return nil, fmt.Errorf("%.60q is no server; write it like 192.0.2.7 or as.example.org=192.0.2.7, without a port", field)
		}
		servers = append(servers, TrustedServer{canonicalHost(host), addr.Unmap().WithZone("")})
	}
	return servers, nil
}

// SetTrustedServers returns the command that replaces TrustedServersSetting.
func SetTrustedServers(servers []TrustedServer) Command {
	fields := make([]string, len(servers))
	for i, server := range servers {
		fields[i] = server.String()
	}
	return Command{Set: &Set{Name: TrustedServersSetting, Value: strings.Join(fields, " ")}}
}

// TrustedServers returns the servers of TrustedServersSetting that a criterion names, by name or by address.
func (s *State) TrustedServers() (named []TrustedServer) {
	text, _ := s.Setting(TrustedServersSetting)
	listed, _ := ParseServers(text) // a malformed value lists none
	for _, server := range listed {
		_, byName := valueAt(s.servers, server.Host)
		_, byAddress := valueAt(s.servers, server.Addr.String())
		if byName || byAddress {
			named = append(named, server)
		}
	}
	return named
}

// ServerHost returns the host of a valid SIP URI, in canonical form.
func ServerHost(uri string) string {
	_, host, _ := strings.Cut(uri, ":")
	host = host[strings.LastIndexByte(host, '@')+1:]
	if ipv6, bracketed := strings.CutPrefix(host, "["); bracketed {
		host, _, _ = strings.Cut(ipv6, "]")
	} else if end := strings.IndexAny(host, ":;"); end >= 0 {
		host = host[:end]
	}
	return canonicalHost(host)
}

func canonicalHost(host string) string {
	if addr, err := netip.ParseAddr(host); err == nil {
		return addr.Unmap().String()
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// serverHosts yields the host of each criterion's server. Package ifc writes the XML without prefixes and comments.
func (p *Profile) serverHosts() iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := p.XML; ; {
			before, after, found := strings.Cut(rest, "</ServerName>")
			if !found || !yield(ServerHost(strings.TrimSpace(before[strings.LastIndexByte(before, '>')+1:]))) {
				return
			}
			rest = after
		}
	}
}

// countServers adds n, which is 1 or -1, to the count of each server of a profile.
func (c *change) countServers(p *Profile, n int) {
	for host := range p.serverHosts() {
		count, _ := c.servers.get(host)
		if count+n == 0 {
			c.servers.remove(host)
			continue
		}
		c.servers.put(strings.Clone(host), count+n)
	}
}
