package scscf

import (
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/ha"
)

// Restorable returns the user of a stored registration, and the P-CSCF bindings of its contacts.
// The IMPI is "" for any other record, and unless a restored state has the same subscriber, and
// gives none of the registered identities to another one.
func Restorable(st *state.State, sealer *token.Sealer, r ha.Record) (impi string, bindings []token.Token) {
	if !strings.HasPrefix(r.Key, userPrefix) {
		return "", nil
	}
	u, err := decodeUser(new(user), r)
	if err != nil || len(u.Contacts) == 0 {
		return "", nil
	}
	for _, id := range u.Profile.Identities {
		switch o := st.OwnerOf(id.URI); {
		case o == state.Owner{}:
		case o.IMPI == u.IMPI && (o.External || o.Since == u.Profile.Since):
			impi = u.IMPI
		default:
			return "", nil
		}
	}
	if impi == "" {
		return "", nil
	}
	c := CSCF{cfg: Config{Sealer: sealer}}
	for _, a := range u.Contacts {
		for _, path := range a.Path {
			bindings = append(bindings, c.tokenIn(path))
		}
	}
	return impi, bindings
}
