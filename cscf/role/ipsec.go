package role

import "bellwether/cscf/ipsec"

// Protector is a role that has IPsec security associations, which a front needs again after its
// restart, and when it takes over a service address.
type Protector interface {
	// Sets lists the sets of the group.
	Sets() []ipsec.ID
	// WithSet calls fn with a set, if that still exists. The set does not change during the call.
	WithSet(id ipsec.ID, fn func(ipsec.Update))
}
