package private

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

// Media is what an edge says about its relay, in Bellwether-Media: in an INVITE, its 2xx or a phone's 488 that it
// relays, and in a BYE or its response what it has measured.
type Media struct {
	Relayed bool       // the message has the header
	Relay   netip.Addr // in an INVITE that may have no SDP to name it

	Measured     bool
	Access, Core Quality
}

// Quality is that of the packets from one side of a relay.
type Quality struct {
	Packets, Lost uint64
	Jitter        time.Duration
	MOS           float64
	Silent        bool
}

const (
	relayed   = "relayed"
	relayedAt = relayed + ";at="
	// qualityFormat has the jitter in microseconds.
	qualityFormat = "packets=%d;lost=%d;jitter=%d;mos=%g;silent=%t"
)

// MediaOf reads a message.
func MediaOf(m *sipmsg.Message) (md Media) {
	for value := range m.Named(mediaHeader) {
		md.Relayed, md.Measured = true, false
		if at, ok := strings.CutPrefix(value, relayedAt); ok {
			md.Relay = address(at)
		} else if near, far, ok := strings.Cut(value, ", "); ok {
			md.Measured = md.Access.parse(near, "access;") && md.Core.parse(far, "core;")
		}
	}
	return md
}

func (q *Quality) parse(text, side string) bool {
	var read Quality
	_, err := fmt.Sscanf(text, side+qualityFormat, &read.Packets, &read.Lost, &read.Jitter, &read.MOS, &read.Silent)
	read.Jitter *= time.Microsecond
	*q = read
	return err == nil && q.MOS >= 0 && q.MOS <= 5
}

func (q Quality) format() string {
	return fmt.Sprintf(qualityFormat, q.Packets, q.Lost, q.Jitter.Microseconds(), float64(int(q.MOS*100+0.5))/100, q.Silent)
}

// SetMedia replaces what a message says. The zero value removes it.
func SetMedia(m *sipmsg.Message, md Media) {
	var value string
	switch {
	case md.Measured:
		value = "access;" + md.Access.format() + ", core;" + md.Core.format()
	case md.Relay.IsValid():
		value = relayedAt + md.Relay.String()
	case md.Relayed:
		value = relayed
	}
	set(m, mediaHeader, value)
}

// CopyMedia gives a back-to-back user agent's message the Media of the one that it stands for.
func CopyMedia(to, from *sipmsg.Message) { copyHeader(to, from, mediaHeader) }

// AskForMusic marks a hold, at the holder's edge, for the edge of the other phone.
func AskForMusic(m *sipmsg.Message) { m.AddNamed(holdHeader, "music") }

// TakeMusic removes the mark of AskForMusic, and reports whether there was one.
func TakeMusic(m *sipmsg.Message) bool { return m.RemoveNamed(holdHeader) > 0 }

// Source is the address from which a party has sent SDP that names another one, as in
// "Bellwether-Source: 203.0.113.7;sdp=10.0.0.7". The first proxy sets it, whatever the party has
// written, and the last one removes it. It holds only while the SDP has the address Named, so a
// server that anchors the media need not know it.
type Source struct {
	From, Named netip.Addr
}

// SourceOf reads a message.
func SourceOf(m *sipmsg.Message) Source {
	value, ok := first(m, sourceHeader)
	if !ok {
		return Source{}
	}
	from, named, _ := strings.Cut(value, ";sdp=")
	return Source{address(from), address(named)}
}

// SetSource replaces what a message says. The zero value removes it.
func SetSource(m *sipmsg.Message, s Source) {
	var value string
	if s.From.IsValid() {
		value = s.From.String() + ";sdp=" + s.Named.String()
	}
	set(m, sourceHeader, value)
}

// CopySource is CopyMedia for the Source.
func CopySource(to, from *sipmsg.Message) { copyHeader(to, from, sourceHeader) }

// address is zero for a malformed one.
func address(text string) netip.Addr {
	a, _ := netip.ParseAddr(text)
	return a.Unmap().WithZone("")
}
