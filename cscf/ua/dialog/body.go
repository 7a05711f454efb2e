package dialog

import (
	"bytes"
	"cmp"
	"strings"

	"bellwether/cscf/sipmsg"
)

// ContentType returns the media type of a message's body, in lower case and without
// parameters.
func ContentType(m *sipmsg.Message) string {
	value, _ := m.Value(sipmsg.ContentType)
	return mediaType(value)
}

func mediaType(value string) string {
	value, _, _ = strings.Cut(value, ";")
	return strings.ToLower(strings.TrimSpace(value))
}

// Content returns the media type and the body of a message, or those inside its message/cpim
// (RFC 3862). The type is "" if that is malformed or has a transfer encoding.
func Content(m *sipmsg.Message) (contentType string, body []byte) {
	if contentType, body = ContentType(m), m.Body(); contentType != "message/cpim" {
		return contentType, body
	}
	contentType = ""
	for blocks := 0; ; {
		line, rest, found := bytes.Cut(body, []byte("\n"))
		name, value, _ := strings.Cut(strings.ToLower(strings.TrimSpace(string(line))), ":")
		switch body = rest; {
		case !found, name == "content-transfer-encoding" && !strings.Contains(value, "bit") && !strings.Contains(value, "binary"):
			return "", nil
		case name == "content-type":
			contentType = mediaType(value)
		case name == "":
			// Some senders write both blocks of headers as one.
			if blocks++; blocks == 2 || contentType != "" {
				return cmp.Or(contentType, "text/plain"), body
			}
		}
	}
}
