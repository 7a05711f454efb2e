package provisioning

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
)

// MissingUserName returns the digest user name, short name or IMPI, for which a
// subscriber with a password has no hash; "" if there is none.
func MissingUserName(s api.Subscriber) string {
	if len(s.Algorithms) == 0 {
		return ""
	}
	for _, name := range []string{api.ShortName(s.IMPI), s.IMPI} {
		if !slices.Contains(s.UserNames, name) {
			return name
		}
	}
	return ""
}

// ShortNameWarning asks the node whether the short hashes of s, which was just stored,
// were kept. It returns one line if they were not, else "".
func ShortNameWarning(ctx context.Context, c *api.Client, s api.NewSubscriber) string {
	if s.ShortHA1 == (api.Credentials{}) {
		return ""
	}
	stored, err := c.Subscriber(ctx, s.IMPI)
	if err != nil || MissingUserName(stored) != api.ShortName(s.IMPI) {
		return ""
	}
	return fmt.Sprintf("the phone has to authenticate as %s: to enable the user name %s, set the password again when every node is upgraded and up",
		s.IMPI, api.ShortName(s.IMPI))
}

// IMSIWarning returns one line if the identities of a subscriber with a SIM, whose IMPI
// is made of an IMSI, are probably not what was meant, else "". A phone without an ISIM
// registers as sip:IMSI@domain, which should be barred (TS 23.003 §13.4B, TS 24.229 §C.2).
func IMSIWarning(s api.NewSubscriber) string {
	imsi := api.ShortName(s.IMPI)
	if s.AKA == nil || len(imsi) < 14 || len(imsi) > 15 || strings.Trim(imsi, "0123456789") != "" {
		return ""
	}
	temporary := "sip:" + api.QualifiedIMPI(s.IMPI, "")
	i := slices.IndexFunc(s.Identities, func(id api.Identity) bool { return id.URI == temporary })
	if i < 0 {
		return fmt.Sprintf("a phone with only a USIM registers as %s, which is not among the identities; for such a phone add '!%[1]s'", temporary)
	}
	isDefault := !s.Identities[i].Barred && !slices.ContainsFunc(s.Identities[:i], func(id api.Identity) bool {
		return id.Set == s.Identities[i].Set && !id.Barred
	})
	if isDefault {
		return fmt.Sprintf("callees will see the IMSI; to hide it, give another identity and bar this one: '!%s'", temporary)
	}
	return ""
}
