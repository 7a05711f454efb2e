package hss

// Refusal is a decision of an outside HSS, with the answer that carried it.
type Refusal struct {
	Decision error  // such as ErrUserUnknown
	Answer   string // the command and its result, for the operator
}

func (r *Refusal) Error() string { return "the HSS answers " + r.Answer }
func (r *Refusal) Unwrap() error { return r.Decision }
