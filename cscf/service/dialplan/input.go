package dialplan

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"bellwether/controller/state"
)

// ParseSetting returns the value to store for a setting. It passes on those that it does not know.
func ParseSetting(st *state.State, name, value string) (string, error) {
	if value == "" {
		return "", nil
	}
	switch name {
	case state.CountrySetting:
		value = strings.ToUpper(strings.TrimSpace(value))
		if value == "UK" {
			return "", errors.New(`"UK" is not a country of ISO 3166; write GB`)
		}
		if countryByRegion(value) == noCountry {
			return "", fmt.Errorf("%.40q is not a country; write its two letters of ISO 3166, such as DE, GB or US", value)
		}
	case NoEmergencySetting:
		return parseExemptSites(value)
	case state.AreaCodeSetting:
		return parseAreaCode(st, value)
	case state.EmergencySetting:
		return parseEmergencySetting(st, value)
	case CorrectionsSetting:
		return checkCorrections(st, value)
	}
	return value, nil
}

// Notes lists what an operator should know after the change of a setting.
func Notes(st *state.State, setting string) []string {
	if setting != state.CountrySetting && setting != state.EmergencySetting && setting != CorrectionsSetting {
		return nil
	}
	notes := []string{"emergency numbers: " + cmp.Or(strings.Join(EmergencyNumbers(st), ", "), "none") + "; add others with the setting " + state.EmergencySetting}
	return notes
}
