package dialplan

import (
	"slices"

	"bellwether/controller/state"
)

// FallbackNumbers lists, in order, what an emergency call tries when its number is refused: the
// country's general number, those of 112, 911 and 999 that the library lists and that are no
// single service's, and the numbers of police, ambulance and fire brigade.
func FallbackNumbers(st *state.State) (numbers []string) {
	c := countryOf(st)
	add := func(number string) {
		if c.isEmergency(st, number) && !slices.Contains(numbers, number) {
			numbers = append(numbers, number)
		}
	}
	add(c.sos)
	for _, common := range []string{"112", "911", "999"} {
		if c.emergency.matches(common) && !slices.Contains(c.services[:], common) {
			add(common)
		}
	}
	for _, number := range c.services[:fire+1] {
		add(number)
	}
	return numbers
}
