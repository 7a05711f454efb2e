package state

// forwards reports whether a route sends one number's calls back over their trunk, to another
// international number.
func (r *Route) forwards() bool {
	return r.From != "" && r.From == r.Trunk && r.Exact() && len(r.Prepend) > 1 && r.Prepend[0] == '+'
}

// forwardsInCircle reports whether r and the other forwarding routes lead back to r's number.
func (t *routeTables) forwardsInCircle(r *Route) bool {
	seen := map[string]bool{}
	for left := []*Route{r}; len(left) > 0; left = left[1:] {
		number := left[0].Rewrite(left[0].Match)
		if number == r.Match {
			return true
		}
		if seen[number] {
			continue
		}
		seen[number] = true
		for _, next := range t.of(r).under(number).routes {
			if next.Match == number && next.forwards() {
				left = append(left, next)
			}
		}
	}
	return false
}
