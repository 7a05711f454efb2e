package membership

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"bellwether/controller/state"
)

const (
	// LostAfter is how long a voter may be down before a non-voter takes its place.
	LostAfter = time.Minute
	// JoinTimeout is how long a new member may take to start and catch up.
	JoinTimeout = 10 * time.Minute

	upWithin = 300 * time.Millisecond // six heartbeats

	// reconnectWithin is how long a new leader may take to reach a member that is up.
	reconnectWithin = 5 * time.Second
)

// Server is what the leader knows of a member.
type Server struct {
	state.Member
	Listed     bool // in the Raft configuration
	Voter      bool
	Draining   bool          // its removal has begun
	Registered bool          // the cluster state has its Node
	CaughtUp   bool          // has recently applied the leader's commit index
	Silent     time.Duration // since its last response to a heartbeat, or since the election
}

func (s Server) up() bool      { return s.Silent < upWithin }
func (s Server) ready() bool   { return s.Listed && s.CaughtUp && s.up() }
func (s Server) emptied() bool { return s.Status == state.MemberLeaving && !s.Registered }

// View is the leader's input to a decision.
type View struct {
	Leader   string
	Servers  []Server // sorted by name
	Voters   int      // the desired number
	Revision uint64
	Age      time.Duration // of that revision, or of the leadership if that is younger
	Stopping string        // a node that wants to hand over its vote, or ""
}

// Action names a step, as in the audit log.
type Action string

// The actions.
const (
	FinishJoin   Action = "node joined"
	AbortJoin    Action = "node join cancelled"
	Promote      Action = "node promoted"
	Demote       Action = "node demoted"
	Transfer     Action = "leadership transfer"
	RemoveServer Action = "node left Raft"
	FinishLeave  Action = "node removed"
)

// Step is an action on one node. The zero Step means that nothing is to be done now.
type Step struct {
	Action Action
	Node   string
	Reason string
}

// Next returns the leader's next step. A successor is promoted before a voter goes.
func (v View) Next() Step {
	voters := filter(v.Servers, func(s Server) bool { return s.Voter })
	return cmp.Or(v.join(), v.handOver(voters), v.promote(voters), v.leave(voters), v.demote(voters))
}

func (v View) join() Step {
	for _, s := range v.Servers {
		switch {
		case s.Status != state.MemberJoining:
		case s.ready():
			return Step{FinishJoin, s.Name, "the node has caught up"}
		case v.Age >= JoinTimeout:
			return Step{AbortJoin, s.Name, fmt.Sprintf("the node did not catch up within %.0f minutes", JoinTimeout.Minutes())}
		}
	}
	return Step{}
}

func (v View) promote(voters []Server) Step {
	staying := len(filter(voters, func(s Server) bool { return !s.emptied() && s.Silent < LostAfter }))
	candidates := filter(v.Servers, func(s Server) bool { return !s.Voter && s.Status == state.MemberActive && s.ready() })
	// Two voters lose their quorum more easily than one, so the second waits for the third.
	premature := v.Revision > 0 && staying == 1 && len(candidates) == 1 && len(voters) == 1
	if len(candidates) == 0 || staying >= v.Voters || len(voters) > v.Voters || premature {
		return Step{}
	}
	return Step{Promote, slices.MinFunc(candidates, byFitness).Name, fmt.Sprintf("the cluster had %d of %d voters", staying, v.Voters)}
}

func (v View) leave(voters []Server) Step {
	for _, s := range v.Servers {
		switch {
		case !s.emptied():
		case !s.Listed:
			return Step{FinishLeave, s.Name, "its certificate is revoked"}
		case !quorate(without(voters, s.Name)):
		case s.Name == v.Leader:
			return Step{Transfer, slices.MinFunc(without(voters, s.Name), byFitness).Name, "the leader is leaving"}
		default:
			return Step{RemoveServer, s.Name, "the node is leaving"}
		}
	}
	return Step{}
}

func (v View) demote(voters []Server) Step {
	if len(voters) <= v.Voters {
		return Step{}
	}
	worst := slices.MaxFunc(without(voters, v.Leader), byFitness)
	switch {
	case !quorate(without(voters, worst.Name)):
		return Step{}
	case worst.Silent < reconnectWithin && len(filter(voters, Server.up)) < len(voters)-1:
		return Step{} // a new leader cannot tell yet which of them is lost
	case v.Voters == 1:
		return Step{Demote, worst.Name, "one of two nodes votes"}
	case !worst.up():
		return Step{Demote, worst.Name, "the node is down, and another node votes in its place"}
	}
	return Step{Demote, worst.Name, fmt.Sprintf("the cluster needs only %d voters", v.Voters)}
}

// byFitness sorts the best voter first: up, then staying, then a controller, then by name.
func byFitness(a, b Server) int {
	role := func(s Server) int {
		switch {
		case s.Draining:
			return 2
		case s.Worker:
			return 1
		}
		return 0
	}
	return cmp.Or(cmp.Compare(a.Silent/upWithin, b.Silent/upWithin), cmp.Compare(role(a), role(b)), cmp.Compare(a.Name, b.Name))
}

func without(servers []Server, name string) []Server {
	return filter(servers, func(s Server) bool { return s.Name != name })
}

func quorate(voters []Server) bool { return len(filter(voters, Server.up)) > len(voters)/2 }
