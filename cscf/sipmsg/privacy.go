package sipmsg

import "strings"

// WithholdsIdentity reports whether Privacy hides the sender: by id (RFC 3325 §9.3), user or
// header (RFC 3323 §4.2). Other values, such as history and session, concern other data.
func (m *Message) WithholdsIdentity() bool {
	for line := range m.Values(Privacy) {
		for v := range strings.FieldsFuncSeq(line, func(r rune) bool { return r == ';' || r == ',' || r <= ' ' }) {
			if equalFold(v, "id") || equalFold(v, "user") || equalFold(v, "header") {
				return true
			}
		}
	}
	return false
}
