package api

import (
	"fmt"
	"slices"
	"strings"
)

// The details of an existing user may have been set since the last import, by the operator or from a
// phone. So an import only tightens them, unless UpdateOptions.Overwrite names them.

// OverwriteAll stands for all ImportSettings.
const OverwriteAll = "all"

// ImportSettings names the details that an import can overwrite, as its columns do. A password, which
// also stands for a SIM, and a name need that only if the user has had them before; impus, to lift a barring.
func ImportSettings() []string {
	return []string{
		"password", "name", "impus",
		"mailbox", "pin", "email", "email_only", "number", "class", "caller_id", "emergency_caller_id", "networks", "max_calls", "max_minutes",
		"forward", "forward_busy", "forward_no_answer", "forward_unreachable", "also_ring", "pickup_group", "ring", "dnd", "call_waiting", "withhold",
	}
}

// ParseOverwrite reads a list of ImportSettings, separated by commas or spaces.
func ParseOverwrite(text string) ([]string, error) {
	settings := strings.Fields(strings.NewReplacer(",", " ", "-", "_").Replace(strings.ToLower(text)))
	return settings, checkOverwrite(settings)
}

func checkOverwrite(settings []string) error {
	for _, s := range settings {
		if s != OverwriteAll && !slices.Contains(ImportSettings(), s) {
			return Errorf(Invalid, "an import has no setting %.40q", s).Advise("write all, or some of " + strings.Join(ImportSettings(), ", "))
		}
	}
	return nil
}

// Overwrites reports whether u replaces a stored setting.
func (u *UpdateOptions) Overwrites(setting string) bool {
	return u.Intent != "" || slices.Contains(u.Overwrite, setting) || slices.Contains(u.Overwrite, OverwriteAll)
}

// Keeps reports whether u is the row of an import that must not undo a later change of a setting.
// OverwriteAll does not bring back a password.
func (u *UpdateOptions) Keeps(setting string) bool {
	if setting == "password" {
		return u.Imported && !slices.Contains(u.Overwrite, setting)
	}
	return u.Imported && !u.Overwrites(setting)
}

// KeptSetting is one that existing users keep, although the file has another value. A PIN counts
// whenever the file has one, since only its hash is stored.
type KeptSetting struct {
	Setting string   `json:"setting"`
	Count   int      `json:"count"`
	Users   []string `json:"users"` // the first IMPIs
}

// KeptSettings are those of an import, in the order in which they were met.
type KeptSettings []KeptSetting

const maxKeptUsers = 1000

// Add notes that a user keeps a setting.
func (all *KeptSettings) Add(setting, impi string) {
	i := slices.IndexFunc(*all, func(k KeptSetting) bool { return k.Setting == setting })
	if i < 0 {
		i = len(*all)
		*all = append(*all, KeptSetting{Setting: setting})
	}
	k := &(*all)[i]
	k.Count++
	if len(k.Users) < maxKeptUsers {
		k.Users = append(k.Users, impi)
	}
}

// String names the setting and its first users.
func (k KeptSetting) String() string {
	const shown = 8
	var names []string
	for _, impi := range k.Users[:min(len(k.Users), shown)] {
		names = append(names, ShortName(impi))
	}
	text := k.Setting + " of " + strings.Join(names, ", ")
	if more := k.Count - len(names); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
