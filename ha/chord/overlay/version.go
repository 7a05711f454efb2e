package overlay

import (
	"errors"
	"log/slog"
	"time"

	"bellwether/ha/chord"
)

const (
	// revision rises with each release. Version 0.3.0 has 1, and earlier ones have none.
	revision = 2
	// minRevision is that of the oldest release that works together with this one.
	minRevision = 1
)

// errOldPeer refuses a peer below minRevision.
var errOldPeer = errors.New("it runs version 0.2.0 or an earlier one; upgrade every PN to 0.3.0 first, or stop all PNs and upgrade them together")

// checkVersion refuses and logs a peer that is too old, whichever end has dialled.
func (o *Overlay) checkVersion(remote hello) error {
	if remote.Revision >= minRevision {
		return nil
	}
	o.step(func(time.Time) {
		o.logOnce(slog.LevelError, chord.Fault{Peer: remote.Self, Cause: "a peer of the ring is refused"}, "cause", errOldPeer)
	})
	return errOldPeer
}
