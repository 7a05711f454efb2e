package sdp

import (
	"iter"
	"net/netip"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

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

// SetSource replaces a message's private.Source. The zero address removes it.
func SetSource(m *sipmsg.Message, source netip.Addr) {
	var s private.Source
	if source = source.Unmap().WithZone(""); source.IsValid() && len(m.Body()) > 0 {
		for named := range Addresses(m) {
			if named != source {
				s = private.Source{From: source, Named: named}
				break
			}
		}
	}
	private.SetSource(m, s)
}

// Source reads a message's private.Source. The result is zero if the SDP names only its sender, or is
// that of a relay or a trusted server.
func Source(m *sipmsg.Message) netip.Addr {
	if s := private.SourceOf(m); s.From.IsValid() {
		for a := range Addresses(m) {
			if a == s.Named {
				return s.From
			}
		}
	}
	return netip.Addr{}
}
