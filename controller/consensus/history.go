package consensus

import (
	"errors"
	"fmt"
	"time"
)

// A log that was restored or recovered begins a new history: its indexes and terms mean
// something else than those of the members that still have the old one. Raft would take
// the two for one, and each member would go on with another state. So Raft is spoken only
// within a history, and where two histories meet, the members of one end.

// ErrOtherHistory means that the cluster goes on with another log than this member has.
var ErrOtherHistory = errors.New("the cluster's history has diverged")

// history is when it began, in Unix milliseconds; 0: with the cluster.
type history int64

func newHistory() history { return history(time.Now().UnixMilli()) }

// protocol is that of Raft within it.
func (h history) protocol() string {
	if h == 0 {
		return RaftProtocol
	}
	return fmt.Sprintf("%s/%d", RaftProtocol, h)
}

func (c *Controller) history() history { return history(c.founding.history.Load()) }

// rival reports whether a member has a log of another history.
func (c *Controller) rival(other foundingMsg) bool {
	return other.Begun && other.History != c.history()
}

// yields says why a member has to end that has met a rival; nil if it stays. A history
// with a leader goes before one without. Of two with leaders the older one stays: its
// majority was never stopped. A takeover goes before both rules.
func yields(own, rival foundingMsg) error {
	const rejoin = "run 'bellwether recover' here"
	switch {
	case rival.supersedes(own):
		return takenOver(rival.Node)
	case own.supersedes(rival), rival.Leader == "", own.Leader != "" && own.History < rival.History:
		return nil
	case own.History < rival.History:
		return fmt.Errorf("%w: %s was restored or recovered, and this node has the earlier history; %s", ErrOtherHistory, rival.Node, rejoin)
	}
	return fmt.Errorf("%w: this node was restored or recovered, but %s still runs the earlier history; stop all other nodes and start this one first, or to abandon the restore run 'bellwether cluster rejoin' here", ErrOtherHistory, rival.Node)
}

// Ousted has an ErrOtherHistory, ErrRemoved or mesh.ErrCloned when this member has to end, with all that serves by its state.
func (c *Controller) Ousted() <-chan error { return c.ousted }
