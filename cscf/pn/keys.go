package pn

import (
	"context"
	"maps"
	"slices"

	"bellwether/controller/api"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// Keys is that of kv.Store, for the whole ring.
func (p *PN) Keys(ctx context.Context, after string, limit int) (keys []string, err error) {
	<-p.entered
	members, _ := p.survey(ctx)
	for peer, upgraded := range members {
		list := p.keysOf
		if !upgraded {
			list = p.keysOfRelease
		}
		more, err := list(ctx, peer, after, limit)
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

// keysOfRelease is keysOf for a PN of version 0.1.0.
func (p *PN) keysOfRelease(ctx context.Context, peer chord.Peer, _ string, _ int) (keys []string, err error) {
	for _, name := range []string{"voicemail/settings", "attendant/menu"} {
		found, err := p.checksumsOf(ctx, []api.PN{{Address: string(peer)}}, name)
		if err != nil {
			return nil, err
		}
		keys = slices.AppendSeq(keys, maps.Keys(found))
	}
	return keys, nil
}

func (p *PN) ownKeys(after string) (keys []string) {
	for _, r := range p.ring.Select(func(key, name string) bool { return key > after && kv.Listed(name) }) {
		keys = append(keys, r.Key)
	}
	return kv.Page(keys, after, auditPage)
}

// survey returns the PNs that answer, also those that only others know, each with whether it is
// later than version 0.1.0. whole is false if one is down.
func (p *PN) survey(ctx context.Context) (members map[chord.Peer]bool, whole bool) {
	members, whole = map[chord.Peer]bool{}, true
	for peers, i := []chord.Peer{p.self}, 0; i < len(peers); i++ {
		r, err := p.ask(ctx, peers[i], query{Op: membersOp})
		if err == nil || r.Err != "" && !r.Retry {
			members[peers[i]] = err == nil
		}
		_, answered := members[peers[i]]
		whole = whole && answered && len(r.Down) == 0
		for _, peer := range slices.Concat(r.Up, r.Attached) {
			if !slices.Contains(peers, peer) {
				peers = append(peers, peer)
			}
		}
	}
	return members, whole
}
