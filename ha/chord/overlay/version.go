package overlay

import (
	"errors"
	"log/slog"
	"time"

	"bellwether/ha/chord"
)

// errOldPeer refuses a peer of a release before the previous one.
var errOldPeer = errors.New("it runs version 0.1.0; upgrade every PN to 0.2.0 first, or stop all PNs and upgrade them together")

// errEarlierPeer refuses a peer of the previous release; see Config.RefusesEarlier.
var errEarlierPeer = errors.New("it runs version 0.2.0, which cannot serve the users that were added since all PNs were upgraded; upgrade it")

// checkVersion refuses and logs a peer that is too old, whichever end has dialled. Every hello
// since version 0.2.0 has an Instance.
func (o *Overlay) checkVersion(remote hello) (err error) {
	switch {
	case remote.Instance == 0:
		err = errOldPeer
	case remote.Revision < revision && o.cfg.RefusesEarlier != nil && o.cfg.RefusesEarlier():
		err = errEarlierPeer
	default:
		return nil
	}
	o.step(func(time.Time) {
		o.logOnce(slog.LevelError, chord.Fault{Peer: remote.Self, Cause: "a peer of the ring is refused"}, "cause", err)
	})
	return err
}

// revision rises with each release whose peers understand more. Version 0.2.0 has none.
const revision = 1

// HasEarlierPeer reports whether a peer with which this one has a session runs an earlier release.
func (o *Overlay) HasEarlierPeer() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, s := range o.sessions {
		if s.linked && s.remote.Revision < revision {
			return true
		}
	}
	return false
}
