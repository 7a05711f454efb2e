package scscf

import (
	"maps"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/encoding/packed"
)

// An S-CSCF of 0.3.0 refuses a user's record that ends with a credential. So the credential is
// only in memory until every node has been upgraded.

func storesCredentials(st *state.State) bool { return st.Schema() >= state.CredentialVersion }

// readableByAll returns the piece of a user for the store, or for another group.
func (c *CSCF) readableByAll(u *user, piece packed.Piece) []byte {
	if !u.Credential.IsZero() && !storesCredentials(c.core.State()) {
		piece = piece[:len(piece)-1-len(u.Credential)]
	}
	return piece.Bytes()
}

// storeCredentials stores the users again, once the upgrade is complete.
func (g *registrar) storeCredentials() {
	g.mu.RLock()
	impis := slices.Collect(maps.Keys(g.users))
	g.mu.RUnlock()
	for _, impi := range impis {
		g.mu.Lock()
		if u := g.at(impi); u != nil && !u.Credential.IsZero() && !g.stopped {
			g.persist(impi, nil)
		}
		g.mu.Unlock()
	}
}
