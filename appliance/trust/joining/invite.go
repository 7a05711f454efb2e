package joining

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/controller/state"
)

// DefaultValidity is how long a token is valid, unless its Invitation says otherwise.
const DefaultValidity = 30 * time.Minute

// Invitation asks for a token. Only Node is required.
type Invitation struct {
	Node     string
	Role     string // default: the member's role, or pki.Controller for a new node
	Validity time.Duration
	Service  string // the service address that a member has registered
	Witness  bool   // the member has registered as a witness
}

// Issued is a new token. Text holds the secret.
type Issued struct {
	Text        string
	Node        string
	Role        string
	Expires     time.Time
	Replaced    bool // an open token for the same node was revoked
	Fingerprint string
	Effects     []string
}

// API returns the token as the admin API and the command line show it.
func (t Issued) API() api.JoinToken {
	return api.JoinToken{Token: t.Text, Node: t.Node, Role: t.Role, Expires: t.Expires, Replaced: t.Replaced, Fingerprint: t.Fingerprint, Effects: t.Effects}
}

// Check returns the role that the node would have, or why it can get no token.
func (in Invitation) Check(self string, m state.Membership) (role string, err error) {
	member, known := m.Member(in.Node)
	has := roleOf(member)
	// A controller that has registered no service address may yet be a witness.
	if in.Witness || in.Role == Witness && in.Service == "" && !member.Worker {
		has = Witness
	}
	role = cmp.Or(in.Role, has)
	switch {
	case !IsRole(role):
		return "", fmt.Errorf("there is no role %.20q; choose controller, worker or witness", role)
	case in.Validity < 0 || in.Validity > Longest:
		return "", fmt.Errorf("a token cannot be valid for %v; choose at most %v", in.Validity, Longest)
	case in.Node == self:
		return "", fmt.Errorf("node %s is this node, and is already in the cluster; name another", self)
	case member.Status == state.MemberLeaving:
		return "", stillLeaving(in.Node)
	case known && role != has:
		return "", fmt.Errorf("the cluster already has a node %s, as a %s; choose another name, or remove that node to change its role", in.Node, has)
	case !known && len(m.Members) >= state.MaxMembers:
		return "", errFull
	}
	return role, config.CheckName(in.Node)
}

// Invite makes a token on a node with the CA key; m is that node's membership, as from
// identity.Members. The node need not run until the token is used.
func Invite(cfg *config.Config, m state.Membership, in Invitation) (Issued, error) {
	role, err := in.Check(cfg.Node.Name, m)
	if err != nil {
		return Issued{}, err
	}
	book := Book{Dir: identity.CADir(cfg.Node.DataDir)}
	ca, err := pki.LoadCA(book.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = NoKey(cfg, nil)
	}
	if err != nil {
		return Issued{}, err
	}
	t := Token{
		ClusterID: ca.ID, Node: in.Node, Role: role, Founders: []netip.AddrPort{cfg.Cluster.Address}, Fingerprint: ca.Fingerprint(),
		Setting: Setting{Domain: cfg.SIP.Domain, Own: in.Service}, Mobile: mobilePeers(cfg),
	}
	if !cfg.Witness() {
		t.Setting.Service = cfg.SIP.Address.String()
	}
	if _, listed := m.Member(in.Node); listed && m.Revision == 0 {
		t.Setting.Controllers = Others(m, "")
	}
	now, validity := time.Now(), cmp.Or(in.Validity, DefaultValidity)
	out := Issued{Node: in.Node, Role: role, Effects: Effects(cfg, m, in.Node, role), Expires: now.Add(validity), Fingerprint: Short(t.Fingerprint)}
	t.secret, out.Replaced, err = book.issue(Entry{Node: in.Node, Role: role, Revocation: m.Revoked[in.Node]}, validity, now)
	if err != nil {
		return Issued{}, err
	}
	out.Text, err = t.Text()
	return out, err
}

// NoKey is the error of a node without the CA key. voters is empty if they are unknown.
func NoKey(cfg *config.Config, voters []string) error {
	if _, err := pki.LoadCluster(identity.Dir(cfg.Node.DataDir)); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("node %s belongs to no cluster yet; run this on a voter, or create a cluster with 'bellwether cluster init'", cfg.Node.Name)
	}
	where := "'bellwether node list' shows them"
	if voters = slices.DeleteFunc(slices.Clone(voters), func(v string) bool { return v == cfg.Node.Name }); len(voters) > 0 {
		where = strings.Join(voters, ", ")
	}
	return fmt.Errorf("node %s does not have the CA key; run this on a voter that has it (%s), or put your copy of the folder ca at %s", cfg.Node.Name, where, identity.CADir(cfg.Node.DataDir))
}
