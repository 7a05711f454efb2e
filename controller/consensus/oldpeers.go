package consensus

import (
	"fmt"
	"time"
)

// MinPeerVersion is the state.Version of the oldest release that works together with this one.
const MinPeerVersion = 5

// TooOld ends a sentence about a node below MinPeerVersion.
const TooOld = "runs version 0.2.0 or an earlier one, which does not work together with this version; upgrade by way of 0.3.0"

const peerCheckInterval = 250 * time.Millisecond

// refuseOldPeers has the mesh refuse each member below MinPeerVersion, until that reports a later
// one. It polls, since the handshakes of those releases carry no version. It ends when the cluster
// has that schema: from then on an older program cannot open its data, and checkRejoin refuses it
// without them.
func (c *Controller) refuseOldPeers() {
	for c.State().Schema() < MinPeerVersion || len(c.oldPeers()) > 0 {
		c.checkPeers()
		select {
		case <-c.ctx.Done():
			return
		case <-time.After(peerCheckInterval):
		}
	}
}

// checkPeers keeps the last verdict on a member that does not answer.
func (c *Controller) checkPeers() {
	var peers []string
	for _, m := range c.members() {
		peers = append(peers, m.Name)
	}
	before, refused := c.oldPeers(), map[string]string{}
	for node, version := range c.queryVersions(c.ctx, peers) {
		if node == c.cfg.Node || version >= MinPeerVersion || version == 0 && before[node] == "" {
			continue
		}
		refused[node] = fmt.Sprintf("node %s is refused: it %s", node, TooOld)
	}
	c.setOldPeers(refused)
}
