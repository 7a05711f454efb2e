package config

import (
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// InitialMembership returns cluster.controllers, which applies until a node is added or removed.
func (c *Config) InitialMembership() state.Membership {
	var controllers []state.Member
	for _, m := range c.Cluster.Controllers {
		controllers = append(controllers, state.Member{Name: m.Name, Addr: m.Address.String()})
	}
	return membership.Initial(controllers)
}
