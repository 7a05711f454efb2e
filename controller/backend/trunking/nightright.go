package trunking

import (
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

const nightByAdvice = "give users such as 21,22, or callees, anybody or nobody"

// nightBy returns a right as api.OpeningHours has it.
func (a *Admin) nightBy(right state.NightRight) (words []string) {
	switch {
	case right.Anybody:
		return []string{api.NightByAnybody}
	case right.Callees:
		words = append(words, api.NightByCallees)
	case len(right.Users) == 0:
		return []string{api.NightByNobody}
	}
	for _, impi := range right.Users {
		words = append(words, a.userName(impi))
	}
	return words
}

func (a *Admin) userName(impi string) string { return dialplan.UserOf(a.servedIdentity(impi)) }

// readNightBy is the inverse of nightBy. before, which may be nil, is the right that it replaces.
func (a *Admin) readNightBy(words []string, before *state.NightRight) (*state.NightRight, error) {
	if len(words) > state.MaxNightUsers {
		return nil, api.Errorf(api.TooLarge, "a night switch has at most %d users", state.MaxNightUsers).Advise("name fewer, or give anybody")
	}
	var right state.NightRight
	for _, text := range words {
		switch word := strings.ToLower(strings.TrimSpace(text)); word {
		case "":
			return nil, api.Errorf(api.Invalid, "a user of the night switch is empty").Advise(nightByAdvice)
		case api.NightByAnybody, api.NightByNobody:
			if len(words) > 1 {
				return nil, api.Errorf(api.Invalid, "%s excludes other users of the night switch", word).Advise(nightByAdvice)
			}
			right.Anybody = word == api.NightByAnybody
		case api.NightByCallees:
			right.Callees = true
		default:
			impi, err := a.nightUser(strings.TrimSpace(text), before)
			if err != nil {
				return nil, err
			}
			right.Users = state.NamesOf(append(right.Users, impi)...)
		}
	}
	return &right, nil
}

// nightUser returns the IMPI of a user. One of an outside HSS who has the right need not be registered.
func (a *Admin) nightUser(name string, before *state.NightRight) (string, error) {
	sub, err := a.subscriber(name)
	if err == nil {
		return sub.IMPI, nil
	}
	if before != nil {
		if i := slices.IndexFunc(before.Users, func(impi string) bool { return a.userName(impi) == name }); i >= 0 {
			return before.Users[i], nil
		}
	}
	if refusal := apiError(err); refusal.Code == api.NotFound {
		return "", refusal.Advise(nightByAdvice)
	}
	return "", err
}

// nightWarnings says so if the right of a number's callees is that of no phone.
func (a *Admin) nightWarnings(e state.Extension) []string {
	if right := e.Hours.Right(); right.Callees && len(right.Users) == 0 && len(a.call().Callees(e.Number)) == 0 {
		return []string{fmt.Sprintf("%s rings no user directly, so no phone can set its night switch; name users with 'bellwether hours set %[1]s --night-by USERS'", e.Number)}
	}
	return nil
}
