package plan

import (
	"slices"

	"bellwether/controller/state"
)

// countUsers counts the users of some groups. A user whose P-CSCF and S-CSCF are both
// among them counts once.
func countUsers(st *state.State, groups []state.GroupID) (n int) {
	byKind := map[state.Kind]int{}
	for g := range st.Groups() {
		if slices.Contains(groups, g.ID) {
			byKind[g.Kind] += g.Users
			n += g.Users
		}
	}
	if byKind[state.PCSCF] == 0 || byKind[state.SCSCF] == 0 {
		return n
	}
	atSCSCF := make(map[string]bool, byKind[state.SCSCF])
	for impi, g := range st.Assignments(state.SCSCF) {
		if slices.Contains(groups, g) {
			atSCSCF[impi] = true
		}
	}
	for aor, g := range st.Assignments(state.PCSCF) {
		if !slices.Contains(groups, g) {
			continue
		}
		if impi, _ := st.PrivateIdentity(aor); atSCSCF[impi] {
			n--
		}
	}
	return n
}
