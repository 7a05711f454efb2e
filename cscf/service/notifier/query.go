package notifier

import (
	"cmp"
	"context"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
)

// The polls of a session are numbered, and one is in progress at a time. After a lost or
// repeated poll, or a failover of either group, the poller begins a new session.

// Query is the query between notifiers.
var Query = role.Query[request, reply]{Name: "notifier", Idempotent: true}

const (
	queryTimeout = time.Second
	maxBatch     = 256       // topics of a request or reply
	maxReplySize = 128 << 10 // bytes, after which a reply takes no further report
)

// request is a poll, or with Wake the request for one.
type request struct {
	From    state.GroupID `cbor:"1,keyasint"`
	Wake    bool          `cbor:"2,keyasint,omitempty"`
	Session uint64        `cbor:"3,keyasint,omitempty"`
	Seq     uint64        `cbor:"4,keyasint,omitempty"` // 0 begins a session, without topics
	Add     []Topic       `cbor:"5,keyasint,omitempty"`
	Drop    []Topic       `cbor:"6,keyasint,omitempty"`
	Scan    bool          `cbor:"7,keyasint,omitempty"` // once a tick; see feed.scan
}

// reply reports the topics that were added or have changed.
type reply struct {
	Reports []report `cbor:"1,keyasint,omitempty"`
	More    bool     `cbor:"2,keyasint,omitempty"`
	Reset   bool     `cbor:"3,keyasint,omitempty"` // the session is not known
}

// Queries implements role.Responder.
func (n *Notifier) Queries() role.Handlers { return role.Handlers{role.Handle(Query, n.answerPoll)} }

func (n *Notifier) query(g state.GroupID, q request) (reply, error) {
	q.From = n.cfg.Group
	if g == n.cfg.Group {
		return role.AskOnce(n.ctx, n.Queries().Respond, Query, q)
	}
	ctx, cancel := context.WithTimeout(n.ctx, cmp.Or(n.cfg.QueryTimeout, queryTimeout))
	defer cancel()
	return role.AskOnce(ctx, n.cfg.Query.To(g), Query, q)
}
