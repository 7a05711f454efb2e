package pcscf

import (
	"strings"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/routing/token"
	"bellwether/ha"
)

// BindingOf returns the token of the binding that a record stores, and the registered identity.
// For a security association it returns only the token of its binding, and else neither.
func BindingOf(r ha.Record) (t token.Token, aor string) {
	switch {
	case strings.HasPrefix(r.Key, keyPrefix):
		if b, err := decodeBinding(new(binding), r); err == nil && !b.Gone {
			return token.Token{Mode: token.Binding, Group: r.Group, Binding: b.ID}, b.AOR
		}
	case strings.HasPrefix(r.Key, associationPrefix):
		var a association
		if err := cbor.Unmarshal(r.Value, &a); err == nil {
			return token.Token{Mode: token.Binding, Group: r.Group, Binding: a.Binding}, ""
		}
	}
	return t, ""
}
