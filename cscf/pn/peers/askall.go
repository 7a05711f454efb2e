package peers

import (
	"context"
	"hash/crc32"
	"slices"
	"sync"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/ha/chord"
)

// AskAllTimeout is how long a PN that is not known to be down may hold up an operator's query.
const AskAllTimeout = 3 * time.Second

// envelope is a reply of handleAll. It names the ordinary nodes that only the sender may know.
type envelope[R any] struct {
	Reply    R            `cbor:"1,keyasint"`
	Attached []chord.Peer `cbor:"2,keyasint,omitempty"`
}

// HandleAll has fn answer askOne and askAll.
func HandleAll[Q, R any](p *Peers, service string, fn func(Q) (R, error)) {
	p.Handle(service, func(_ context.Context, _ chord.Peer, request []byte) (_ []byte, err error) {
		var q Q
		var e envelope[R]
		if err = rpc.Decode(request, &q); err == nil {
			e.Reply, err = fn(q)
		}
		if err != nil {
			return nil, err
		}
		_, _, e.Attached = p.Ring.Members()
		return rpc.Encode(e), nil
	})
}

func AskOne[R any](ctx context.Context, p *Peers, to chord.Peer, service string, q any) (R, error) {
	var e envelope[R]
	b, err := p.Ask(ctx, to, service, rpc.Encode(q))
	if err == nil {
		err = rpc.Decode(b, &e)
	}
	if err == nil {
		p.attachedTo.Store(to, e.Attached)
	}
	return e.Reply, err
}

// AskAll asks every PN, this one too, and returns those that are down or did not answer. It calls
// got for one reply at a time.
func AskAll[R any](ctx context.Context, p *Peers, service string, q any, got func(chord.Peer, R)) (silent []chord.Peer) {
	ctx, cancel := context.WithTimeout(ctx, AskAllTimeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	asked := map[chord.Peer]bool{}
	var visit func()
	visit = func() { // with mu held
		up, down := p.All()
		for _, peer := range slices.Concat(up, down) {
			if asked[peer] {
				continue
			}
			if asked[peer] = true; slices.Contains(down, peer) {
				silent = append(silent, peer)
				continue
			}
			wg.Go(func() {
				r, err := AskOne[R](ctx, p, peer, service, q)
				mu.Lock()
				defer mu.Unlock()
				if err != nil {
					silent = append(silent, peer)
					return
				}
				got(peer, r)
				visit()
			})
		}
	}
	mu.Lock()
	visit()
	mu.Unlock()
	wg.Wait()
	slices.Sort(silent)
	return silent
}

// All returns this PN, those that it knows, and the ordinary nodes that their last replies have named.
func (p *Peers) All() (up, down []chord.Peer) {
	<-p.Entered
	supers, down, attached := p.Ring.Members()
	up = slices.Concat(supers, attached, []chord.Peer{p.self})
	for _, super := range supers {
		if theirs, ok := p.attachedTo.Load(super); ok {
			up = append(up, theirs.([]chord.Peer)...)
		}
	}
	slices.Sort(up)
	return slices.DeleteFunc(slices.Compact(up), func(peer chord.Peer) bool { return slices.Contains(down, peer) }), down
}

// GroupOf returns the number that stands for a PN, at every PN, where the cluster's parts name a group.
func GroupOf(pn chord.Peer) state.GroupID { return max(1, crc32.ChecksumIEEE([]byte(pn))) }

func Names(peers []chord.Peer) (all []string) {
	for _, peer := range peers {
		all = append(all, string(peer))
	}
	return all
}

// Survey returns the PNs that answer, also those that only others know.
func (p *Peers) Survey(ctx context.Context) (members []chord.Peer) {
	for peers, i := []chord.Peer{p.self}, 0; i < len(peers); i++ {
		r, err := p.Query(ctx, peers[i], Query{Op: membersOp})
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

// SuperNodes returns the super nodes that this PN knows, without asking them.
func (p *Peers) SuperNodes() (up, down []chord.Peer) {
	up, down, _ = p.Ring.Members()
	return up, down
}
