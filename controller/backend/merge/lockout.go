package merge

import (
	"bellwether/controller/api"
	"bellwether/controller/state"
)

// CheckLockout returns the error that tells an operator why no phone can register with an identity of
// a subscriber, or nil.
func CheckLockout(sub state.Subscriber, identity string) error {
	lockout, user := sub.Lockout(), api.ShortName(sub.IMPI)
	advice := "run 'bellwether user set " + api.ShellQuote(user) + " --new-password'"
	switch lockout {
	case state.NoLockout:
		return nil
	case state.LacksSIM:
		advice = "run 'bellwether subscriber import FILE'; keys that the user has had before need --overwrite password"
	case state.ImportPending:
		advice = "import the file again, and read its warnings"
	case state.DisabledByImport:
		advice = "import a row that is enabled, or " + advice
	}
	return api.Errorf(api.NotFound, "%s is not registered, and no phone can register, since %s %s", identity, user, lockout).Advise(advice)
}
