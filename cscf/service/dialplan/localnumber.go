package dialplan

import (
	"strings"

	"bellwether/controller/state"
)

// IsNumber reports whether a user part is digits that a phone can dial, with or without a +.
func IsNumber(user string) bool {
	dialled, ok := clean(user)
	return ok && isDigits(strings.TrimPrefix(dialled, "+"))
}

// IsLocalNumber reports whether the area code makes an international number of some digits.
func IsLocalNumber(st *state.State, dialled, international string) bool {
	n, ok := countryOf(st).local(st, dialled)
	return ok && n.text == international
}
