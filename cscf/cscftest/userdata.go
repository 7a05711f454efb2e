package cscftest

import "bellwether/cscf/hss"

// UserData applies an IMSSubscription document, for a subscriber or for PSIs. The document's
// identities replace the subscriber's; the password stays.
func (c *Cluster) UserData(xml string) {
	c.t.Helper()
	cmd, err := hss.PutUserData(c.State(), []byte(xml))
	if err != nil {
		c.t.Fatalf("read User-Data: %v", err)
	}
	c.Apply(cmd)
}
