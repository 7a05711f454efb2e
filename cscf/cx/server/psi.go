package server

import (
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/diameter"
)

// onlyPSIs reports whether a private identity has PSIs and is no subscriber's. The PSIs of a
// subscriber are not served: their de-registration would end the subscriber's assignment.
func onlyPSIs(st *state.State, impi string) bool {
	_, subscribed := st.Subscription(impi)
	return !subscribed && st.Profile(impi) != nil
}

// identifyPSI finds the private identity of an LIR or SAR about a PSI.
func (r *request) identifyPSI() {
	name, p := r.st.MatchPSI(r.impu)
	switch {
	case r.Has(diameter.WildcardedPublicIdentity):
		name = r.Text(diameter.WildcardedPublicIdentity)
		p = r.st.PSI(name)
	case !r.Has(diameter.PublicIdentity):
		p = r.st.Profile(r.Text(diameter.UserName))
	}
	if p == nil || !onlyPSIs(r.st, p.Name) {
		return
	}
	r.impi, r.psi = p.Name, true
	if slices.Contains(p.Wildcards, name) {
		r.wildcard = name
	}
}
