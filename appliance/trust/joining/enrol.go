package joining

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"bellwether/appliance/trust/pki"
	"bellwether/controller/consensus"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

const (
	catchUpTime = time.Second
	probeTime   = time.Second
	commitTime  = 4 * time.Second
)

// Cluster is the part of a *consensus.Controller that joining needs.
type Cluster interface {
	State() *state.State
	Membership() *membership.Watcher
	Voters() []string
	CatchUp(context.Context) error
	CheckVersion(context.Context, state.Command) error
	ChangeMembership(context.Context, membership.Change) (state.Membership, error)
}

// Latest returns the leader's membership, or without a leader the last one known.
func Latest(ctx context.Context, c Cluster) state.Membership {
	ctx, cancel := context.WithTimeout(ctx, catchUpTime)
	defer cancel()
	_ = c.CatchUp(ctx) // a member must be able to come back without a quorum
	known, applied := c.Membership().Get(), c.State().Membership()
	if applied.Revision > known.Revision {
		return applied
	}
	return known
}

// enrol makes the holder of a valid token a member, and certifies its key. The token is used
// last, so a refusal leaves it valid.
func (s *Server) enrol(ctx context.Context, req request, token Entry, now time.Time) (reply, error) {
	if _, err := pki.KeyID(req.CSR); err != nil {
		return reply{}, refusef(badRequest, "%v", err)
	}
	ca, err := pki.LoadCA(s.Book.Dir)
	if err != nil {
		return reply{}, err
	}
	m := Latest(ctx, s.Cluster)
	if m.Revoked[req.Node] > token.Revocation {
		return reply{}, refusef(expiredToken, "node %s was removed or replaced after this token was made; make a new one with 'bellwether cluster token %[1]s'", req.Node)
	}
	if old, ok := m.Member(req.Node); ok && s.up(ctx, old) {
		return reply{}, refusef(duplicate, "the cluster already has a node %s, which is up at %s; choose another name, or stop that node first", old.Name, old.Addr)
	}
	if req.Applicant == nil {
		err = s.checkList(req, m)
	} else {
		m, err = s.commit(ctx, req, m)
	}
	if err != nil {
		return reply{}, err
	}
	rep, err := s.certify(ca, req.CSR, m, req.Node)
	if err == nil && req.Applicant != nil {
		rep.Membership, err = json.Marshal(m)
	}
	if err != nil {
		return reply{}, err
	}
	rep.Begun = s.Cluster.State().ClusterID() != ""
	return rep, s.Book.redeem(req, now)
}

// up reports whether a member completes a handshake with a valid certificate.
func (s *Server) up(ctx context.Context, member state.Member) bool {
	if member.Name == s.Node {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	c, err := s.Dial(ctx, member.Addr, member.Name, consensus.APIProtocol)
	if err == nil {
		_ = c.Close()
	}
	return err == nil
}

// checkList admits a node of cluster.controllers, whose request has no Applicant.
func (s *Server) checkList(req request, m state.Membership) error {
	if _, listed := m.Member(req.Node); !listed || m.Revision > 0 {
		return refusef(olderVersion, "this machine runs an older release than the cluster, or its token predates a change of the nodes; install the cluster's release, and join with a new token")
	}
	if known := Others(m, ""); !same(known, req.Controllers) {
		return differ(s.Node, known, req.Node, req.Controllers)
	}
	return nil
}

// commit returns a membership that has the applicant at its address.
func (s *Server) commit(ctx context.Context, req request, m state.Membership) (state.Membership, error) {
	var a Applicant
	if err := json.Unmarshal(req.Applicant, &a); err != nil {
		return m, refusef(badRequest, "the description of the machine is malformed")
	}
	if change, err := a.admit(s.Cluster.State(), m, req.Node, req.Role); change == nil {
		return m, err
	}
	ctx, cancel := context.WithTimeout(ctx, commitTime)
	defer cancel()
	if a.Witness { // it could not register afterwards
		if err := s.Cluster.CheckVersion(ctx, state.Command{PutNode: &state.Node{Name: req.Node, Controller: true, ClusterAddr: a.Addr.String()}}); err != nil {
			return m, refusef(olderVersion, "a witness cannot join yet: %v", err)
		}
	}
	next, err := s.Cluster.ChangeMembership(ctx, func(m *state.Membership) error {
		change, err := a.admit(s.Cluster.State(), *m, req.Node, req.Role) // another join may have come first
		if change == nil {
			return err
		}
		return change(m)
	})
	var refusal *Refusal
	var rejected *state.Error
	switch {
	case err == nil || errors.As(err, &refusal):
		return next, err
	case errors.Is(err, consensus.ErrUpgradePending):
		return m, refusef(olderVersion, "%v", err)
	case errors.As(err, &rejected) && rejected.Code == state.Conflict:
		return m, refusef(busy, "%s", rejected.Text)
	case rejected != nil:
		return m, refusef(badRequest, "%s", rejected.Text)
	case slices.Contains(Others(m, ""), Member{req.Node, a.Addr.String()}):
		return m, nil // a replacement at the same address needs no quorum
	}
	return m, refusef(noQuorum, "the cluster has no quorum; start the nodes that are down ('bellwether status' on node %s lists them), then join again with the same token", s.Node)
}

// certify signs a member's request.
func (s *Server) certify(ca *pki.CA, csr []byte, m state.Membership, node string) (reply, error) {
	member, _ := m.Member(node)
	ca.Domain, ca.Revoked = s.Domain, m.Revoked
	cert, err := ca.Certify(csr, node, roleOf(member), addressOf(Member{node, member.Addr}))
	if err != nil {
		return reply{}, refusef(badRequest, "%v", err)
	}
	return reply{CA: ca.CertPEM(), Cert: cert}, nil
}

func roleOf(member state.Member) string {
	if member.Worker {
		return pki.Worker
	}
	return pki.Controller
}
