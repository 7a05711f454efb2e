package api

// OutsideForwarding is the cause of the warning about a user who gets a new password, and whose
// calls go to an outside number. Whoever had the last password may have set that from a phone.
const OutsideForwarding = "outside_forwarding"

// Of returns the texts of the warnings with a cause.
func (all ImportWarnings) Of(cause string) (texts []string) {
	for _, w := range all {
		if w.Cause == cause {
			texts = append(texts, w.String())
		}
	}
	return texts
}
