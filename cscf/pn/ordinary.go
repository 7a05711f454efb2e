package pn

import (
	"context"
	"strings"

	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// Chord forgets an ordinary node that is down, but an operator must see that a branch is missing.
// So each has a record under indexKey, until it leaves, is promoted or is forgotten.
const ordinaryPrefix = "ordinary/"

func (p *PN) ordinaryNodes() (peers []chord.Peer) {
	for _, r := range p.Shared(indexKey) {
		if name, ok := strings.CutPrefix(r.Name, ordinaryPrefix); ok {
			peers = append(peers, chord.Peer(name))
		}
	}
	return peers
}

// listOrdinary writes or deletes the record of a PN, unless it is as wanted.
func (p *PN) listOrdinary(ctx context.Context, pn chord.Peer, wanted bool) error {
	r := kv.Record{Name: ordinaryPrefix + string(pn)}
	if _, listed := kv.Find(p.Shared(indexKey), r.Name); listed == wanted {
		return nil
	} else if wanted {
		r.Value = []byte{1}
	}
	return p.putKept(ctx, indexKey, r)
}

// listSelf brings this PN's own record up to date.
func (p *PN) listSelf(ctx context.Context) error {
	c := &p.copies
	c.listing <- struct{}{}
	defer func() { <-c.listing }()
	return p.listOrdinary(ctx, p.self, p.ring.Status().Ordinary && !c.leaving.Load())
}
