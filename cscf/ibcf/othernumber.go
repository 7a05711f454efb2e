package ibcf

import (
	"slices"
	"strings"

	"bellwether/cscf/service/dialplan"
)

// mayRefuseNumber reports whether another number may fare better than one that has ended with a
// status. Providers refuse an unknown number with nearly any.
func mayRefuseNumber(status int) bool {
	return !slices.Contains([]int{401, 407, 408, 487, 488, 504}, status)
}

// addOtherNumber follows the refusal of an emergency call. After all other attempts, that server is
// to get the next emergency number of the country.
func (h *hunt) addOtherNumber(refused attempt) {
	c := h.c
	first := c.Attempts[slices.IndexFunc(c.Attempts, func(a attempt) bool { return a.Trunk == refused.Trunk })]
	accessCode, ok := strings.CutSuffix(first.Number, c.Number)
	if !ok || c.Number == "" { // the operator's route has rewritten the number
		return
	}
	for _, number := range dialplan.FallbackNumbers(h.env.State()) {
		next := refused
		next.Number = accessCode + number
		planned := func(a attempt) bool { return a.Trunk == next.Trunk && a.Flow == next.Flow && a.Number == next.Number }
		if !slices.ContainsFunc(c.Attempts, planned) {
			c.Attempts = append(c.Attempts, next)
			return
		}
	}
}
