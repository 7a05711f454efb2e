package config

import (
	"errors"
	"net/netip"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/vet"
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
func wordList(read func(*yaml.Node)) func(*yaml.Node) { return joinedList(" ", read) }

// joinedList gives read the entries of a YAML list as one text.
func joinedList(separator string, read func(*yaml.Node)) func(*yaml.Node) {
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
			n = &yaml.Node{Kind: yaml.ScalarNode, Line: n.Line, Style: yaml.DoubleQuotedStyle, Value: strings.Join(all, separator) + " "}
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

// emergencyNumbers reads them as the setting dial.emergency_numbers is read. A doubt stops no node.
func (s *SIP) emergencyNumbers(text string) ([]string, error) {
	all, err := dialplan.ParseEmergencyNumbers(state.New(), text)
	if doubt, ok := errors.AsType[*vet.Doubt](err); ok {
		s.EmergencyDoubt = doubt.Reason
	} else if err != nil {
		return nil, errors.New("is not a list of numbers")
	}
	return all, nil
}

func words(s string) []string { return strings.Fields(strings.ReplaceAll(s, ",", " ")) }
