package state

// WitnessVersion is the first Version with Renumber, and with nodes that have no service address.
const WitnessVersion = 4

// Witness reports whether a node only votes: it has no service address, SIP ports or workers.
func (n Node) Witness() bool { return n.withoutService() && n.P|n.I|n.S == 0 }

// Fronts reports whether a node can hold service addresses.
func (n Node) Fronts() bool { return n.Controller && !n.Witness() }

// withoutService is true of a witness, and of a node that has not started since a renumbering.
func (n Node) withoutService() bool {
	return n.Controller && n.ClusterAddr != "" && !n.Service.IsValid()
}

// checkWitness refuses to make a witness of a node that has had a service address.
func (c *change) checkWitness(n Node) *Error {
	if old, ok := c.nodes.get(n.Name); ok && n.Witness() && !old.Witness() {
		return refuse(Conflict, "node %s is not a witness, and needs sip.address; to make it one, remove the node and join it again", n.Name)
	}
	return nil
}
