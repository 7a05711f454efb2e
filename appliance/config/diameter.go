package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"bellwether/cscf/diameter"
	"bellwether/cscf/sipmsg"
)

const (
	diameterPort     = "3868"
	maxDiameterPeers = 64
	writePeer        = "write {host: hss.example.org, role: hss, connect: 10.0.0.9:3868}"
)

// Diameter is about Cx and Rx, which are off without Peers. docs/reference/configuration.md explains the keys.
type Diameter struct {
	Host, Realm, HSSRealm, ServerName string
	Listen                            netip.AddrPort
	Watchdog                          time.Duration
	Certificate, Key, CA              string // PEM files
	Peers                             []diameter.Peer
}

func diameterSection() section {
	return section{
		key: "diameter", example: "diameter: {host: cscf.example.org, peers: [{host: hss.example.org, role: hss, connect: 10.0.0.9}]}",
		setDefaults: func(c *Config) { c.Diameter.Watchdog = diameter.DefaultWatchdog },
		fields: func(r *reader, c *Config) fields {
			d, file := &c.Diameter, directory(4000)
			return fields{
				"host":        parsed(r, "diameter.host", &d.Host, "write a name such as cscf.example.org", domain),
				"realm":       parsed(r, "diameter.realm", &d.Realm, "write a name such as example.org", domain),
				"hss_realm":   parsed(r, "diameter.hss_realm", &d.HSSRealm, "write a name such as example.org", domain),
				"server_name": parsed(r, "diameter.server_name", &d.ServerName, "write a URI such as sip:cscf.example.org", diameterServerName),
				"listen":      parsed(r, "diameter.listen", &d.Listen, "write an address and a port, such as 0.0.0.0:3868", listener),
				"watchdog":    r.span("diameter.watchdog", &d.Watchdog, time.Second, 1, 300),
				"certificate": parsed(r, "diameter.certificate", &d.Certificate, "write a path such as /etc/bellwether/diameter.pem", file),
				"key":         parsed(r, "diameter.key", &d.Key, "write a path such as /etc/bellwether/diameter.key", file),
				"ca":          parsed(r, "diameter.ca", &d.CA, "write a path such as /etc/bellwether/diameter-ca.pem", file),
				"peers":       func(n *yaml.Node) { r.diameterPeers(n, d) },
			}
		},
		values: func(c *Config) []value {
			d := c.Diameter
			var peers []string
			for _, p := range d.Peers {
				peers = append(peers, fmt.Sprintf("%s=%s(connect %v, accept %v, tls %t)", p.Host, p.Role, p.Connect, p.Accept, p.TLS))
			}
			return []value{
				{key: "diameter.host", value: d.Host},
				{key: "diameter.realm", value: d.Realm},
				{key: "diameter.hss_realm", value: d.HSSRealm},
				{key: "diameter.server_name", value: d.ServerName},
				{key: "diameter.listen", value: listens(d.Listen)},
				{key: "diameter.watchdog", value: fmt.Sprint(d.Watchdog.Seconds())},
				{key: "diameter.certificate", value: d.Certificate},
				{key: "diameter.key", value: d.Key},
				{key: "diameter.ca", value: d.CA},
				{key: "diameter.peers", value: strings.Join(peers, " ")},
			}
		},
		check: checkDiameter,
	}
}

func (r *reader) diameterPeers(n *yaml.Node, d *Diameter) {
	if !r.is(n, yaml.SequenceNode, "diameter.peers") {
		return
	}
	if r.lines["diameter.peers"] = n.Line; len(n.Content) > maxDiameterPeers {
		r.problem(n.Line, fmt.Sprintf("there are %d Diameter peers", len(n.Content)), fmt.Sprintf("write at most %d", maxDiameterPeers))
		return
	}
	for i, item := range n.Content {
		path, before := fmt.Sprintf("diameter.peers[%d]", i), len(r.problems)
		var p diameter.Peer
		r.mapping(item, path, fields{
			"host":    parsed(r, path+".host", &p.Host, "write the peer's Origin-Host, such as hss.example.org", domain),
			"role":    parsed(r, path+".role", &p.Role, "write hss, pcrf or cscf", oneOf("hss", "pcrf", "cscf")),
			"connect": wordList(parsed(r, path+".connect", &p.Connect, "write a host and a port, such as 10.0.0.9:3868", DiameterAddresses)),
			"accept":  wordList(parsed(r, path+".accept", &p.Accept, "write addresses or networks, such as [10.0.0.9, 10.0.1.0/24]", addressesOrNetworks)),
			"tls":     parsed(r, path+".tls", &p.TLS, "write true or false", boolean),
		})
		if p.AnyHost = p.Host == "" && len(p.Connect) > 0 && !p.TLS; p.AnyHost {
			p.Host = p.Connect[0]
		}
		switch {
		case len(r.problems) > before:
		case p.Host == "" || p.Role == "":
			r.problem(item.Line, path+" needs a host and a role", writePeer)
		case slices.ContainsFunc(d.Peers, func(other diameter.Peer) bool { return other.Host == p.Host }):
			r.problem(item.Line, "Diameter peer "+p.Host+" is listed twice", "write it once, with a list of addresses")
		case len(p.Connect) > 0 && len(p.Accept) > 0:
			r.problem(item.Line, path+" has both connect and accept", "write one of them")
		case len(p.Connect) == 0 && p.Role == "hss":
			r.problem(item.Line, path+" is an HSS and needs connect", writePeer)
		case len(p.Connect) == 0 && p.Role == "pcrf":
			r.problem(item.Line, path+" is a PCRF and needs connect", "write {host: pcrf.example.org, role: pcrf, connect: 10.0.0.9:3868}")
		case len(p.Connect)+len(p.Accept) == 0 && !p.TLS:
			r.problem(item.Line, path+" would admit anybody who claims its name", "write accept with its address, or tls: true")
		}
		d.Peers = append(d.Peers, p)
	}
}

// checkDiameter also fills in the defaults that depend on other keys.
func checkDiameter(r *reader, c *Config) {
	d, line := &c.Diameter, r.lines["diameter.peers"]
	accepts := slices.ContainsFunc(d.Peers, func(p diameter.Peer) bool { return len(p.Connect) == 0 })
	secured := slices.ContainsFunc(d.Peers, func(p diameter.Peer) bool { return p.TLS })
	switch {
	case len(r.problems) > 0:
	case d.Listen.IsValid() && !accepts:
		r.problem(r.lines["diameter.listen"], "diameter.listen is set, but no peer connects to this cluster", "list a peer with accept, or leave it out")
	case len(d.Peers) == 0:
	case d.Host == "":
		r.problem(line, "diameter.host is missing", "write the cluster's Origin-Host, such as cscf.example.org")
	case accepts && !d.Listen.IsValid():
		r.problem(line, "a peer without connect requires diameter.listen", "write listen: 0.0.0.0:3868")
	case secured && (d.Certificate == "" || d.Key == "" || d.CA == ""):
		r.problem(line, "a peer with tls requires diameter.certificate, diameter.key and diameter.ca", "write all three")
	default:
		d.Realm = cmp.Or(d.Realm, c.SIP.Domain)
		d.ServerName = cmp.Or(d.ServerName, "sip:"+d.Host)
	}
}

func diameterServerName(s string) (string, error) {
	if u, err := sipmsg.ParseURI(s); err != nil || u.Scheme != "sip" && u.Scheme != "sips" || len(s) > 255 {
		return "", errors.New("is not a SIP URI of at most 255 bytes")
	}
	return s, nil
}

// DiameterAddresses reads the connect of a peer, and returns each address as HOST:PORT.
func DiameterAddresses(s string) (all []string, err error) {
	for _, field := range words(s) {
		if _, _, err := net.SplitHostPort(field); err != nil {
			field += ":" + diameterPort
		}
		if field, err = collector(field); err != nil {
			return nil, err
		}
		all = append(all, field)
	}
	return all, nil
}

func addressesOrNetworks(s string) ([]netip.Prefix, error) {
	all := words(s)
	for i, field := range all {
		if addr, err := netip.ParseAddr(field); err == nil {
			all[i] = netip.PrefixFrom(addr.Unmap(), addr.Unmap().BitLen()).String()
		}
	}
	return networks(strings.Join(all, " "))
}
