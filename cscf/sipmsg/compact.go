package sipmsg

// Compact gives the headers that have a compact form in RFC 3261 §7.3.3 that name. Those of
// extensions keep theirs, since not everybody who knows the extension knows the letter.
func (m *Message) Compact() {
	for i := range m.lines {
		switch l := &m.lines[i]; l.header {
		case ViaHeader, From, To, CallID, Contact, Supported, Subject, ContentLength, ContentType, ContentEncoding:
			*l = line{header: l.header, text: string(rune(headerTable[l.header].compact)), nameSize: 1, value: l.value}
			m.edited = true
		}
	}
}
