package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// suggest says what to write for an unknown key of the mapping at path: the key that
// was probably meant, its right place, or which keys there are.
func (r *reader) suggest(path, key string, f fields) string {
	all := slices.Sorted(maps.Keys(f))
	if p, found := mistake(key); found {
		return p.What + ": " + p.Write
	}
	if advice, found := misplaced(path, key); found && !r.json {
		return advice
	}
	if near, ok := Nearest(strings.ToLower(key), all); ok {
		return "write " + near
	}
	return "remove it, or write one of " + strings.Join(all, ", ")
}

// misplaced recognises a key that exists, but with other nesting: one that is written
// with a dot as in the manual, or indented wrongly.
func misplaced(path, key string) (advice string, found bool) {
	if strings.Contains(path, "[") { // the entries of a list have keys of their own
		return "", false
	}
	var owners []string
	for _, v := range values(defaults()) {
		section, leaf, nested := strings.Cut(v.key, ".")
		switch {
		case key == section:
			return "it is a section of its own, so write it without indentation", true
		case nested && key == v.key:
			return fmt.Sprintf("write %s: {%s: …}, or %s indented below %s", section, leaf, leaf, section), true
		case nested && key == leaf:
			owners = append(owners, section)
		}
	}
	return "write it indented below " + strings.Join(owners, " or "), len(owners) > 0
}

// Nearest returns the one of the known words that a misspelt one probably
// means: at most two edits, and less than half of it, away.
func Nearest(word string, known []string) (string, bool) {
	best, found := 3, ""
	for _, k := range known {
		if d := distance(clip(word), k); d < best && 2*d < len(k) {
			best, found = d, k
		}
	}
	return found, found != ""
}

// distance is the number of edits between two short words: of a character, or
// of two that changed places.
func distance(a, b string) int {
	before, last := make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := range len(a) {
		row := make([]int, len(b)+1)
		row[0] = i + 1
		for j := range len(b) {
			cost := last[j]
			if a[i] != b[j] {
				cost++
			}
			row[j+1] = min(cost, row[j]+1, last[j+1]+1)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], before[j-1]+1)
			}
		}
		before, last = last, row
	}
	return last[len(b)]
}
