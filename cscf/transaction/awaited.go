package transaction

import "slices"

// AwaitedGroups returns the groups that owe a final response.
func (l *Layer) AwaitedGroups() (groups []uint32) {
	for _, c := range l.clients {
		if g := c.to.Group; g != 0 && c.state <= proceeding && !slices.Contains(groups, g) {
			groups = append(groups, g)
		}
	}
	return groups
}
