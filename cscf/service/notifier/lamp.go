package notifier

import (
	"bellwether/controller/state"
	"bellwether/cscf/service/notifier/document"
)

// Lamp returns a user's half of a call as a watcher may see it. Only a call that rings names its
// parties, for a pickup. caller is "" for one who withholds the identity.
func Lamp(st *state.State, id string, called, confirmed bool, caller, userName string) Dialog {
	d := Dialog{ID: id, State: document.Early, Recipient: called}
	if confirmed {
		d.State = document.Confirmed
	} else if called && caller != "" {
		d.Remote, d.RemoteName, d.LocalName = caller, st.NameOf(caller), userName
	}
	return d
}
