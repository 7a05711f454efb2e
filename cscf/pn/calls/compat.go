package calls

import (
	"context"
	"errors"
	"slices"
	"time"

	"bellwether/cscf/pn/peers"
	"bellwether/cscf/service/replace"
	"bellwether/ha/chord"
)

// anyLacksReplace reports whether one of some silent PNs is of version 0.2.0. That does not tell which
// dialogs it has, and notes no referral, so a Replaces then goes where its URI leads.
func (cs *Calls) anyLacksReplace(silent []chord.Peer) bool {
	ctx, cancel := context.WithTimeout(cs.ctx, time.Second)
	defer cancel()
	return slices.ContainsFunc(silent, func(pn chord.Peer) bool {
		if cs.peers.Ring.IsDown(pn) {
			return false
		}
		_, err := peers.AskOne[replace.Finding](ctx, cs.peers, pn, replaceService, replace.Order{})
		return errors.Is(err, peers.ErrUnsupported)
	})
}
