package scscf

import (
	"strings"

	"bellwether/cscf/service/replace"
)

// orUnchecked reads a group's reply. An S-CSCF of version 0.2.0 does not tell which dialogs it has,
// and notes no referral, so a Replaces then goes where its URI leads.
func orUnchecked(f replace.Finding, err error) replace.Finding {
	switch {
	case err == nil:
		return f
	case strings.Contains(err.Error(), "unknown query"):
		return replace.Finding{Verdict: replace.Unchecked}
	}
	return replace.Finding{}
}
