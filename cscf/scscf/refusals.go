package scscf

import (
	"fmt"

	"bellwether/cscf/digest"
	"bellwether/cscf/role"
)

// Refusal says why a phone of a subscriber was not let in.
type Refusal = role.Refusal

// Refused says why a phone of a subscriber was refused last, if none was let in
// since; Why is empty where that is not known.
func (c *CSCF) Refused(impi string) Refusal { return c.refusals.Refused(impi) }

// wrong says what is wrong with credentials that a subscriber's phone sent.
func (p proof) wrong(cred digest.Credentials) string {
	switch {
	case cred.Username != p.answer.IMPI:
		return fmt.Sprintf("it gives the user name %q for authentication, not %q", cred.Username, p.answer.IMPI)
	case cred.Algorithm == digest.AKAv1MD5:
		return "its SIM has other keys than the subscriber"
	case p.answer.HA1[string(cred.Algorithm)] == "":
		return fmt.Sprintf("it answers with %s, for which the subscriber has no password", cred.Algorithm)
	}
	return "it has another password than the subscriber"
}
