package directory

import (
	"context"

	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// Keys is that of kv.Store, for the whole ring.
func (dir *Directory) Keys(ctx context.Context, after string, limit int) (keys []string, err error) {
	<-dir.peers.Entered
	for _, peer := range dir.peers.Survey(ctx) {
		more, err := dir.keysOf(ctx, peer, after, limit)
		if err != nil {
			return nil, err
		}
		keys = kv.Page(append(keys, more...), after, limit)
	}
	return keys, ctx.Err()
}

func (dir *Directory) keysOf(ctx context.Context, peer chord.Peer, after string, limit int) (keys []string, err error) {
	for {
		r, err := dir.peers.Query(ctx, peer, peers.Query{Op: peers.KeysOp, Key: after})
		if keys = append(keys, r.Keys...); len(r.Keys) < auditPage || len(keys) >= limit {
			return keys, err
		}
		after = keys[len(keys)-1]
	}
}

func (dir *Directory) ownKeys(after string) []string {
	return kv.Page(dir.peers.Ring.Served(kv.Listed), after, auditPage)
}
