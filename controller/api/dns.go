package api

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
)

const dnsTTL = 300 // seconds

// DNSRecord is a resource record by which phones find the cluster.
type DNSRecord struct {
	Name string `json:"name"` // absolute, with the final dot
	TTL  int    `json:"ttl"`  // seconds
	Type string `json:"type"` // NAPTR, SRV, A or AAAA
	Data string `json:"data"` // as in a zone file
}

// String returns the record as a line of a zone file (RFC 1035 §5.1).
func (r DNSRecord) String() string {
	return fmt.Sprintf("%s %d IN %s %s", r.Name, r.TTL, r.Type, r.Data)
}

// DNSRecords returns the records of RFC 3263 for the home domain. Nodes that are down are
// included, because other nodes serve their addresses. Leaving nodes are not.
func (s Status) DNSRecords() ([]DNSRecord, error) {
	if _, err := netip.ParseAddr(strings.Trim(s.Domain, "[]")); err == nil {
		return nil, fmt.Errorf("the SIP domain %s is an IP address, which has no DNS records; give phones a service address", s.Domain)
	}
	var nodes []Node
	for _, n := range s.Nodes {
		if n.SIPPort != 0 && !n.Leaving {
			nodes = append(nodes, n)
		}
	}
	if len(nodes) == 0 {
		return nil, errors.New("this node reports no SIP ports; wait until the cluster has started, or upgrade the node")
	}
	// TLS comes first (RFC 3263 §4.1). UDP precedes TCP, since a failover resets connections.
	transports := []struct {
		order           int
		service, prefix string
		portOffset      uint16
	}{{10, "SIPS+D2T", "_sips._tcp.", 1}, {20, "SIP+D2U", "_sip._udp.", 0}, {30, "SIP+D2T", "_sip._tcp.", 0}}
	if !s.TLS {
		transports = transports[1:]
	}
	var records []DNSRecord
	add := func(name, kind, data string) { records = append(records, DNSRecord{name, dnsTTL, kind, data}) }
	domain := s.Domain + "."
	// The plain node name often is the machine's own, with another address.
	host := func(n Node) string { return "sip-" + n.Name + "." + domain }
	for _, t := range transports {
		add(domain, "NAPTR", fmt.Sprintf(`%d 10 "s" %q "" %s`, t.order, t.service, t.prefix+domain))
	}
	for _, t := range transports {
		for _, n := range nodes {
			add(t.prefix+domain, "SRV", fmt.Sprintf("10 10 %d %s", n.SIPPort+t.portOffset, host(n)))
		}
	}
	for _, n := range nodes {
		for _, text := range []string{n.Service, n.Service6} {
			switch a, _ := netip.ParseAddr(text); {
			case a.Is4():
				add(host(n), "A", a.String())
			case a.Is6():
				add(host(n), "AAAA", a.WithZone("").String())
			}
		}
	}
	return records, nil
}
