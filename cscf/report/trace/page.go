package trace

import (
	"bytes"
	"strings"
)

const pageMark = "\n<!-- Call-ID: "

// PageMessage returns the Raw of an XML message between a web page and its proxy. It
// is found by the Call-ID, and by any that continues that with "-".
func PageMessage(xml []byte, callID string) []byte {
	return append(xml, pageMark+callID+" -->"...)
}

// pageMessageOf reports whether raw is a PageMessage of a Call-ID.
func pageMessageOf(raw []byte, callID string) bool {
	if len(raw) == 0 || raw[0] != '<' {
		return false
	}
	id, _, _ := strings.Cut(callID, "-")
	return bytes.HasSuffix(raw, []byte(pageMark+id+" -->"))
}
