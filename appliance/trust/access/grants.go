package access

import (
	"encoding/json"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// grantSetting begins the names of the settings that hold grants.
const grantSetting = "access."

// GrantOf returns a person's grant.
func GrantOf(st *state.State, name string) (g api.Grant, ok bool) {
	text, ok := st.Setting(grantSetting + name)
	return g, ok && json.Unmarshal([]byte(text), &g) == nil
}

// Grants returns all of a state, by name.
func Grants(st *state.State) (all []api.Grant) {
	for setting := range st.Settings() {
		name, isGrant := strings.CutPrefix(setting, grantSetting)
		if !isGrant {
			continue
		}
		if g, ok := GrantOf(st, name); ok {
			all = append(all, g)
		}
	}
	return all
}

// Put returns the command that stores a grant in the place of the person's earlier one.
func Put(g api.Grant) state.Command {
	text, _ := json.Marshal(g) // only a year beyond 9999 fails, and the empty text grants nothing
	return state.Command{Set: &state.Set{Name: grantSetting + g.Name, Value: string(text)}}
}

// Revoke returns the command that removes a person's grant.
func Revoke(name string) state.Command {
	return state.Command{Set: &state.Set{Name: grantSetting + name}}
}
