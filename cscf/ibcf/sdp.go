package ibcf

import (
	"regexp"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg"
)

const (
	sdpType     = "application/sdp"
	maxSDPBytes = 8 << 10 // that a leg keeps
)

var (
	directionLine = regexp.MustCompile(`(?m)^a=(sendonly|recvonly|inactive)\r?\n`)
	originLine    = regexp.MustCompile(`(?m)^o=[^\r\n]{1,256}`)
)

// hasSDP reports whether a message has an offer or an answer.
func hasSDP(m *sipmsg.Message) bool {
	if _, method := m.CSeq(); method == "OPTIONS" || method == "INFO" {
		return false
	}
	contentType, _ := m.Value(sipmsg.ContentType)
	return len(m.Body()) > 0 && m.Status() < 300 && strings.HasPrefix(strings.ToLower(contentType), sdpType)
}

// withoutDirection takes a session off hold.
func withoutDirection(sdp []byte) []byte { return directionLine.ReplaceAll(sdp, nil) }

// origin keeps the o= line of a session the same when another phone takes over (RFC 3264 §8).
type origin struct {
	Received, Sent string
	Rewrite        bool
}

func (o *origin) apply(sdp []byte) []byte {
	line, fields := string(originLine.Find(sdp)), strings.Fields(o.Sent)
	if !o.Rewrite || len(fields) != 6 {
		o.Received, o.Sent = line, line
		return sdp
	}
	if line != o.Received {
		version, _ := strconv.ParseUint(fields[2], 10, 63)
		fields[2] = strconv.FormatUint(version+1, 10)
		o.Received, o.Sent = line, strings.Join(fields, " ")
	}
	return originLine.ReplaceAllLiteral(sdp, []byte(o.Sent))
}
