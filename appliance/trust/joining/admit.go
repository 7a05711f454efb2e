package joining

import (
	"cmp"
	"net/netip"

	"bellwether/appliance/trust/pki"
	"bellwether/controller/consensus"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// Why a machine with a valid token is refused.
const (
	busy         = "busy" // another change is in progress; the client tries again
	duplicate    = "duplicate"
	noQuorum     = "no_quorum"
	olderVersion = "older_version"
	otherDomain  = "other_domain"
	loopback     = "loopback"
	oldData      = "old_data"
	clusterFull  = "cluster_full"
	notListed    = "not_listed"
	badRequest   = "bad_request"
)

// Applicant is what a joining machine would register. It is sent as JSON, so that a later
// release can add fields.
type Applicant struct {
	Version  int            `json:"version"` // state.Version
	Addr     netip.AddrPort `json:"address"` // of the cluster port
	Domain   string         `json:"domain"`
	Service  netip.Addr     `json:"service"`
	Service6 netip.Addr     `json:"service6,omitzero"`
	Port     uint16         `json:"port"` // of the P-CSCF
	Workers  []string       `json:"workers"`
	Witness  bool           `json:"witness,omitempty"`
	OldData  string         `json:"old_data,omitempty"` // a folder with data of an earlier node
}

// admit returns the change that lets a machine be the named node, or nil if it needs none.
func (a Applicant) admit(st *state.State, m state.Membership, name, role string) (membership.Change, error) {
	if err := cmp.Or(a.checkCluster(st, name), a.checkAddress(m, name)); err != nil {
		return nil, err
	}
	old, known := m.Member(name)
	switch {
	case old.Status == state.MemberLeaving:
		return nil, stillLeaving(name)
	case a.OldData != "" && (!known || old.Replaced):
		return nil, refusef(oldData, "%s holds data of an earlier node; empty node.data_dir, then join again", a.OldData)
	case !known && len(m.Members) >= state.MaxMembers:
		return nil, errFull
	case !known:
		return membership.Add(state.Member{Name: name, Addr: a.Addr.String(), Worker: role == pki.Worker}), nil
	case old.Replaced:
		return membership.SetAddress(name, a.Addr.String()), nil
	case old.Addr != a.Addr.String():
		return nil, refusef(duplicate, "the cluster already has a node %s, at %s; choose another name, or run 'bellwether node replace %[1]s' and make a new token", name, old.Addr)
	}
	return nil, nil
}

var errFull = refusef(clusterFull, "the cluster has reached its limit of %d nodes; remove a node first", state.MaxMembers)

func stillLeaving(name string) error {
	return refusef(busy, "node %s is still leaving; finish with 'bellwether node remove %[1]s', then make a new token", name)
}

func (a Applicant) checkAddress(m state.Membership, name string) error {
	if !a.Addr.IsValid() || a.Service.IsValid() == a.Witness {
		return refusef(badRequest, "the request lacks the machine's addresses")
	}
	for _, o := range m.Members {
		addr, _ := netip.ParseAddrPort(o.Addr) // validated when stored
		switch {
		case o.Name == name:
		case addr == a.Addr:
			return refusef(duplicate, "%s is the cluster address of node %s; change cluster.address, then join again", addr, o.Name)
		case !o.Replaced && addr.Addr().IsLoopback() != a.Addr.Addr().IsLoopback():
			return mixedLoopback("cluster.address", o.Name, addr.Addr(), a.Addr.Addr())
		case a.serves(addr.Addr()):
			return refusef(duplicate, "%s is an address of node %s; choose a free service address, then join again", addr.Addr(), o.Name)
		}
	}
	return nil
}

// checkCluster refuses now what the cluster state would refuse when the node registers.
func (a Applicant) checkCluster(st *state.State, name string) error {
	if a.Version < consensus.MinPeerVersion {
		return refusef(olderVersion, "this machine has an older release than the cluster: it %s, or install the cluster's release; then join again", consensus.TooOld)
	}
	if !consensus.CanJoin(st, a.Version) {
		return refusef(olderVersion, "this machine runs an older release than the cluster; install the cluster's release, then join again")
	}
	if domain, ok := st.Setting(state.DomainSetting); ok && domain != a.Domain {
		return refusef(otherDomain, "the cluster's SIP domain is %s, not %s; change sip.domain, then join again", domain, a.Domain)
	}
	for n := range st.Nodes() {
		if n.Name == name {
			if err := a.checkSuccession(n); err != nil {
				return err
			}
			continue
		}
		if !n.Service.IsValid() {
			continue
		}
		if !a.Witness && n.Service.IsLoopback() != a.Service.IsLoopback() {
			return mixedLoopback("sip.address", n.Name, n.Service, a.Service)
		}
		for _, service := range []netip.Addr{n.Service, n.Service6} {
			if a.serves(service) || !a.Witness && service == a.Service && n.P == a.Port || service == a.Addr.Addr() && !service.IsLoopback() {
				return refusef(duplicate, "%s is the service address of node %s; choose a free address, then join again", service, n.Name)
			}
		}
	}
	for _, id := range a.Workers {
		if w, ok := st.Worker(id); ok && w.Node != name {
			return refusef(duplicate, "node %s already has a worker %s; give this node's workers other ids, then join again", w.Node, id)
		}
	}
	return nil
}

// checkSuccession keeps the service address of a node, which its phones use. An address that
// was also the cluster address belongs to the old machine.
func (a Applicant) checkSuccession(old state.Node) error {
	if a.Witness && !old.Witness() {
		return refusef(otherRole, "node %s is not a witness; set sip.address, or join under another name", old.Name)
	}
	if cluster, _ := netip.ParseAddrPort(old.ClusterAddr); old.Service.IsValid() && a.Service != old.Service && old.Service != cluster.Addr() {
		return refusef(badRequest, "phones reach node %s at %s; set sip.address to that address, then join again", old.Name, old.Service)
	}
	return nil
}

// serves ignores loopback addresses, which nodes on one machine may share with different ports.
func (a Applicant) serves(addr netip.Addr) bool {
	return addr.IsValid() && !addr.IsLoopback() && (addr == a.Service || addr == a.Service6)
}

func mixedLoopback(key, node string, theirs, own netip.Addr) error {
	if own.IsLoopback() {
		return refusef(loopback, "%s is the loopback address %s, which node %s cannot reach; set an address of the network, then join again", key, own, node)
	}
	return refusef(loopback, "%s", loopbackAdvice(key, node, theirs))
}

func loopbackAdvice(key, node string, addr netip.Addr) string {
	return key + " of node " + node + " is the loopback address " + addr.String() + ", which other machines cannot reach; set an address of the network there and restart that node"
}
