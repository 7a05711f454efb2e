package state

import "slices"

// Names is a sorted set. Merge keeps what concurrent edits have added to it and removed from it.
type Names []string

// NamesOf returns the set of some names; nil if there is none.
func NamesOf(names ...string) Names { return slices.Compact(slices.Sorted(slices.Values(names))) }

func (n Names) without(others Names) Names {
	return NamesOf(slices.DeleteFunc(slices.Clone(n), func(name string) bool { return slices.Contains(others, name) })...)
}

func (n Names) merge(base, edited Names) Names {
	return NamesOf(slices.Concat(n.without(base.without(edited)), edited.without(base))...)
}

func (n Names) validate(what string, limit int) error {
	for _, name := range n {
		if err := checkText("one of the "+what, name, maxName); err != nil {
			return err
		}
	}
	return checkRange("the number of "+what, len(n), 0, limit)
}
