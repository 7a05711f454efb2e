package dialog

import (
	"strings"

	"bellwether/cscf/sipmsg"
)

// ContentType returns the media type of a message's body, in lower case and without
// parameters.
func ContentType(m *sipmsg.Message) string {
	value, _ := m.Value(sipmsg.ContentType)
	value, _, _ = strings.Cut(value, ";")
	return strings.ToLower(strings.TrimSpace(value))
}
