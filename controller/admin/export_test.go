package admin

import (
	"maps"
	"slices"
)

// Stated lists the calls for which a role is stated.
func Stated() []string { return slices.Sorted(maps.Keys(Handler(nil).(*handler).needs)) }
