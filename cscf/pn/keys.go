package pn

import (
	"context"
	"slices"

	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// Keys is that of kv.Store, for the whole ring.
func (p *PN) Keys(ctx context.Context, after string, limit int) (keys []string, err error) {
	<-p.entered
	for _, peer := range p.survey(ctx) {
		more, err := p.keysOf(ctx, peer, after, limit)
		if err != nil {
			return nil, err
		}
		keys = kv.Page(append(keys, more...), after, limit)
	}
	return keys, ctx.Err()
}

func (p *PN) keysOf(ctx context.Context, peer chord.Peer, after string, limit int) (keys []string, err error) {
	for {
		r, err := p.ask(ctx, peer, query{Op: keysOp, Key: after})
		if keys = append(keys, r.Keys...); len(r.Keys) < auditPage || len(keys) >= limit {
			return keys, err
		}
		after = keys[len(keys)-1]
	}
}

func (p *PN) ownKeys(after string) (keys []string) {
	for _, r := range p.ring.Select(func(key, name string) bool { return key > after && kv.Listed(name) }) {
		keys = append(keys, r.Key)
	}
	return kv.Page(keys, after, auditPage)
}

// survey returns the PNs that answer, also those that only others know.
func (p *PN) survey(ctx context.Context) (members []chord.Peer) {
	for peers, i := []chord.Peer{p.self}, 0; i < len(peers); i++ {
		r, err := p.ask(ctx, peers[i], query{Op: membersOp})
		if err == nil {
			members = append(members, peers[i])
		}
		for _, peer := range slices.Concat(r.Up, r.Attached) {
			if !slices.Contains(peers, peer) {
				peers = append(peers, peer)
			}
		}
	}
	return members
}
