package coordinator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/consensus"
	"bellwether/controller/failover"
	"bellwether/controller/fitness"
	"bellwether/controller/link/rpc"
)

// What controllers ask the leader's overseer.
const (
	renewPath  = "/v1/lease"
	switchPath = "/v1/switch"
	groupsPath = "/v1/groups"
	leavePath  = "/v1/leave"
	maxAsked   = 64 << 10
)

type renewRequest struct {
	Msg   rpc.RenewMsg `cbor:"1,keyasint"`
	Front bool         `cbor:"2,keyasint,omitempty"`
	// Followed is the front's controller's word on the leaders before.
	Followed consensus.Followed `cbor:"3,keyasint"`
	// WithFront, in the request of a worker process, is the instance of its node's front,
	// which asks for its own lease, too.
	WithFront uint64 `cbor:"4,keyasint,omitempty"`
	// ChecksTerm says that the sender honours renewReply.Term.
	ChecksTerm bool `cbor:"5,keyasint,omitempty"`
	// FrontFitness goes with WithFront.
	FrontFitness fitness.Report `cbor:"6,keyasint,omitzero"`
}

type renewReply struct {
	rpc.RenewReply
	Front rpc.RenewReply `cbor:"16,keyasint"` // answers WithFront
	// Term, unless 0, makes the grants valid only if the receiving controller is still in that term.
	Term uint64 `cbor:"17,keyasint,omitempty"`
}

// answers puts the coordinator's questions on the controllers' API.
func (o *Coordinator) answers() {
	on := func(path string, fn func(ctx context.Context, node string, body []byte) (any, error)) {
		o.ctl.Mux().HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
			node := consensus.PeerNode(r)
			if !o.ctl.Membership().Has(node) {
				http.Error(w, "only controllers may send this request", http.StatusForbidden)
				return
			}
			body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxAsked))
			if err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
				return
			}
			reply, err := fn(r.Context(), node, body)
			var b []byte
			if err == nil {
				b, err = cbor.Marshal(reply)
			}
			if err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
				return
			}
			_, _ = w.Write(b) // who asked is gone if this fails
		})
	}
	on(renewPath, func(ctx context.Context, node string, body []byte) (any, error) {
		var q renewRequest
		if err := rpc.Decode(body, &q); err != nil {
			return nil, err
		}
		front := q.Front || q.WithFront != 0
		if front && q.Msg.Node != node {
			return nil, fmt.Errorf("node %s asks for the addresses of %s", node, q.Msg.Node)
		}
		if front {
			o.followed(node, q.Followed)
		}
		return o.renewHere(ctx, node, q)
	})
	on(switchPath, func(ctx context.Context, _ string, body []byte) (any, error) {
		var q switchRequest
		if err := rpc.Decode(body, &q); err != nil {
			return nil, err
		}
		done, err := o.switchHere(ctx, q)
		if errors.Is(err, consensus.ErrNoLeader) {
			return nil, err
		}
		reply := switchReply{Done: done}
		if err != nil {
			reply.Err = err.Error()
		}
		return reply, nil
	})
	on(leavePath, func(ctx context.Context, node string, body []byte) (any, error) {
		var q leaveRequest
		if err := rpc.Decode(body, &q); err != nil {
			return nil, err
		}
		return struct{}{}, o.leaveHere(ctx, node, q.Instance)
	})
	on(groupsPath, func(context.Context, string, []byte) (any, error) { return o.groupsHere() })
}

// Groups says how the groups are, as the leader sees it. Any controller can be
// asked.
func (o *Coordinator) Groups(ctx context.Context) ([]failover.Group, error) {
	groups, err := o.groupsHere()
	if errors.Is(err, consensus.ErrNoLeader) {
		err = o.ctl.AskLeader(ctx, groupsPath, struct{}{}, &groups)
	}
	if err != nil {
		return nil, fmt.Errorf("query group status: %w", err)
	}
	return groups, nil
}

func (o *Coordinator) groupsHere() ([]failover.Group, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.reign == nil {
		return nil, consensus.ErrNoLeader
	}
	return o.reign.machine.Report(o.view(o.reign, o.now())), nil
}
