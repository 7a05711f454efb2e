package pcscf

import "bellwether/cscf/sipmsg"

// addressee returns the binding that a request for b goes to. The web-call proxies are bindings of one
// user that take over each other's dialogs, so there the remote target decides (RFC 3261 §12.2.2): the
// proxy that began a dialog may have registered again since.
func (c *CSCF) addressee(b *binding, m *sipmsg.Message) *binding {
	if m.ToTag() != "" && !b.has(m.RequestURI()) {
		if other := c.table.otherAt(b, m.RequestURI()); other != nil && c.alg.MayBeWebCallProxy(other.Flow.Remote.Addr().Unmap()) {
			return other
		}
	}
	return b
}

// otherAt returns another registered binding of a binding's user that has a contact, or nil.
func (t *table) otherAt(b *binding, contact string) *binding {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for other := range t.owned(b.AOR) {
		if other.ID != b.ID && !other.Gone && other.has(contact) {
			return other
		}
	}
	return nil
}
