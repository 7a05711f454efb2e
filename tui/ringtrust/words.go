// Package ringtrust is the screen of who belongs to a P2P-SIP ring: its CA, the PNs that have
// certificates, and its tokens. The commands use its words, too.
//
// It decides nothing: the PN checks each change again. It needs the PN's own socket, so a
// cluster's terminal UI does not have it. A change that fails leaves its dialog open, with the cause.
package ringtrust

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
)

func addresses(r api.RingTrust, match func(api.RingMember) bool) (all []string) {
	for _, m := range r.PNs {
		if match(m) {
			all = append(all, m.Address)
		}
	}
	return all
}

func holders(r api.RingTrust) []string {
	return addresses(r, func(m api.RingMember) bool { return m.Holder })
}

func lacking(r api.RingTrust) []string {
	return addresses(r, func(m api.RingMember) bool { return m.Certificate == api.CertificateMissing })
}

// CA describes the ring's CA.
func CA(r api.RingTrust) string {
	switch {
	case r.CA == "":
		return "none of the ring's own"
	case r.Replacing:
		return r.CA + ", and the old one"
	}
	return r.CA
}

// Holds says whether a PN has the CA's key.
func Holds(m api.RingMember) string {
	if m.Holder {
		return "holder"
	}
	return ""
}

// Advice says what the operator has yet to do.
func Advice(r api.RingTrust) []string { return named(r, advice(r)) }

func named(r api.RingTrust, lines []string) []string {
	names := r.Names()
	for i, line := range lines {
		lines[i] = names.In(line)
	}
	return lines
}

func advice(r api.RingTrust) (lines []string) {
	switch missing := strings.Join(lacking(r), ", "); {
	case r.CA == "":
		return []string{"No PN can be locked out until the ring has its own CA: upgrade all PNs, then run 'bellwether pn ca replace' at one."}
	case r.Replacing && missing != "":
		lines = []string{"The old CA is still trusted. Run 'bellwether pn ca install' with the token at " + missing + "."}
	case r.Replacing:
		lines = []string{"Every PN has the new CA. End the trust in the old one with 'bellwether pn ca finish' at " + strings.Join(holders(r), " or ") + "."}
	case missing != "":
		lines = []string{"Locked out until 'bellwether pn ca install' is run there with a token: " + missing + "."}
	}
	for _, pn := range addresses(r, func(m api.RingMember) bool { return m.Former != nil }) {
		lines = append(lines, "Another machine has had the address of "+pn+", and is still admitted. Lock it out with 'bellwether pn remove "+pn+" --former'.")
	}
	if r.Exposed {
		lines = append(lines, "A removed PN has held the CA's key, with which it can get back in. Run 'bellwether pn ca replace'.")
	} else if len(holders(r)) == 0 {
		lines = append(lines, "No PN holds the CA's key, so none can join or be removed. Run 'bellwether pn ca replace'.")
	}
	return lines
}

// Effects says what a change will do, or why it cannot be made here.
func Effects(r api.RingTrust, c api.RingTrustChange) ([]string, error) {
	lines, err := effects(r, c)
	if err != nil {
		return nil, errors.New(r.Names().In(err.Error()))
	}
	return named(r, lines), nil
}

func effects(r api.RingTrust, c api.RingTrustChange) ([]string, error) {
	at := slices.IndexFunc(r.PNs, func(m api.RingMember) bool { return m.Address == c.PN })
	switch all := holders(r); {
	case c.Op == api.ReplaceCAOp:
		return []string{
			r.Self + " makes a new CA, and holds its key.",
			"You must then install it at every other PN, and finish the replacement.",
			"Until then the ring serves, the old CA is trusted, too, and no PN can join.",
		}, nil
	case c.Op == api.InstallCAOp:
		return []string{r.Self + " trusts the token's CA, and gets a certificate of it."}, nil
	case r.CA == "" && c.Op == api.CreateTokenOp:
		return []string{"The token holds the ring's secret, and does not expire."}, nil
	case r.CA == "" && c.Op == api.RemovePNOp:
		return nil, fmt.Errorf("the ring has no CA of its own at %s; see bellwether pn ca replace, or only stop waiting with bellwether pn remove %s --keep-certificate", r.Self, c.PN)
	case r.CA == "":
		return nil, fmt.Errorf("the ring has no CA of its own at %s; see bellwether pn ca replace", r.Self)
	case len(all) == 0:
		return nil, fmt.Errorf("no PN holds the key of the CA %s; make a new CA with bellwether pn ca replace", r.CA)
	case !slices.Contains(all, r.Self):
		return nil, fmt.Errorf("this PN does not hold the CA's key; do this at %s, or if no holder is left, run bellwether pn ca replace", strings.Join(all, " or "))
	case c.Op == api.CreateTokenOp:
		return []string{"The token admits any number of PNs until it expires or is revoked."}, nil
	case c.Op == api.RevokeTokenOp:
		return []string{"The token admits no more PNs. Those that it has admitted stay."}, nil
	case c.Op == api.FinishCAOp && lacking(r) != nil:
		return []string{"Only the new CA is trusted.", "Locked out, since they lack it: " + strings.Join(lacking(r), ", ") + "."}, nil
	case c.Op == api.FinishCAOp:
		return []string{"Only the new CA is trusted."}, nil
	case at < 0:
		return nil, fmt.Errorf("%.100q is not a PN of the ring; see bellwether pn ca show", c.PN)
	case c.Op == api.AddHolderOp:
		return []string{c.PN + " gets the CA's key. If that machine is stolen, the CA must be replaced."}, nil
	case c.Op == api.RemoveHolderOp:
		return []string{c.PN + " deletes the CA's key."}, nil
	case c.Op == api.RemoveFormerOp:
		return formerRemoval(r.PNs[at])
	}
	return removal(r.PNs[at]), nil
}

func removal(m api.RingMember) []string {
	lines := []string{"Every PN refuses " + m.Address + ", and forgets it.", "Every token is revoked."}
	if m.State == api.MemberUp {
		lines = append(lines, "It is up, and hands nothing over, as it would with 'bellwether pn leave'. Its phones must register at another PN.")
	}
	if m.Former != nil {
		lines = append(lines, "Another machine has had its address, and is locked out too; --former locks out only that one.")
	}
	for _, trunk := range m.Trunks {
		lines = append(lines, "Trunk "+trunk+" stops, also for emergency calls, until it is moved with 'bellwether trunk set "+trunk+" --pn PN'.")
	}
	if m.Holder {
		lines = append(lines, "It holds the CA's key, so it is locked out only when the CA is replaced.")
	}
	return lines
}

func formerRemoval(m api.RingMember) ([]string, error) {
	switch {
	case m.State != api.MemberUp:
		return nil, fmt.Errorf("%s is not up, so it cannot be told from a former machine; start it, or leave out --former", m.Address)
	case m.Former == nil:
		return nil, fmt.Errorf("no other machine has a certificate for %s; see bellwether pn ca show", m.Address)
	}
	lines := []string{"Every PN refuses the other machines that have had the address of " + m.Address + ". The present one stays.", "Every token is revoked."}
	if slices.ContainsFunc(m.Former, func(f api.FormerMember) bool { return f.Holder }) {
		lines = append(lines, "One holds the CA's key, so it is locked out only when the CA is replaced.")
	}
	return lines, nil
}

// Done says what a change has done, but for one that returns a token. It has the address of the PN,
// since a removal ends the name.
func Done(r api.RingTrust, c api.RingTrustChange) string {
	switch c.Op {
	case api.RevokeTokenOp:
		return "the token is revoked"
	case api.RemovePNOp:
		return c.PN + " is removed"
	case api.RemoveFormerOp:
		return "the former machines of " + c.PN + " are removed"
	case api.AddHolderOp:
		if !slices.Contains(holders(r), c.PN) {
			return c.PN + " is named as a holder, and gets the CA's key when it reaches one"
		}
		return c.PN + " holds the CA's key"
	case api.RemoveHolderOp:
		return c.PN + " is no holder any more"
	case api.InstallCAOp:
		return "the CA " + r.CA + " is installed"
	}
	return "only the CA " + r.CA + " is trusted"
}
