package api

import (
	"cmp"
	"net"
	"regexp"
	"strings"
)

// PNNames has the name of each PN of a ring by its address; "" for one without a name.
type PNNames map[string]string

// Names returns those of the ring's PNs.
func (r Ring) Names() PNNames {
	names := PNNames{}
	for _, m := range r.PNs {
		names[m.Address] = m.Name
	}
	return names
}

// PNNames returns those of a ring; a cluster has none.
func (s Status) PNNames() PNNames {
	if s.Ring == nil {
		return nil
	}
	return s.Ring.Names()
}

// Names returns those of the members.
func (r RingTrust) Names() PNNames {
	names := PNNames{}
	for _, m := range r.PNs {
		names[m.Address] = m.Name
	}
	return names
}

// Of returns what an operator calls the PN of an address: its name, or else that address.
func (n PNNames) Of(address string) string { return cmp.Or(n[address], address) }

// Serving returns s with the names of its PNs.
func (n PNNames) Serving(s Serving) Serving {
	s.Home, s.Serving = n.Of(s.Home), n.Of(s.Serving)
	return s
}

var addressWithPort = regexp.MustCompile(`(\[[0-9a-f:.]+\]|[0-9]+(\.[0-9]+){3}):[0-9]+`)

// In returns a text with the names in place of the addresses of PNs.
func (n PNNames) In(text string) string { return addressWithPort.ReplaceAllStringFunc(text, n.Of) }

// Address returns that of the one PN with a name, in any case, or with an IP address. Any other text is returned as it is.
func (n PNNames) Address(pn string) string {
	var matches []string
	for address, name := range n {
		if host, _, _ := net.SplitHostPort(address); pn != "" && (host == pn || strings.EqualFold(name, pn)) {
			matches = append(matches, address)
		}
	}
	if len(matches) == 1 {
		return matches[0]
	}
	return pn
}
