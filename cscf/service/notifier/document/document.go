// Package document writes the bodies of notifications: registration state (RFC 3680),
// presence (RFC 3863), dialog state (RFC 4235) and message summaries (RFC 3842).
// It also reads published presence.
//
// The package is pure, and does not decide what a watcher may see.
//
// Invariant: every document but a summary is well-formed XML in UTF-8 with the full state, whatever
// the text in its fields. Failure mode: only ParsePIDF fails.
package document

import (
	"encoding/xml"
	"strings"
)

// The media types of the documents.
const (
	ReginfoType    = "application/reginfo+xml"
	PIDFType       = "application/pidf+xml"
	DialogInfoType = "application/dialog-info+xml"
)

// escape makes text safe as character data and as an attribute value.
func escape(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // a Builder never fails
	return b.String()
}
