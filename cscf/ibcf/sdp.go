package ibcf

import (
	"bytes"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
)

// What a leg keeps, in bytes.
const (
	maxSDPBytes    = 8 << 10
	maxOriginBytes = 258
)

// findSDP returns the offer or the answer in a message.
func findSDP(m *sipmsg.Message) (sdp.Part, bool) {
	if _, method := m.CSeq(); method == "OPTIONS" || method == "INFO" || m.Status() >= 300 {
		return sdp.Part{}, false
	}
	return sdp.Find(m)
}

// setOffer gives a request of a transfer the SDP that a party has sent from source.
func setOffer(m *sipmsg.Message, description []byte, source netip.Addr) {
	m.SetBody(sdp.ContentType, description)
	sdp.SetSource(m, source)
}

// withoutDirection takes a session off hold.
func withoutDirection(description []byte) []byte {
	return sdp.Join(slices.DeleteFunc(slices.Collect(sdp.Lines(string(description))), func(line string) bool {
		name, _ := sdp.SplitLine(line)
		return name == "sendonly" || name == "recvonly" || name == "inactive"
	}))
}

// The number of m= lines in a session never falls (RFC 3264 §8). A phone that takes a call over may
// have fewer than the trunk, which then gets the others as disabled. The phone does not see those.

// countStreams returns the number of m= lines.
func countStreams(description []byte) int { return bytes.Count(description, []byte("\nm=")) }

// withStreamsOf appends the further streams of an earlier description, with port 0.
func withStreamsOf(description, earlier []byte) []byte {
	own := countStreams(description)
	d, err := sdp.Parse(string(earlier), maxSections)
	if err != nil || own >= len(d.Sections) {
		return description
	}
	lines := slices.Collect(sdp.Lines(string(description)))
	for _, s := range d.Sections[own:] {
		lines = append(lines, "m="+strings.Join(slices.Concat(s.Fields[:1], []string{"0"}, s.Fields[2:]), " "), "c=IN IP4 0.0.0.0")
	}
	return sdp.Join(lines)
}

// withoutDisabledStreams removes those at the end of a description, down to a number.
func withoutDisabledStreams(description []byte, keep int) []byte {
	d, err := sdp.Parse(string(description), maxSections)
	for i := len(d.Sections) - 1; err == nil && i >= keep && d.Sections[i].Port == 0; i-- {
		description = description[:bytes.LastIndex(description, []byte("\nm="))+1]
	}
	return description
}

// origin keeps the o= line of a session the same when another phone takes over (RFC 3264 §8).
type origin struct {
	Received, Sent string
	Rewrite        bool
}

func (o *origin) apply(description []byte) []byte {
	lines := slices.Collect(sdp.Lines(string(description)))
	i := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "o=") })
	if i < 0 {
		return description
	}
	line, fields := strings.Clone(lines[i][:min(len(lines[i]), maxOriginBytes)]), strings.Fields(o.Sent)
	if !o.Rewrite || len(fields) != 6 {
		if !precedes(strings.Fields(line), fields) { // else the next version would be one that the trunk has had
			o.Received, o.Sent = line, line
		}
		return description
	}
	if line != o.Received {
		version, _ := strconv.ParseUint(fields[2], 10, 63)
		fields[2] = strconv.FormatUint(version+1, 10)
		o.Received, o.Sent = line, strings.Join(fields, " ")
	}
	lines[i] = o.Sent
	return sdp.Join(lines)
}

// precedes reports whether the fields of an o= line name an earlier version of another's session, as
// in a 2xx that is retransmitted after a re-INVITE.
func precedes(fields, other []string) bool {
	if len(fields) != 6 || len(other) != 6 || fields[1] != other[1] {
		return false
	}
	version, _ := strconv.ParseUint(fields[2], 10, 63)
	last, _ := strconv.ParseUint(other[2], 10, 63)
	return version < last
}
