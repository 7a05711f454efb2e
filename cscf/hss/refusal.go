package hss

import "strings"

// Refusal is a decision of an outside HSS, with the answer that carried it.
type Refusal struct {
	Decision error  // such as ErrUserUnknown
	Answer   string // the command and its result, for the operator
}

func (r *Refusal) Error() string { return "the HSS answers " + r.Answer }
func (r *Refusal) Unwrap() error { return r.Decision }

// ClaimedIMPI returns the name under which the refusals of a user who is not stored are kept: the
// digest user name with its domain, or else the public identity without its scheme.
func ClaimedIMPI(username, impu, domain string) string {
	if username == "" || len(username) > maxIdentity {
		_, username, _ = strings.Cut(impu, ":")
	}
	if !strings.Contains(username, "@") {
		username += "@" + domain
	}
	return username
}
