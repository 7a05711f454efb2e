package pn

import (
	"slices"
	"strings"

	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/routing/home"
)

// A request of a dialog needs only the token of the other party's flow. So where an INVITE would
// not fit a frame, the callee gets one entry of Record-Route: the address of its own PN, with the
// caller's token and signature.

// farParam marks such an entry.
const farParam = "far"

// shortenRoute is transaction.Target.Fit.
func (p *PN) shortenRoute(entries []string) []string {
	if len(entries) < 2 || flowtoken.Read(entries[1]).PN == "" {
		return entries
	}
	return append([]string{mergeEntries(entries[0], entries[1])}, entries[2:]...)
}

func mergeEntries(own, caller string) string {
	scheme, _, _ := strings.Cut(own, ":")
	_, near := splitEntry(own)
	token, far := splitEntry(caller)
	near = slices.DeleteFunc(near, func(param string) bool { return strings.HasPrefix(param, flowtoken.SignatureParam[1:]) })
	far = slices.DeleteFunc(far[1:], func(param string) bool {
		return slices.Contains(near, param) || strings.HasPrefix(param, "transport=") || strings.HasPrefix(param, home.FromParam[1:])
	})
	return scheme + ":" + token + "@" + strings.Join(slices.Concat(near[:1], far, []string{farParam}, near[1:]), ";") + ">"
}

// splitEntry returns the user part of an entry, and its host followed by its parameters.
func splitEntry(entry string) (user string, rest []string) {
	uri, _, _ := strings.Cut(entry, ">")
	_, uri, _ = strings.Cut(uri, ":")
	user, uri, _ = strings.Cut(uri, "@")
	return user, strings.Split(uri, ";")
}

// bothTokens returns the sender's entry and the other party's, given those in a phone's Route.
// A sender that has none of its own has "".
func bothTokens(entries []string) []string {
	if len(entries) == 1 {
		if _, params := splitEntry(strings.ToLower(entries[0])); slices.Contains(params, farParam) {
			return []string{"", entries[0]}
		}
	}
	return entries
}
