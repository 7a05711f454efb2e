package dialog

import (
	"bytes"
	"io"
	"mime"
	"mime/multipart"
	"strings"

	"bellwether/cscf/sipmsg"
)

// SDPType is the media type of a session description.
const SDPType = "application/sdp"

// ContentType returns the media type of a message's body, in lower case and without
// parameters.
func ContentType(m *sipmsg.Message) string {
	value, _ := m.Value(sipmsg.ContentType)
	value, _, _ = strings.Cut(value, ";")
	return strings.ToLower(strings.TrimSpace(value))
}

// SDP returns the session description in a message's body or in one of its parts
// (RFC 5621); nil if there is none.
func SDP(m *sipmsg.Message) []byte {
	if ContentType(m) == SDPType && len(m.Body()) > 0 {
		return m.Body()
	}
	value, _ := m.Value(sipmsg.ContentType)
	_, params, _ := mime.ParseMediaType(value)
	for parts := multipart.NewReader(bytes.NewReader(m.Body()), params["boundary"]); ; {
		part, err := parts.NextRawPart()
		if err != nil {
			return nil
		}
		if partType, _, _ := mime.ParseMediaType(part.Header.Get("Content-Type")); partType == SDPType {
			sdp, _ := io.ReadAll(part) // what is missing makes the SDP invalid
			return sdp
		}
	}
}
