package state

import "cmp"

// RehomeVersion is the first Version with RemoveWorker.NewHome.
const RehomeVersion = 4

// rehome removes the home worker of the group with the mailboxes, and makes another voicemail
// worker its home. That worker's own group, which is idle, is deleted instead.
func (c *change) rehome(old Worker, to string) Result {
	home, ok := c.workers.get(to)
	g, _ := c.groups.get(groupKey(old.Group))
	switch {
	case !ok:
		return refused(NotFound, "worker %.80s is unknown", to)
	case old.Kind != Voicemail || home.Kind != Voicemail || home.Group <= old.Group:
		return refused(Conflict, "worker %s cannot take the group of %s: only a newer voicemail worker can", to, old.ID)
	case g.Serving == old.ID && home.Node == old.Node: // they share a store
		g.Serving, g.Synced = to, false
		g.Epoch++
	case g.Serving == "" && g.Last == old.ID:
		g.Last = to
	case cmp.Or(g.Serving, g.Last) != to:
		return refused(Conflict, "worker %s does not serve the group of %s", to, old.ID)
	}
	c.groups.remove(groupKey(home.Group))
	standby := g.Standby()
	if g.Home, home.Group = to, g.ID; g.Partner == to {
		g.Partner = ""
	}
	g.Synced = g.Synced && g.Standby() == standby
	c.groups.put(groupKey(g.ID), g)
	c.workers.put(to, home)
	c.workers.remove(old.ID)
	for idle := range valuesOf(c.groups.fixed()) {
		if idle.Serving == old.ID {
			idle.Serving, idle.Synced = idle.Home, false
			idle.Epoch++
		} else if idle.Partner != old.ID && idle.Last != old.ID {
			continue
		}
		c.leave(idle, old.ID)
	}
	return Result{Group: g.ID, N: 1}
}
