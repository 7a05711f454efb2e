package sdp

import (
	"iter"
	"net/netip"
	"strings"

	"bellwether/cscf/sipmsg"
)

// SourceHeader gives the address from which a party has sent SDP that names another one, as
// in "203.0.113.7;sdp=10.0.0.7". The first proxy sets it, whatever the party has written,
// and the last one removes it. It holds only while the SDP has the address in its parameter,
// so a server that anchors the media need not know it.
const SourceHeader = "Bellwether-Source"

// Addresses yields those of c= and a=rtcp in a message's description, but for host names and
// the unspecified address.
func Addresses(m *sipmsg.Message) iter.Seq[netip.Addr] {
	return func(yield func(netip.Addr) bool) {
		for line := range Lines(string(Body(m))) {
			if name, value := SplitLine(line); name == "c=" || name == "rtcp" {
				if a := Address(value); a.IsValid() && !a.IsUnspecified() && !yield(a) {
					return
				}
			}
		}
	}
}

// SetSource replaces SourceHeader. The zero address removes it.
func SetSource(m *sipmsg.Message, source netip.Addr) {
	if m.RemoveNamed(SourceHeader); !source.IsValid() || len(m.Body()) == 0 {
		return
	}
	source = source.Unmap().WithZone("")
	for named := range Addresses(m) {
		if named != source {
			m.AddNamed(SourceHeader, source.String()+";sdp="+named.String())
			return
		}
	}
}

// Source reads SourceHeader. The result is zero if the SDP names only its sender, or is
// that of a relay or a trusted server.
func Source(m *sipmsg.Message) netip.Addr {
	for value := range m.Named(SourceHeader) {
		source, named, _ := strings.Cut(value, ";sdp=")
		want := Address(named)
		for a := range Addresses(m) {
			if a == want {
				return Address(source)
			}
		}
	}
	return netip.Addr{}
}
