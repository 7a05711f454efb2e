package diameter

import "slices"

// serves reports whether capabilities have an application itself, and not only relaying.
func serves(capabilities AVPs, application uint32) bool {
	return slices.ContainsFunc(capabilities, func(a AVP) bool { return supports(AVPs{a}, application) && !supports(AVPs{a}, relayApplication) })
}

// serverRealm returns the peer's realm. That of a relay says nothing about the server's, so ours is assumed.
func (c *conn) serverRealm() string {
	if c.serves && c.realm != "" {
		return c.realm
	}
	return c.node.cfg.Realm
}

// WithDefaultRealm returns the AVPs with realm in place of an empty Destination-Realm. It does
// not change them.
func WithDefaultRealm(avps AVPs, realm string) AVPs {
	i := slices.IndexFunc(avps, func(a AVP) bool { return a.Attribute == DestinationRealm })
	if i >= 0 && avps.Text(DestinationRealm) == "" {
		avps = slices.Clone(avps)
		avps[i] = DestinationRealm.Text(realm)
	}
	return avps
}
