package diameter

import (
	"context"
	"time"
)

// watch is the watchdog of RFC 3539 §3.4.1. After one interval of silence it sends a
// DWR, after two it fails the pending requests over, and after three it returns. A
// peer with another address is left after two, to try that address.
func (c *conn) watch() error {
	n := c.node
	timer := time.NewTimer(n.cfg.Watchdog)
	defer timer.Stop()
	for silent := 0; ; timer.Reset(n.cfg.Watchdog) {
		select {
		case <-c.ctx.Done():
			return context.Cause(c.ctx)
		case <-c.heard:
			if silent == 2 {
				n.setState(c.peer, c, Up, "")
			}
			silent = 0
			continue
		case <-timer.C:
			silent++
		}
		switch {
		case silent == 1:
			select {
			case c.out <- n.baseRequest(c.own, DeviceWatchdog).Encode():
			default: // the peer has enough to answer
			}
		case silent == 2 && len(c.peer.Connect) < 2:
			n.setState(c.peer, c, Suspect, errSilent.Error())
			c.failPending(errSilent)
		default:
			return errSilent
		}
	}
}
