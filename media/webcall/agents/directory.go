package agents

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
)

// Entry is what a call has shown of an agent. Its JSON is stored.
type Entry struct {
	Agent        string   `json:"agent"`
	CallerID     ua.Party `json:"caller_id,omitzero"`      // if the PBX asserts another number
	AnswersFirst bool     `json:"answers_first,omitempty"` // it is a queue that answers, and names a member later
}

// Directory has the last Entry of each agent. The zero value is empty.
type Directory struct{ entries map[string]Entry }

// ParseDirectory reads what Bytes has returned.
func ParseDirectory(b []byte) (d Directory) {
	_ = json.Unmarshal(b, &d.entries) // what is unreadable is learned again
	return d
}

// Bytes returns the stored form.
func (d *Directory) Bytes() []byte {
	b, _ := json.Marshal(d.entries) // its types always encode
	return b
}

// Learn notes an entry, forgets those of agents who are not among all, and reports whether the
// entry is new.
func (d *Directory) Learn(e Entry, all []string) (isNew bool) {
	if d.entries == nil {
		d.entries = map[string]Entry{}
	}
	isNew = d.entries[e.Agent] != e
	d.entries[e.Agent] = e
	maps.DeleteFunc(d.entries, func(agent string, _ Entry) bool { return !slices.Contains(all, agent) })
	return isNew
}

// AnswersFirst returns that of the agent's Entry.
func (d *Directory) AnswersFirst(agent string) bool { return d.entries[agent].AnswersFirst }

// Find returns the one among all who is the party of a call to dialled, or "". The party's host
// may be any name of the PBX.
func (d *Directory) Find(p ua.Party, dialled string, all []string) string {
	pbx, _ := sipmsg.ParseURI(dialled)
	var byNumber, byCallerID []string
	for _, agent := range all {
		switch u, _ := sipmsg.ParseURI(agent); {
		case u.AOR() == p.URI:
			return agent
		case !strings.EqualFold(u.Host, pbx.Host):
		case ua.UserOf(agent) == ua.UserOf(p.URI):
			byNumber = append(byNumber, agent)
		case p.URI != "" && d.entries[agent].CallerID.Same(p) && !slices.Contains(byCallerID, agent):
			byCallerID = append(byCallerID, agent)
		}
	}
	switch {
	case len(byNumber) > 0:
		return byNumber[0]
	case len(byCallerID) == 1:
		return byCallerID[0]
	}
	return ""
}
