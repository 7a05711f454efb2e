package pcscf

import (
	"fmt"
	"slices"
	"time"

	"bellwether/cscf/sipmsg"
)

// markIntegrity tells the S-CSCF that a REGISTER came over the flow of its live binding
// (TS 24.229 §7.2A.2), which Path does not show. Only external subscribers need the mark.
func (c *CSCF) markIntegrity(m *sipmsg.Message, reg *registration) {
	st := c.core.State()
	impi, _ := st.IMPI(reg.aor)
	if !st.External(impi) {
		return
	}
	b := c.table.binding(reg.id)
	if b == nil || b.Gone || !time.Now().Before(b.Expires) || !sameFlow(b.Flow, reg.flow) {
		return
	}
	values := slices.Collect(m.Values(sipmsg.Authorization))
	if len(values) == 0 { // as an IMS phone writes before its first challenge
		values = []string{fmt.Sprintf(`Digest username=%s, realm=%s, uri=%s, nonce="", response=""`,
			sipmsg.Quote(impi), sipmsg.Quote(c.realm(reg.aor)), sipmsg.Quote(m.RequestURI()))}
	}
	m.Remove(sipmsg.Authorization)
	for _, v := range values {
		m.Add(sipmsg.Authorization, v+`, integrity-protected="ip-assoc-yes"`)
	}
}
