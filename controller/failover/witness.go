package failover

import "bellwether/controller/state"

// Successors lists the voters to which a witness may pass the leadership: those that are up
// and are no witnesses, unless an operator has moved their work away.
func Successors(st *state.State, votes, up map[string]bool) (names []string) {
	s := step{State: st}
	for n := range st.Nodes() {
		if n.Fronts() && votes[n.Name] && up[n.Name] && !s.drained(n.Name) && !Manual(st, n.Name) && !st.Leaving(n.Name) {
			names = append(names, n.Name)
		}
	}
	return names
}
