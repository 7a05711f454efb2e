package transaction

import (
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
)

// maxCutName bounds what is left of a display name that has to be cut, in bytes.
const maxCutName = 256

// fitted returns a response to an INVITE as it fits a frame to the peer, if shorter names achieve that.
func (s *server) fitted(m *sipmsg.Message) *sipmsg.Message {
	room, limited := s.peer.room()
	if !limited || s.own || s.peer.InProcess || len(m.Freeze()) <= room {
		return m
	}
	if cut := withShorterNames(m, room); cut != nil {
		return cut
	}
	return m
}

// withShorterNames returns a copy of m whose display names in From and P-Asserted-Identity have
// lost their ends, so that it fits the room; nil if that is too little. A request is compact.
func withShorterNames(m *sipmsg.Message, room int) *sipmsg.Message {
	from, _ := m.From()
	named := []sipmsg.NameAddr{from}
	for element := range m.Elements(sipmsg.PAssertedIdentity) {
		a, _ := sipmsg.ParseNameAddr(element)
		named = append(named, a)
	}
	if !slices.ContainsFunc(named, func(a sipmsg.NameAddr) bool { return a.Display != "" }) {
		return nil
	}
	within := func(limit int) *sipmsg.Message {
		cut := m.Clone()
		cut.Remove(sipmsg.PAssertedIdentity)
		for i, a := range named {
			a.Display = CutName(a.Display, limit)
			if i == 0 {
				cut.Set(sipmsg.From, a.String())
			} else {
				cut.Add(sipmsg.PAssertedIdentity, a.String())
			}
		}
		if cut.IsRequest() {
			cut.Compact()
		}
		return cut
	}
	fits := within(0)
	if len(fits.Freeze()) > room {
		return nil
	}
	for least, step := 0, maxCutName/2; step > 0; step /= 2 {
		if longer := within(least + step); len(longer.Freeze()) <= room {
			fits, least = longer, least+step
		}
	}
	return fits
}

// CutName returns the whole characters among the first bytes of a display name.
func CutName(name string, bytes int) string {
	if len(name) <= bytes {
		return name
	}
	return strings.ToValidUTF8(name[:bytes], "")
}
