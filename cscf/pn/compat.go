package pn

import (
	"context"
	"errors"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/replace"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// keepNightRight follows the merge of an extension. An owner of version 0.2.0
// drops who may set the night switch, but stores a whole record as it is.
func (p *PN) keepNightRight(ctx context.Context, edited *state.Extension) error {
	if edited.Hours == nil || edited.Hours.NightBy == nil {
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
	if !edited.NoCallWaiting && edited.PickupGroup == "" {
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

// A PN of 0.2.0 reads only the records of the holder 0. So a ring has no other holder until all of its
// PNs have answered holdersService, which a record of that name under indexKey then says.
const holdersService = "holders"

var errEarlierPN = errors.New("a PN of version 0.2.0 could not serve this subscriber; upgrade every PN, and forget those that are gone")

func (p *PN) answerForHolders() {
	handleAll(p, holdersService, func(struct{}) (struct{}, error) { return struct{}{}, nil })
}

// hasHolders reports whether the ring tells the holders of an identity apart.
func (p *PN) hasHolders(ctx context.Context) bool {
	_, agreed := kv.Find(p.Shared(indexKey), holdersService)
	switch _, down := p.everyPN(); {
	case p.plan.holders.Load():
		return true
	case p.ring.HasEarlierPeer():
		return false
	case agreed:
		return true
	case len(down) > 0, p.ring.Copy(indexKey).CutOff:
		return false
	}
	if err := p.putKept(ctx, indexKey); err != nil { // for the list of ordinary nodes
		return false
	}
	var answered []chord.Peer
	silent := askAll(ctx, p, holdersService, struct{}{}, func(pn chord.Peer, _ struct{}) { answered = append(answered, pn) })
	if len(silent) > 0 || slices.ContainsFunc(p.ordinaryNodes(), func(pn chord.Peer) bool { return !slices.Contains(answered, pn) }) {
		return false
	}
	return p.putKept(ctx, indexKey, kv.Record{Name: holdersService, Value: []byte{1}}) == nil
}

// succeedAsEarlier is succeed in a ring in which every holder has the Since 0.
func (p *PN) succeedAsEarlier(ctx context.Context, aor string, s succession, records []kv.Record) error {
	clean := p.vacate
	if s.Next == nil {
		clean = p.setMailboxAside
	} else if *s.Next != 0 {
		return errEarlierPN
	}
	if err := clean(ctx, aor); err != nil {
		return err
	}
	return p.Put(ctx, aor, append(records, kv.Record{Name: formerName})...)
}

func (p *PN) setMailboxAside(ctx context.Context, aor string) error {
	box, err := voicemail.Open(ctx, p, aor)
	if err != nil {
		return err
	}
	return box.SetAside(ctx)
}

// vacate comes before an identity is given to a holder 0, whose records have the same names as those
// of the last such holder. It clears what that one has left.
func (p *PN) vacate(ctx context.Context, aor string) error {
	changes := changeSet{}
	if p.ring.Complete() && !p.servesAlone(aor) { // or else the subscriber may be with the PNs that are down
		p.dropServices(changes, aor, []uint64{0}, !listingIn(p.state(), aor).Attendant)
		p.dropNightRights(changes, aor)
	}
	if err := p.storePlan(ctx, changes); err != nil {
		return err
	}
	return p.setMailboxAside(ctx, aor)
}
