package sipmsg

// Secure reports whether a request may travel over TLS only: its Request-URI or
// its topmost Route is a sips URI (RFC 3261 §16.6 step 4, §26.2.2).
func (m *Message) Secure() bool {
	if IsSIPS(m.RequestURI()) {
		return true
	}
	if route, _ := m.Value(Route); hasPrefixFold(route, "<sip:") {
		return false
	}
	top, ok := m.TopRoute()
	return ok && IsSIPS(top.URI)
}

// IsSIPS reports whether a URI has the scheme sips.
func IsSIPS(uri string) bool {
	return hasPrefixFold(uri, "sips:")
}
