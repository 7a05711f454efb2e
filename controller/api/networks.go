package api

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// The words of a user's list of networks.
const (
	AnyNetwork      = "any"
	PrivateNetworks = "private" // every address to which the Internet has no route
)

// MaxNetworks is how many networks a user may have.
const MaxNetworks = 32

// ParseNetworks reads addresses, networks and PrivateNetworks, separated by commas or spaces, and
// returns them in canonical form. AnyNetwork gives none.
func ParseNetworks(text string) (networks []string, _ error) {
	const advice = "write addresses or networks such as 192.0.2.0/24, the word private, or any"
	entries := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return r == ',' || r == ';' || unicode.IsSpace(r) })
	switch {
	case len(entries) == 0:
		return nil, Errorf(Invalid, "the list of networks is empty").Advise(advice)
	case len(entries) > MaxNetworks:
		return nil, Errorf(Invalid, "there are %d networks", len(entries)).Advise(fmt.Sprintf("give at most %d", MaxNetworks))
	case len(entries) == 1 && (entries[0] == AnyNetwork || entries[0] == "default"):
		return nil, nil
	}
	for _, entry := range entries {
		if entry != PrivateNetworks {
			prefix, err := ParsePrefix(entry)
			if err != nil && strings.Contains(entry, "/") { // it names the host bits
				return nil, err
			}
			if err != nil {
				return nil, Errorf(Invalid, "%.60q is neither an address nor a network", entry).Advise(advice)
			}
			entry = prefix.String()
		}
		if !slices.Contains(networks, entry) {
			networks = append(networks, entry)
		}
	}
	return networks, nil
}
