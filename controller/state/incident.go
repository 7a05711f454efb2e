package state

import "slices"

// IncidentVersion is the first Version with incidents.
const IncidentVersion = 4

// Limits of the list of incidents.
const (
	MaxIncidents = 200 // the oldest one that has ended goes first
	MaxOutages   = 128 // of one incident
)

// Incident is a failure or a maintenance of a node, or of the whole cluster. No failover reads it.
type Incident struct {
	ID      uint64 `cbor:"i"`           // from 1
	Node    string `cbor:"n,omitempty"` // "": the whole cluster
	Cause   string `cbor:"c"`
	Planned bool   `cbor:"p,omitempty"`
	Start   int64  `cbor:"s"`           // Unix ms
	End     int64  `cbor:"e,omitempty"` // Unix ms; 0: it goes on
	// Measured says that Outages has every group that was interrupted.
	Measured bool     `cbor:"m,omitempty"`
	Outages  []Outage `cbor:"o,omitempty"`
}

// Outage is one interruption of a group's service, or with Group 0 of a front.
type Outage struct {
	// Group, Epoch and Process name it by what served afterwards.
	Group   GroupID `cbor:"g,omitempty"`
	Epoch   uint64  `cbor:"e,omitempty"`
	Process uint64  `cbor:"x,omitempty"`

	Kind   Kind  `cbor:"k,omitempty"`
	Micros int64 `cbor:"t,omitempty"` // its duration
	// Users and Calls are what the group had afterwards.
	Users int `cbor:"u,omitempty"`
	Calls int `cbor:"c,omitempty"`
	// InSync says that the group went on from a copy with every acknowledged record.
	InSync    bool `cbor:"y,omitempty"`
	UsersLost int  `cbor:"l,omitempty"`
}

// Incidents lists the incidents by ID. The caller must not change them.
func (s *State) Incidents() []Incident { return s.incidents }

func (in *Incident) validate() error {
	if in.ID == 0 || len(in.Outages) > MaxOutages {
		return invalid("an incident needs an id, and at most %d outages", MaxOutages)
	}
	if slices.ContainsFunc(in.Outages, func(o Outage) bool { return o.Kind != "" && !o.Kind.Valid() }) {
		return invalid("incident %d names an unknown kind of worker", in.ID)
	}
	if in.Node != "" {
		if err := checkName("node name", in.Node); err != nil {
			return err
		}
	}
	return checkName("cause", in.Cause)
}

// putIncident appends an incident, or updates the one with the same id, node and start.
func (c *change) putIncident(in Incident) Result {
	in.Outages = slices.Clone(in.Outages)
	all := slices.Clone(c.s.incidents)
	switch i := slices.IndexFunc(all, func(o Incident) bool { return o.ID >= in.ID }); {
	case i < 0:
		if len(all) == MaxIncidents {
			oldest := max(0, slices.IndexFunc(all, func(o Incident) bool { return o.End != 0 }))
			all = slices.Delete(all, oldest, oldest+1)
		}
		all = append(all, in)
	case all[i].ID == in.ID && all[i].Node == in.Node && all[i].Start == in.Start:
		all[i] = in
	default:
		return refused(Conflict, "the id of incident %d is taken", in.ID)
	}
	c.s.incidents = all
	return Result{N: 1}
}

func (b *builder) incident(in Incident) error {
	all := b.c.s.incidents
	if n := len(all); b.c.s.Schema() < IncidentVersion || n == MaxIncidents || n > 0 && all[n-1].ID >= in.ID {
		return invalid("incident %d is out of place", in.ID)
	}
	b.c.s.incidents = append(all, in)
	return in.validate()
}
