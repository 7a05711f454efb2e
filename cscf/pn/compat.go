package pn

import (
	"context"
	"errors"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/replace"
	"bellwether/ha/chord"
)

// keepNightRight follows the merge of an extension, which may be nil. An owner of version 0.2.0
// drops who may set the night switch, but stores a whole record as it is.
func (p *PN) keepNightRight(ctx context.Context, edited *state.Extension) error {
	if edited == nil || edited.Hours == nil || edited.Hours.NightBy == nil {
		return nil
	}
	p.plan.mu.Lock()
	merged, _ := p.plan.extensions(edited.Number)
	p.plan.mu.Unlock()
	if merged.Hours == nil || merged.Hours.NightBy != nil {
		return nil
	}
	merged.Hours.NightBy, merged.Internal = edited.Hours.NightBy, edited.Internal
	return p.storePlan(ctx, changeSet{extensionKey(merged.Number): {serviceRecord(merged.Number, merged)}})
}

// keepLaterServices is keepNightRight for call waiting and the pickup group.
func (p *PN) keepLaterServices(ctx context.Context, edited *state.MMTel) error {
	if edited == nil || !edited.NoCallWaiting && edited.PickupGroup == "" {
		return nil
	}
	p.plan.mu.Lock()
	merged, copied := p.plan.services(edited.IMPI)
	p.plan.mu.Unlock()
	if merged.NoCallWaiting || merged.PickupGroup != "" || copied.NoCallWaiting || copied.PickupGroup != "" {
		return nil
	}
	merged.NoCallWaiting, merged.PickupGroup = edited.NoCallWaiting, edited.PickupGroup
	return p.storePlan(ctx, changeSet{mmtelKey(merged.IMPI): {serviceRecord(merged.IMPI, merged)}})
}

// anyLacksReplace reports whether one of some silent PNs is of version 0.2.0. That does not tell which
// dialogs it has, and notes no referral, so a Replaces then goes where its URI leads.
func (p *PN) anyLacksReplace(silent []chord.Peer) bool {
	ctx, cancel := context.WithTimeout(p.ctx, time.Second)
	defer cancel()
	return slices.ContainsFunc(silent, func(pn chord.Peer) bool {
		if p.ring.IsDown(pn) {
			return false
		}
		_, err := askOne[replace.Finding](ctx, p, pn, replaceService, replace.Order{})
		return errors.Is(err, ErrUnsupported)
	})
}

// peersTakeOneToken is false beside a PN of 0.2.0, to which a phone may turn in the middle of a call.
func (p *PN) peersTakeOneToken() bool { return !p.ring.HasEarlierPeer() }

// peersHideLeg is false beside a PN of 0.2.0, which passes P-Charging-Vector to its phones.
func (p *PN) peersHideLeg() bool { return !p.ring.HasEarlierPeer() }
