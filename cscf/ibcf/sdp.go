package ibcf

import (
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
		o.Received, o.Sent = line, line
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
