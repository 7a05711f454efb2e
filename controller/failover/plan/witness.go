package plan

import (
	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

func onlyVotes(witness state.Node) error {
	return api.Errorf(api.Conflict, "node %s is a witness, which has no workers and holds no service address", witness.Name).Advise("name another node")
}

// removeWitness has nothing to wait for but the votes.
func (m *maker) removeWitness(n state.Node) error {
	m.warnOfSecrets(n)
	if err := m.checkCAKey(n); err != nil {
		m.wait("%v", err)
	}
	m.acceptLosses(n.Name, m.p.Request.Force)
	if len(m.p.Removal.Waiting) > 0 {
		return nil
	}
	m.p.Basis["node "+n.Name] = "a witness"
	return m.finishRemoval(n)
}

func (m *maker) replaceWitness(n state.Node, revoke membership.Change) {
	m.p.Basis["node "+n.Name] = "a witness"
	m.step(Step{Change: revoke}, "revoke the certificate of the witness %s; its name stays", n.Name)
	m.warnOfSecrets(n)
	m.warn("next: run 'bellwether cluster token %s', and join the new machine with that token", n.Name)
}

func (m *maker) warnOfSecrets(n state.Node) {
	m.warn("the disk of %s holds the cluster's secrets; erase its node.data_dir", n.Name)
}
