package provisioning

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
)

// WithScheme lets people leave out what is obvious; a user without a domain is
// completed by the node, which knows its own.
func WithScheme(identity string) string {
	switch {
	case strings.HasPrefix(identity, "sip:"), strings.HasPrefix(identity, "sips:"), strings.HasPrefix(identity, "tel:"):
		return identity
	case strings.Contains(identity, "@"):
		return "sip:" + identity
	case strings.HasPrefix(identity, "+"):
		return "tel:" + identity
	}
	return identity
}

// Canonical is the form in which an identity is stored (RFC 3261 §10.3, RFC 3966).
func Canonical(identity string) (string, error) {
	u, err := sipmsg.ParseURI(identity)
	if err != nil {
		return "", fmt.Errorf("%q is not a public identity; write it as sip:user@domain or tel:+number", identity)
	}
	return u.AOR(), nil
}

// Identities reads the public identities of a subscriber: white space between them,
// | before the next implicit registration set, ! before a barred one. Where there are
// none it is sip:IMPI.
func Identities(text, impi string) ([]api.Identity, error) {
	fields := strings.Fields(text)
	if len(fields) == 0 && impi != "" {
		fields = []string{"sip:" + impi}
	}
	var all []api.Identity
	set := 0
	for i, f := range fields {
		if f == "|" {
			if i == 0 || i == len(fields)-1 || fields[i-1] == "|" {
				return nil, errors.New("a registration set is empty; write | only between identities")
			}
			set++
			continue
		}
		uri, barred := strings.CutPrefix(f, "!")
		if uri == "" {
			return nil, errors.New("! stands alone; write it right before the identity that it bars, such as '!sip:desk@example.org'")
		}
		uri, err := Canonical(uri)
		if err != nil {
			return nil, err
		}
		all = append(all, api.Identity{URI: uri, Set: set, Barred: barred})
	}
	return all, nil
}

// Notation is the reverse of Identities.
func Notation(all []api.Identity) string {
	all = slices.SortedStableFunc(slices.Values(all), func(a, b api.Identity) int { return a.Set - b.Set })
	var b strings.Builder
	for i, id := range all {
		if i > 0 {
			b.WriteByte(' ')
			if id.Set != all[i-1].Set {
				b.WriteString("| ")
			}
		}
		if id.Barred {
			b.WriteByte('!')
		}
		b.WriteString(id.URI)
	}
	return b.String()
}
