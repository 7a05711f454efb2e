package service

import (
	"strings"

	"bellwether/controller/state"
)

// IsGroup reports whether a canonical identity is the number of a ring group in the home domain.
func IsGroup(st *state.State, domain, identity string) bool {
	number, host, _ := strings.Cut(strings.TrimPrefix(identity, "sip:"), "@")
	e, _ := st.Extension(number)
	return e.Group != nil && strings.EqualFold(host, domain)
}
