package consensus

// Stranded reports whether this member learns nothing more: its disk takes no write, and a
// leader of 0.2.0 does not let it read ahead.
func (c *Controller) Stranded() bool { return c.oldLeader.Load() && c.mute.Load() }
