package pcscf

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	"bellwether/cscf/alg"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/role"
	"bellwether/cscf/service/release"
)

var _ role.Responder = (*CSCF)(nil)

// Respond implements role.Responder. With "unbind ID" an S-CSCF ends the binding of a phone
// that the network de-registers (TS 24.229 §5.2.5.2). The phone's dialogs go on.
// The reply to "phones" counts the registered phones by their proxy address, in JSON, and that
// to "remaining" the phones that have not moved to another P-CSCF.
func (c *CSCF) Respond(query []byte) ([]byte, error) {
	if reports, ok := bytes.CutPrefix(query, []byte(ipsec.ReportPrefix)); ok {
		return nil, c.sas.report(reports)
	}
	if alg.IsPoll(query) {
		return c.alg.Respond(query)
	}
	if bytes.HasPrefix(query, []byte("{")) && c.ibcf != nil {
		return c.ibcf.Respond(query)
	}
	if release.IsQuery(query) && c.ibcf != nil {
		return release.Respond(query, c.ibcf.Release)
	}
	switch string(query) {
	case "remaining":
		return json.Marshal(c.remaining())
	case "phones":
		c.table.mu.RLock()
		defer c.table.mu.RUnlock()
		return json.Marshal(c.table.proxies)
	}
	var id uint64
	if _, err := fmt.Sscanf(string(query), "retain %d", &id); err == nil {
		c.table.retain(id)
		return nil, nil
	}
	if _, err := fmt.Sscanf(string(query), "unbind %d", &id); err != nil {
		return nil, fmt.Errorf("query a P-CSCF: %w", err)
	}
	durable := make(chan error, 1)
	c.table.unbind(id, func(err error) { durable <- err })
	return nil, <-durable
}

func (t *table) unbind(id uint64, durable func(error)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if b := t.at(id); b != nil && !b.Gone {
		if t.end(b, time.Now()); !t.holds(b.AOR) {
			t.c.users.Release(b.AOR)
		}
	}
	t.persist(id, durable)
}
