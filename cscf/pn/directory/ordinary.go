package directory

import (
	"context"
	"strings"

	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// Chord forgets an ordinary node that is down, but an operator must see that a branch is missing.
// So each has a record under indexKey, until it leaves, is promoted or is forgotten.
const ordinaryPrefix = "ordinary/"

func (dir *Directory) ordinaryNodes() (peers []chord.Peer) {
	for _, r := range dir.Shared(indexKey) {
		if name, ok := strings.CutPrefix(r.Name, ordinaryPrefix); ok {
			peers = append(peers, chord.Peer(name))
		}
	}
	return peers
}

// listOrdinary writes or deletes the record of a PN, unless it is as wanted.
func (dir *Directory) listOrdinary(ctx context.Context, pn chord.Peer, wanted bool) error {
	r := kv.Record{Name: ordinaryPrefix + string(pn)}
	if _, listed := kv.Find(dir.Shared(indexKey), r.Name); listed == wanted {
		return nil
	} else if wanted {
		r.Value = []byte{1}
	}
	return dir.putKept(ctx, indexKey, r)
}

// listSelf brings this PN's own record up to date.
func (dir *Directory) listSelf(ctx context.Context) error {
	c := &dir.copies
	c.listing <- struct{}{}
	defer func() { <-c.listing }()
	return dir.listOrdinary(ctx, dir.self, dir.peers.Ring.Status().Ordinary && !c.leaving.Load())
}

// Leave takes this PN off the list, before it leaves the ring.
func (dir *Directory) Leave(ctx context.Context) error {
	dir.copies.leaving.Store(true)
	return dir.listSelf(ctx)
}

// ForgetHere is Forget at this PN alone.
func (dir *Directory) ForgetHere(pn chord.Peer) {
	dir.peers.Ring.Forget(pn)
	_ = dir.listOrdinary(dir.ctx, pn, false) // the next call repeats it
}
