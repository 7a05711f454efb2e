package agents

import (
	"maps"
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
)

// CallerID is the identity that a PBX asserts of an agent, where that is not the agent's number.
type CallerID struct {
	Agent string   `json:"agent"`
	Party ua.Party `json:"party"`
}

// Directory finds the agent behind an identity. The zero value knows no caller ID.
type Directory struct{ callerIDs map[string]ua.Party }

// Learn notes a caller ID, and forgets those of agents who are not among all.
func (d *Directory) Learn(id CallerID, all []string) {
	if d.callerIDs == nil {
		d.callerIDs = map[string]ua.Party{}
	}
	d.callerIDs[id.Agent] = id.Party
	maps.DeleteFunc(d.callerIDs, func(agent string, _ ua.Party) bool { return !slices.Contains(all, agent) })
}

// Find returns the one among all who is the party of a call to dialled, or "". The party's host
// may be any name of the PBX.
func (d *Directory) Find(p ua.Party, dialled string, all []string) string {
	pbx, _ := sipmsg.ParseURI(dialled)
	var byNumber, byCallerID []string
	for _, agent := range all {
		id, known := d.callerIDs[agent]
		switch u, _ := sipmsg.ParseURI(agent); {
		case u.AOR() == p.URI:
			return agent
		case !strings.EqualFold(u.Host, pbx.Host):
		case ua.UserOf(agent) == ua.UserOf(p.URI):
			byNumber = append(byNumber, agent)
		case known && id.Same(p) && !slices.Contains(byCallerID, agent):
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
