package pn

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// Every PN is a keeper of indexKey, and of each key for which that has a record.
const (
	indexKey    = "shared"
	indexPrefix = "key/"
	keepRetry   = 2 * time.Second
	keepWidth   = 16 // keys that are fetched at a time
)

// copies passes the changes of this PN's copies to those who watch them.
type copies struct {
	wake, listed chan struct{} // each of capacity 1
	listing      chan struct{} // capacity 1; held by listSelf
	merging      chan struct{} // capacity 1; held by merge
	leaving      atomic.Bool

	mu       sync.Mutex
	changed  map[string]bool
	watchers []func(key string)
}

func (c *copies) init() {
	c.wake, c.listed, c.changed = make(chan struct{}, 1), make(chan struct{}, 1), map[string]bool{}
	c.listing, c.merging = make(chan struct{}, 1), make(chan struct{}, 1)
}

func (c *copies) add(keys []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, key := range keys {
		c.changed[key] = true
	}
	signal(c.wake)
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// WatchShared has fn called, on one goroutine, after this PN's copy of a key has changed. That
// may also be the key of a user. fn must not block for long.
func (p *PN) WatchShared(fn func(key string)) {
	p.copies.mu.Lock()
	defer p.copies.mu.Unlock()
	p.copies.watchers = append(p.copies.watchers, fn)
}

func (p *PN) watchCopies() {
	for c := &p.copies; ; {
		select {
		case <-p.ctx.Done():
			return
		case <-c.wake:
		}
		c.mu.Lock()
		changed, watchers := c.changed, c.watchers
		c.changed = map[string]bool{}
		c.mu.Unlock()
		if changed[indexKey] {
			signal(c.listed)
		}
		for key := range changed {
			for _, fn := range watchers {
				fn(key)
			}
		}
	}
}

// Shared returns this PN's copy of a key that every PN keeps. It waits for no other PN.
func (p *PN) Shared(key string) []kv.Record {
	<-p.entered
	records, _ := p.copyOf(key)
	return slices.DeleteFunc(records, func(r kv.Record) bool { return chord.IsKeeper(r.Name) })
}

// SharedKeys returns, in order, the keys with a prefix that every PN keeps.
func (p *PN) SharedKeys(prefix string) (keys []string) {
	for _, r := range p.Shared(indexKey) {
		if strings.HasPrefix(r.Name, indexPrefix+prefix) {
			keys = append(keys, r.Name[len(indexPrefix):])
		}
	}
	return keys
}

// PutShared is Put for a key that every PN is to keep. It returns when Shared shows the change.
// The other PNs get it a moment later, or when they are connected again. About 2,000 keys fit.
func (p *PN) PutShared(ctx context.Context, key string, records ...kv.Record) error {
	if err := p.share(ctx, key); err != nil {
		return err
	}
	return p.putKept(ctx, key, records...)
}

// isShared reports whether every PN is to keep a key.
func (p *PN) isShared(key string) bool {
	_, listed := kv.Find(p.Shared(indexKey), indexPrefix+key)
	return listed
}

// share has every PN keep a key.
func (p *PN) share(ctx context.Context, key string) error {
	if p.isShared(key) {
		return nil
	}
	return p.putKept(ctx, indexKey, kv.Record{Name: indexPrefix + key, Value: []byte{1}})
}

// putKept is Put that leaves this PN a keeper of the key. The owner sends the copy before its reply.
func (p *PN) putKept(ctx context.Context, key string, records ...kv.Record) error {
	return p.askAsKeeper(ctx, query{Op: sharedOp, Key: key, Records: records})
}

// askAsKeeper is putKept for any query that stores its Records.
func (p *PN) askAsKeeper(ctx context.Context, q query) error {
	if c := p.ring.Copy(q.Key); !c.Kept && c.CutOff && p.serving.Load() && len(q.Records)+len(q.Body) > 0 { // so that it stands in for the owner
		p.ring.PutCopy(q.Key, []chord.Record{chord.Keeper(p.self, 0)}, func(error) {}) // the put fails alike
	} else if !c.Kept {
		q.Records = append(slices.Clip(q.Records), plain([]chord.Record{chord.Keeper(p.self, 0)})...)
	}
	_, _, err := p.askOwner(ctx, q)
	return err
}

// keepShared fetches the keys that this PN is to keep and does not.
func (p *PN) keepShared() {
	for {
		var fetches errgroup.Group
		fetches.SetLimit(keepWidth)
		for _, key := range append(p.SharedKeys(""), indexKey) {
			if !p.ring.Copy(key).Kept {
				fetches.Go(func() error { return p.putKept(p.ctx, key) })
			}
		}
		fetches.Go(func() error { return p.listSelf(p.ctx) })
		fetches.Go(func() error { p.hasHolders(p.ctx); return nil }) // before a partition hides some PNs
		pause := auditInterval
		if err := fetches.Wait(); err != nil {
			pause = keepRetry
		}
		select {
		case <-p.ctx.Done():
			return
		case <-p.copies.listed:
		case <-time.After(pause):
		}
	}
}
