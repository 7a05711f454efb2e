package trace

import (
	"bytes"
	"slices"
	"strings"
)

// privateTypes are the media types, beside text/*, of what people write or of the keys that they press.
var privateTypes = []string{
	"message/cpim", "application/vnd.3gpp.sms", "application/vnd.3gpp2.sms", "application/vnd.3gpp.ussd+xml",
	"application/dtmf", "application/kpml-response+xml", "application/vnd.nortelnetworks.digits", "audio/telephone-event",
}

// privateElements are those in which a web page and its proxy send what people write.
var privateElements = []string{"Text", "subject", "field"}

// maskContent masks what people write and the keys that they press: a Subject, the whole body
// of a MESSAGE, and any other body or part of a private type.
func maskContent(raw []byte) {
	if bytes.HasPrefix(raw, []byte("<")) {
		maskPage(raw)
		return
	}
	raw = raw[skip(raw, 0):]
	private, inBody := bytes.HasPrefix(raw, []byte("MESSAGE ")), false
	for rest := raw; len(rest) > 0; {
		n := lineLen(rest, true)
		name, value, _ := bytes.Cut(rest[:n], []byte(":"))
		blankLine := rest[0] == '\r' || rest[0] == '\n'
		switch {
		case blankLine && private && !inBody:
			hide(rest)
			return
		case blankLine && private:
			n, private = maskPart(rest), false
		case blankLine:
			inBody = true
		case isHeader(name, "content-type", "c"):
			private = private || isPrivateType(value)
		case isHeader(name, "subject", "s"):
			hide(value)
		}
		rest = rest[n:]
	}
}

func isHeader(name []byte, long, compact string) bool {
	name = bytes.TrimSpace(name)
	return bytes.EqualFold(name, []byte(long)) || bytes.EqualFold(name, []byte(compact))
}

func isPrivateType(contentType []byte) bool {
	mediaType, _, _ := strings.Cut(strings.ToLower(string(contentType)), ";")
	mediaType = strings.Join(strings.Fields(mediaType), "")
	return strings.HasPrefix(mediaType, "text/") || slices.Contains(privateTypes, mediaType)
}

// maskPart masks a body up to the next multipart boundary, and returns that length.
func maskPart(body []byte) (n int) {
	for n < len(body) && !bytes.HasPrefix(body[n:], []byte("--")) {
		n += lineLen(body[n:], false)
	}
	hide(body[:n])
	return n
}

// maskPage masks the DTMF digit and the private elements of a message between a web page and its
// proxy. The proxy has encoded it, so < and > occur only in tags.
func maskPage(raw []byte) {
	if _, digit, _ := bytes.Cut(raw, []byte(` digit="`)); len(digit) > 0 {
		hide(digit[:1])
	}
	for element := range bytes.SplitSeq(raw, []byte("<")) {
		tag, text, _ := bytes.Cut(element, []byte(">"))
		name, _, _ := bytes.Cut(tag, []byte(" "))
		if slices.Contains(privateElements, string(name)) {
			hide(text)
		}
	}
}
