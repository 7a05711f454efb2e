package directory

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/options"
	"bellwether/media/mediaserver/voicemail"
)

// Every PN is a keeper of indexKey, and of each key for which that has a record.
const (
	indexKey    = "shared"
	indexPrefix = "key/"
	KeepRetry   = 2 * time.Second
	keepWidth   = 16 // keys that are fetched at a time
)

// copies passes the changes of this PN's copies to those who watch them.
type copies struct {
	wake, listed chan struct{} // each of capacity 1
	residents    chan struct{} // capacity 1; see keepResidents
	listing      chan struct{} // capacity 1; held by listSelf
	merging      chan struct{} // capacity 1; held by merge
	leaving      atomic.Bool

	mu       sync.Mutex
	changed  map[string]bool
	watchers []func(key string)
}

func (c *copies) init() {
	c.wake, c.listed, c.changed = make(chan struct{}, 1), make(chan struct{}, 1), map[string]bool{}
	c.residents, c.listing, c.merging = make(chan struct{}, 1), make(chan struct{}, 1), make(chan struct{}, 1)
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
func (dir *Directory) WatchShared(fn func(key string)) {
	dir.copies.mu.Lock()
	defer dir.copies.mu.Unlock()
	dir.copies.watchers = append(dir.copies.watchers, fn)
}

func (dir *Directory) watchCopies() {
	for c := &dir.copies; ; {
		select {
		case <-dir.ctx.Done():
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
func (dir *Directory) Shared(key string) []kv.Record {
	<-dir.peers.Entered
	records, _ := dir.CopyOf(key)
	return slices.DeleteFunc(records, func(r kv.Record) bool { return chord.IsKeeper(r.Name) })
}

// SharedKeys returns, in order, the keys with a prefix that every PN keeps.
func (dir *Directory) SharedKeys(prefix string) (keys []string) {
	for _, r := range dir.Shared(indexKey) {
		if strings.HasPrefix(r.Name, indexPrefix+prefix) {
			keys = append(keys, r.Name[len(indexPrefix):])
		}
	}
	return keys
}

// PutShared is Put for a key that every PN is to keep. It returns when Shared shows the change.
// The other PNs get it a moment later, or when they are connected again. About 2,000 keys fit.
func (dir *Directory) PutShared(ctx context.Context, key string, records ...kv.Record) error {
	if err := dir.share(ctx, key); err != nil {
		return err
	}
	return dir.putKept(ctx, key, records...)
}

// isShared reports whether every PN is to keep a key.
func (dir *Directory) isShared(key string) bool {
	_, listed := kv.Find(dir.Shared(indexKey), indexPrefix+key)
	return listed
}

// share has every PN keep a key.
func (dir *Directory) share(ctx context.Context, key string) error {
	if dir.isShared(key) {
		return nil
	}
	return dir.putKept(ctx, indexKey, kv.Record{Name: indexPrefix + key, Value: []byte{1}})
}

// putKept is Put that leaves this PN a keeper of the key. The owner sends the copy before its reply.
func (dir *Directory) putKept(ctx context.Context, key string, records ...kv.Record) error {
	return dir.askAsKeeper(ctx, peers.Query{Op: peers.SharedOp, Key: key, Records: records})
}

// askAsKeeper is putKept for any query that stores its Records.
func (dir *Directory) askAsKeeper(ctx context.Context, q peers.Query) error {
	if c := dir.peers.Ring.Copy(q.Key); !c.Kept && c.CutOff && dir.peers.Serving.Load() && len(q.Records)+len(q.Body) > 0 { // so that it stands in for the owner
		dir.peers.Ring.PutCopy(q.Key, []chord.Record{chord.Keeper(dir.self, 0)}, func(error) {}) // the put fails alike
	} else if !c.Kept {
		q.Records = append(slices.Clip(q.Records), plain([]chord.Record{chord.Keeper(dir.self, 0)})...)
	}
	_, _, err := dir.peers.AskOwner(ctx, q)
	return err
}

// keepShared fetches the keys that this PN is to keep and does not.
func (dir *Directory) keepShared() {
	for {
		dir.forgetDeparted()
		var fetches errgroup.Group
		fetches.SetLimit(keepWidth)
		for _, key := range append(dir.SharedKeys(""), indexKey) {
			if !dir.peers.Ring.Copy(key).Kept {
				fetches.Go(func() error { return dir.putKept(dir.ctx, key) })
			}
		}
		fetches.Go(func() error { return dir.listSelf(dir.ctx) })
		pause := AuditInterval
		if err := fetches.Wait(); err != nil {
			pause = KeepRetry
		}
		select {
		case <-dir.ctx.Done():
			return
		case <-dir.copies.listed:
		case <-time.After(pause):
		}
	}
}

// isForEveryPN reports whether a record bears on shareAttendant.
func isForEveryPN(r kv.Record) bool {
	return strings.HasPrefix(r.Name, attendant.Prefix) || r.Name == kv.OptionsName || isNamed(r.Name, voicemail.MembersName)
}

// shareAttendant has every PN keep a key while that has an attendant, a team's mailbox or the
// media server's options. records are all of the key.
func (dir *Directory) shareAttendant(ctx context.Context, key string, records []kv.Record) error {
	switch {
	case attendant.Exists(records), key == options.Key, voicemail.MembersOf(records) != nil:
		return dir.share(ctx, key)
	case !dir.isShared(key) || !strings.HasPrefix(key, "sip:"):
		return nil
	}
	if err := dir.putKept(ctx, indexKey, kv.Record{Name: indexPrefix + key}); err != nil {
		return err
	}
	var keepers []kv.Record
	for _, r := range records {
		if chord.IsKeeper(r.Name) && r.TTL == 0 {
			keepers = append(keepers, kv.Record{Name: r.Name})
		}
	}
	return dir.Put(ctx, key, keepers...)
}
