package consensus

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
)

// refusals orders the changes to the nodes that the mesh refuses.
type refusals struct {
	sync.Mutex
	old map[string]string // the reason for each member that is too old; replaced, never modified
}

// refusePeers has the mesh refuse the members that are too old, and the nodes whose states differ.
func (c *Controller) refusePeers() {
	c.refusals.Lock()
	defer c.refusals.Unlock()
	reasons := map[string]string{}
	for _, node := range c.comparisons.nodes((*comparison).differs) {
		reasons[node] = fmt.Sprintf("node %s is refused: its cluster state differs from that of node %s", node, c.cfg.Node)
	}
	maps.Copy(reasons, c.refusals.old)
	before := c.cfg.Mesh.Refused()
	for node, reason := range reasons {
		if before[node] == "" {
			c.log.Error(reason)
		}
	}
	c.cfg.Mesh.Refuse(reasons)
}

// oldPeers returns the reason for each member that is refused as too old.
func (c *Controller) oldPeers() map[string]string {
	c.refusals.Lock()
	defer c.refusals.Unlock()
	return c.refusals.old
}

func (c *Controller) setOldPeers(reasons map[string]string) {
	c.refusals.Lock()
	c.refusals.old = reasons
	c.refusals.Unlock()
	c.refusePeers()
}

// unlessRefused lets a refused node do nothing but ask how this member stands.
func (c *Controller) unlessRefused(h http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if reason := c.cfg.Mesh.Refused()[PeerNode(r)]; reason != "" && !slices.Contains([]string{comparePath, auditPath, foundingPath}, r.URL.Path) {
			http.Error(w, reason, http.StatusForbidden)
			return
		}
		h.ServeHTTP(w, r)
	}
}
