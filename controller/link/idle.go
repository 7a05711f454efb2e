package link

import "time"

// A link with Options.MayIdle is idle after idleAfter without a SIP frame in either direction.
// Each side announces that by frameIdle in place of frameAlive, and the peer then allows
// IdleExtra more silence.
const (
	idleAfter = 10 * time.Second
	idleTick  = time.Second
	// idleGap is the time without a write after which a tick sends a keep-alive. A link with
	// a report every second needs none, and any other link gets one every 2 s.
	idleGap = idleTick * 5 / 4
)

// IdleExtra is how much later the silence of an idle link is noticed.
const IdleExtra = 2 * time.Second

// keepAlive decides the keep-alives of one side of a link.
type keepAlive struct {
	idle  bool // as last announced
	used  time.Time
	wrote time.Time // kept only while idle
}

// tick returns the type of the frame to send, or 0 for none. sip says whether the link has
// carried SIP since the last tick.
func (k *keepAlive) tick(now time.Time, sip, mayIdle bool) (frame byte) {
	if sip {
		k.used = now
	}
	was := k.idle
	k.idle = mayIdle && now.Sub(k.used) > idleAfter
	switch {
	case !k.idle:
		return frameAlive
	case !was || now.Sub(k.wrote) > idleGap:
		return frameIdle
	}
	return 0
}

func (c *Conn) noteSIP() {
	if !c.sip.Load() {
		c.sip.Store(true)
	}
}
