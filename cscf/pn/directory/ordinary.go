package directory

import (
	"context"
	"errors"
	"strings"

	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// Chord forgets an ordinary node that is down, but an operator must see that a branch is missing.
// So each has a record under indexKey, until it leaves, is promoted or is forgotten.
const ordinaryPrefix = "ordinary/"

// A PN that is down while another leaves or is forgotten would wait for that one. So a PN that
// is gone has a record there, too, until a PN at its address starts.
const departedPrefix = "departed/"

func (dir *Directory) ordinaryNodes() []chord.Peer { return dir.listedPNs(ordinaryPrefix) }

func (dir *Directory) listedPNs(prefix string) (peers []chord.Peer) {
	for _, r := range dir.Shared(indexKey) {
		if name, ok := strings.CutPrefix(r.Name, prefix); ok {
			peers = append(peers, chord.Peer(name))
		}
	}
	return peers
}

// setListed writes or deletes a record of a PN, unless it is as wanted.
func (dir *Directory) setListed(ctx context.Context, prefix string, pn chord.Peer, wanted bool) error {
	r := kv.Record{Name: prefix + string(pn)}
	if _, listed := kv.Find(dir.Shared(indexKey), r.Name); listed == wanted {
		return nil
	} else if wanted {
		r.Value = []byte{1}
	}
	return dir.putKept(ctx, indexKey, r)
}

// forgetDeparted stops the waiting for the PNs that have left or are forgotten.
func (dir *Directory) forgetDeparted() {
	for _, pn := range dir.listedPNs(departedPrefix) {
		dir.peers.Ring.Forget(pn)
	}
}

// listSelf brings this PN's own records up to date.
func (dir *Directory) listSelf(ctx context.Context) error {
	c := &dir.copies
	c.listing <- struct{}{}
	defer func() { <-c.listing }()
	ordinary, leaving := dir.peers.Ring.Status().Ordinary, c.leaving.Load()
	return errors.Join(dir.setListed(ctx, ordinaryPrefix, dir.self, ordinary && !leaving), dir.setListed(ctx, departedPrefix, dir.self, leaving))
}

// Leave takes this PN off the list, before it leaves the ring.
func (dir *Directory) Leave(ctx context.Context) error {
	dir.copies.leaving.Store(true)
	return dir.listSelf(ctx)
}

// ForgetHere is Forget at this PN alone.
func (dir *Directory) ForgetHere(pn chord.Peer) {
	dir.peers.Ring.Forget(pn)
	if pn != dir.self {
		_ = dir.listDeparted(dir.ctx, pn) // the next call repeats it
	}
}

func (dir *Directory) listDeparted(ctx context.Context, pn chord.Peer) error {
	return errors.Join(dir.setListed(ctx, ordinaryPrefix, pn, false), dir.setListed(ctx, departedPrefix, pn, true))
}
