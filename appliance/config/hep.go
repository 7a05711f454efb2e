package config

import (
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"bellwether/controller/front/hep"
)

const (
	hepPort    = "9060"
	maxHEPText = 255 // bytes of the password and of the node name, which every packet carries
)

func hepSection() section {
	return section{
		key: "hep", example: "hep: {collector: homer.example.org:9060}",
		setDefaults: func(c *Config) { c.HEP = hep.Config{Transport: "udp", CaptureID: 2001} },
		fields: func(r *reader, c *Config) fields {
			h := &c.HEP
			return fields{
				"collector": parsed(r, "hep.collector", &h.Collector,
					`write a host and a port, such as homer.example.org:9060 or "[2001:db8::9]:9060"; udp or tcp is hep.transport`, collector),
				"transport": parsed(r, "hep.transport", &h.Transport, "write udp or tcp", oneOf("udp", "tcp")),
				"capture_id": parsed(r, "hep.capture_id", &h.CaptureID, "write a number such as 2001", func(s string) (uint32, error) {
					n, err := number(0, 1<<32-1)(s)
					return uint32(n), err
				}),
				"password": func(n *yaml.Node) {
					if r.secret("hep.password", &h.Password)(n); len(h.Password) > maxHEPText {
						r.problem(n.Line, "hep.password is longer than 255 bytes", "write a shorter one")
					}
				},
				"node_name": parsed(r, "hep.node_name", &h.NodeName, "write the name that Homer shows, such as edge-1", hepNodeName),
			}
		},
		values: func(c *Config) []value {
			h := c.HEP
			return []value{
				{"hep.collector", h.Collector, true},
				{"hep.transport", h.Transport, true},
				{"hep.capture_id", strconv.FormatUint(uint64(h.CaptureID), 10), true},
				{"hep.password", masked(h.Password), true},
				{"hep.node_name", h.NodeName, true},
			}
		},
	}
}

// collector reads HOST or HOST:PORT and returns HOST:PORT.
func collector(s string) (string, error) {
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		host, port = strings.TrimSuffix(strings.TrimPrefix(s, "["), "]"), hepPort
	}
	addr, err := netip.ParseAddr(host)
	switch {
	case err == nil && (addr.IsUnspecified() || addr.IsMulticast()):
		return "", errors.New("is not the address of one machine")
	case err == nil && addr.Is6() && s[0] != '[':
		return "", errors.New("is an IPv6 address without brackets")
	case err == nil:
		host = addr.String()
	case strings.Contains(host, ":") || strings.HasPrefix(port, "//"):
		return "", errors.New("is not HOST:PORT")
	default:
		if host, err = domain(host); err != nil || !hostName.MatchString(host) {
			return "", errors.New("has no host name or address")
		}
	}
	n, err := number(1, 65535)(port)
	if err != nil {
		return "", errors.New("has no port from 1 to 65535")
	}
	return net.JoinHostPort(host, strconv.FormatInt(n, 10)), nil
}

func hepNodeName(s string) (string, error) {
	if len(s) > maxHEPText || strings.ContainsFunc(s, unicode.IsControl) {
		return "", errors.New("is not one line of at most 255 bytes")
	}
	return s, nil
}
