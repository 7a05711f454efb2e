package config

import (
	"errors"
	"net/netip"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"bellwether/cscf/routing/home"
)

// Home returns the home network. The name in the phones' certificate is an alias, too.
func (c *Config) Home() home.Network {
	n := home.Network{Domain: c.SIP.Domain, Aliases: slices.Clone(c.SIP.Aliases)}
	if c.TLS.ACMEName != "" {
		n.Aliases = append(n.Aliases, c.TLS.ACMEName)
	}
	return n
}

// wordList lets read, which takes words with spaces between them, take a YAML list, too.
func wordList(read func(*yaml.Node)) func(*yaml.Node) {
	return func(n *yaml.Node) {
		var all []string
		for _, entry := range n.Content {
			if n.Kind != yaml.SequenceNode || entry.Kind != yaml.ScalarNode {
				read(n)
				return
			}
			all = append(all, entry.Value)
		}
		if n.Kind == yaml.SequenceNode {
			n = &yaml.Node{Kind: yaml.ScalarNode, Line: n.Line, Style: yaml.DoubleQuotedStyle, Value: strings.Join(all, " ") + " "}
		}
		read(n)
	}
}

// hosts reads names and addresses, and writes them as the host of a URI.
func hosts(s string) (all []string, err error) {
	for _, field := range words(s) {
		addr, err := netip.ParseAddr(strings.Trim(field, "[]"))
		switch {
		case err != nil:
			if field, err = domain(field); err != nil {
				return nil, errors.New("is not a list of host names and addresses")
			}
		case addr.Is6():
			field = "[" + addr.String() + "]"
		}
		all = append(all, field)
	}
	return all, nil
}

// telephoneNumbers reads numbers of digits.
func telephoneNumbers(s string) ([]string, error) {
	all := words(s)
	if strings.Trim(strings.Join(all, ""), "0123456789") != "" {
		return nil, errors.New("is not a list of numbers")
	}
	return all, nil
}

func words(s string) []string { return strings.Fields(strings.ReplaceAll(s, ",", " ")) }
