// Package lockout says whether any phone of a user can register, and if not, why.
//
// It is pure, and reads the marks that package api puts into secrets which nobody knows. It does not
// look at networks or barred identities.
package lockout

import (
	"encoding/hex"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/controller/state/locked"
)

// Reason is why no phone of a user can register. Its text follows the user in a sentence.
type Reason string

// The reasons.
const (
	None       Reason = ""
	NoPassword Reason = "has no password" // as after a restore, or from a file without passwords
	NoSIM      Reason = "has no SIM keys"
	Pending    Reason = "is not fully imported"
	Disabled   Reason = "is disabled by an import"
)

// Of returns the Reason of a subscriber with its secrets. One without any is that of an outside HSS, and has None.
func Of(sub state.Subscriber) Reason {
	password := api.Credentials{MD5: sub.HA1["MD5"], SHA256: sub.HA1["SHA-256"]}
	hasSIM := sub.AKA != nil && !api.AKA{K: hex.EncodeToString(sub.AKA.K), OPc: hex.EncodeToString(sub.AKA.OPc)}.Locked()
	switch {
	case locked.IsDisabled(password.MD5, password.SHA256):
		return Disabled
	case password.Pending():
		return Pending
	case hasSIM:
		return None
	case password.Locked():
		return NoPassword
	case sub.AKA != nil && len(sub.HA1)+len(sub.ShortHA1) == 0:
		return NoSIM
	}
	return None
}

// Check returns the error that tells an operator why an identity of a subscriber cannot be registered, or nil.
func Check(sub state.Subscriber, identity string) error {
	reason, user := Of(sub), api.ShortName(sub.IMPI)
	advice := "run 'bellwether user set " + api.ShellQuote(user) + " --new-password'"
	switch reason {
	case None:
		return nil
	case NoSIM:
		advice = "run 'bellwether subscriber import FILE'; keys that the user has had before need --overwrite password"
	case Pending:
		advice = "import the file again, and read its warnings"
	case Disabled:
		advice = "import a row that is enabled, or " + advice
	}
	return api.Errorf(api.NotFound, "%s is not registered, and no phone can register, since %s %s", identity, user, reason).Advise(advice)
}
