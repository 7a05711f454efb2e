package directory

import (
	"context"

	"bellwether/media/mediaserver/voicemail"
)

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
	box, err := voicemail.Open(ctx, dir, aor)
	if err != nil {
		return err
	}
	return box.SetAside(ctx)
}
