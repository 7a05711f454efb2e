package directory

import (
	"context"
	"errors"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// keepNightRight follows the merge of an extension. An owner of version 0.2.0
// drops who may set the night switch, but stores a whole record as it is.
func (dir *Directory) keepNightRight(ctx context.Context, edited *state.Extension) error {
	if edited.Hours == nil || edited.Hours.NightBy == nil {
		return nil
	}
	dir.plan.mu.Lock()
	merged, _ := dir.plan.extensions(edited.Number)
	dir.plan.mu.Unlock()
	if merged.Hours == nil || merged.Hours.NightBy != nil {
		return nil
	}
	merged.Hours.NightBy, merged.Internal = edited.Hours.NightBy, edited.Internal
	return dir.storePlan(ctx, changeSet{extensionKey(merged.Number): {serviceRecord(merged.Number, merged)}})
}

// keepLaterServices is keepNightRight for call waiting and the pickup group.
func (dir *Directory) keepLaterServices(ctx context.Context, edited *state.MMTel) error {
	if !edited.NoCallWaiting && edited.PickupGroup == "" {
		return nil
	}
	dir.plan.mu.Lock()
	merged, copied := dir.plan.services(edited.IMPI)
	dir.plan.mu.Unlock()
	if merged.NoCallWaiting || merged.PickupGroup != "" || copied.NoCallWaiting || copied.PickupGroup != "" {
		return nil
	}
	merged.NoCallWaiting, merged.PickupGroup = edited.NoCallWaiting, edited.PickupGroup
	return dir.storePlan(ctx, changeSet{mmtelKey(merged.IMPI): {serviceRecord(merged.IMPI, merged)}})
}

// A PN of 0.2.0 reads only the records of the holder 0. So a ring has no other holder until all of its
// PNs have answered holdersService, which a record of that name under indexKey then says.
const holdersService = "holders"

var errEarlierPN = errors.New("a PN of version 0.2.0 could not serve this subscriber; upgrade every PN, and remove those that are gone")

func (dir *Directory) answerForHolders() {
	peers.HandleAll(dir.peers, holdersService, func(struct{}) (struct{}, error) { return struct{}{}, nil })
}

// hasHolders reports whether the ring tells the holders of an identity apart.
func (dir *Directory) hasHolders(ctx context.Context) bool {
	_, agreed := kv.Find(dir.Shared(indexKey), holdersService)
	switch _, down := dir.peers.All(); {
	case dir.plan.holders.Load():
		return true
	case dir.peers.Ring.HasEarlierPeer():
		return false
	case agreed:
		return true
	case len(down) > 0, dir.peers.Ring.Copy(indexKey).CutOff:
		return false
	}
	if err := dir.putKept(ctx, indexKey); err != nil { // for the list of ordinary nodes
		return false
	}
	var answered []chord.Peer
	silent := peers.AskAll(ctx, dir.peers, holdersService, struct{}{}, func(pn chord.Peer, _ struct{}) { answered = append(answered, pn) })
	if len(silent) > 0 || slices.ContainsFunc(dir.ordinaryNodes(), func(pn chord.Peer) bool { return !slices.Contains(answered, pn) }) {
		return false
	}
	return dir.putKept(ctx, indexKey, kv.Record{Name: holdersService, Value: []byte{1}}) == nil
}

// succeedAsEarlier is succeed in a ring in which every holder has the Since 0.
func (dir *Directory) succeedAsEarlier(ctx context.Context, aor string, s succession, records []kv.Record) error {
	clean := dir.vacate
	if s.Next == nil {
		clean = dir.setMailboxAside
	} else if *s.Next != 0 {
		return errEarlierPN
	}
	if err := clean(ctx, aor); err != nil {
		return err
	}
	return dir.Put(ctx, aor, append(records, kv.Record{Name: formerName})...)
}

func (dir *Directory) setMailboxAside(ctx context.Context, aor string) error {
	box, err := voicemail.Open(ctx, dir, aor)
	if err != nil {
		return err
	}
	return box.SetAside(ctx)
}

// vacate comes before an identity is given to a holder 0, whose records have the same names as those
// of the last such holder. It clears what that one has left.
func (dir *Directory) vacate(ctx context.Context, aor string) error {
	changes := changeSet{}
	if dir.peers.Ring.Complete() && !dir.peers.ServesAlone(aor) { // or else the subscriber may be with the PNs that are down
		dir.dropServices(changes, aor, []uint64{0}, !listingIn(dir.State(), aor).Attendant)
		dir.dropNightRights(changes, aor)
	}
	if err := dir.storePlan(ctx, changes); err != nil {
		return err
	}
	return dir.setMailboxAside(ctx, aor)
}

// unlistReturned deletes the record of a departed PN that is up, since one of 0.2.0 does not do
// that itself. One that is still leaving writes it again.
func (dir *Directory) unlistReturned() {
	up, _ := dir.peers.SuperNodes()
	for _, pn := range dir.listedPNs(departedPrefix) {
		if pn != dir.self && slices.Contains(up, pn) {
			_ = dir.setListed(dir.ctx, departedPrefix, pn, false) // the next audit repeats it
		}
	}
}

// mergesFields reports whether no PN of version 0.2.0 writes records without their edits.
func (dir *Directory) mergesFields() bool {
	if dir.plan.holders.Load() {
		return true
	}
	_, agreed := kv.Find(dir.Shared(indexKey), holdersService)
	return agreed && !dir.peers.Ring.HasEarlierPeer()
}
