package failover

import (
	"time"

	"bellwether/controller/state"
)

// Group is what the leader can say of a group.
type Group struct {
	Group     state.GroupID `cbor:"1,keyasint" json:"group"`
	Home      string        `cbor:"2,keyasint" json:"home"`
	Serving   string        `cbor:"3,keyasint" json:"serving"`
	Standby   string        `cbor:"4,keyasint" json:"standby"`
	Synced    bool          `cbor:"5,keyasint" json:"synced"`
	Epoch     uint64        `cbor:"6,keyasint" json:"epoch"`
	Lease     time.Duration `cbor:"7,keyasint" json:"lease_ns"` // since the server's process renewed its lease; negative: it has none
	Frozen    bool          `cbor:"8,keyasint" json:"frozen"`   // taken over too often: it is not given back
	Takeovers int           `cbor:"9,keyasint" json:"takeovers"`
	// GiveBack is how long it will take until the group is given back to its
	// home; negative: that is not under way.
	GiveBack time.Duration `cbor:"10,keyasint" json:"give_back_ns"`
	// StandbyAlive says that the standby's process renews its lease.
	StandbyAlive bool `cbor:"11,keyasint" json:"standby_alive"`
}

// Report says how the groups are, by id.
func (m *Machine) Report(v View) []Group {
	s := &step{Machine: m, View: v}
	spent := Takeovers(v.State, v.Wall)
	limit := v.State.Number(state.TakeoversSetting, state.DefaultTakeovers)
	var out []Group
	for g := range v.State.Groups() {
		_, node := s.worker(g.Serving)
		_, standby := s.worker(g.Standby())
		r := Group{
			Group: g.ID, Home: g.Home, Serving: g.Serving, Standby: g.Standby(), Synced: g.Synced, Epoch: g.Epoch,
			Lease: -1, Frozen: spent[g.ID] >= limit, Takeovers: spent[g.ID], GiveBack: -1, StandbyAlive: standby.Alive(),
		}
		if !node.Over && !node.Ended {
			r.Lease = node.Age
		}
		if since, ok := m.ready[g.ID]; ok {
			r.GiveBack = max(0, HoldDown-(v.Now-since))
		}
		out = append(out, r)
	}
	return out
}
