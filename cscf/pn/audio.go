package pn

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"bellwether/ha/chord"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/kv"
)

const (
	// The record filesName of formatKey says that every PN has known audio files. From then on a
	// PN that is down does not count as one of version 0.1.0.
	formatKey, filesName = "format", "audio-files"
	// upgradeAfter is how long that must be so: an ordinary node shows only once it has reattached.
	upgradeAfter = 10 * time.Second

	surveyRetry = 2 * time.Second // doubles up to a minute while the ring is not upgraded
	surveyEvery = 10 * time.Minute
	warnEvery   = 30 * time.Second
)

// ringAudio is the filestore.Host of a PN: a file is where the replicas of its entry are.
type ringAudio struct {
	*PN
	node  *filestore.Node
	store *filestore.Store
	view  atomic.Pointer[filestore.View]

	founder  bool      // the ring begins with this run of this PN
	marked   bool      // the ring has the record filesName
	allSince time.Time // every PN is up and upgraded; zero: not so
}

func newRingAudio(p *PN) *ringAudio {
	a := &ringAudio{PN: p, founder: p.cfg.Ring.Bootstrap == "" && p.cfg.Stored != nil && p.cfg.Stored() == 0}
	a.view.Store(&filestore.View{Active: true, Partial: true})
	a.node = filestore.NewNode(filestore.Config{
		Self: string(p.self), Dir: filestore.OpenDir(p.cfg.Machine, p.cfg.AudioDir), Log: p.cfg.Log,
		Ask: func(ctx context.Context, node string, request []byte) ([]byte, error) {
			r, err := p.ask(ctx, chord.Peer(node), query{Op: audioOp, Audio: request})
			return r.Audio, err
		},
		Owner: func(ctx context.Context, key string) (string, error) {
			_, found, err := p.askOwner(ctx, query{Op: getOp, Key: key})
			return string(found.Owner.Peer), err
		},
	})
	a.store = a.node.NewStore(a, 0)
	return a
}

// enter precedes the entry into the ring, during which the PN owns its first files.
func (a *ringAudio) enter() {
	if _, a.marked = kv.Find(a.Shared(formatKey), filesName); a.marked {
		a.view.Store(&filestore.View{Active: true, Partial: true, Upgraded: true})
	}
	a.reportMark() // the copy may have come just before the PN stopped
	a.wg.Go(func() { a.store.Run(a.ctx) })
}

// start follows the PN's entry into the ring.
func (a *ringAudio) start() {
	a.wg.Go(func() { a.node.Run(a.ctx) })
	a.wg.Go(a.watchMembers)
	a.wg.Go(a.watchUsage)
	a.wg.Go(a.keepAudio)
	a.wg.Go(a.spreadAudio)
}

func (a *ringAudio) View() filestore.View {
	v := *a.view.Load()
	if a.alone() {
		v.Alone, v.Settled = true, false
	}
	return v
}

func (*ringAudio) Refs(records []kv.Record) []kv.Ref { return mediaserver.Blobs(records) }

func (a *ringAudio) Owned(fn func(string, kv.Record)) {
	for _, r := range a.ring.Select(func(key, _ string) bool { return strings.HasPrefix(key, kv.BlobPrefix) }) {
		fn(r.Key, kv.Record{Name: r.Name, Value: r.Value, TTL: r.TTL})
	}
}

func (a *ringAudio) InMemory() (bytes int64) {
	for _, r := range a.ring.Select(func(key, _ string) bool { return filestore.InMemory(key) }) {
		bytes += int64(len(r.Value))
	}
	return bytes
}

func (a *ringAudio) Holders(key string) (holders []string, spare string, err error) {
	successors, err := a.ring.Successors(key)
	if err != nil {
		return nil, "", err
	}
	if holders = append([]string{string(a.self)}, names(successors)...); len(successors) > chord.Replicas {
		return holders[:1+chord.Replicas], holders[1+chord.Replicas], nil
	}
	return holders, "", nil
}

func names(peers []chord.Peer) (all []string) {
	for _, peer := range peers {
		all = append(all, string(peer))
	}
	return all
}

// watchMembers keeps the view up to date.
func (a *ringAudio) watchMembers() {
	var last []chord.Peer
	var due time.Time
	for pause, retry := time.Duration(0), surveyRetry; sleep(a.ctx, pause); pause = time.Second {
		up, down, attached := a.ring.Members()
		v := filestore.View{
			Active: true, Upgraded: a.View().Upgraded, Settled: len(down) == 0 && a.ring.Complete(),
			Peers: names(up), Partial: len(down) > 0, Copies: 1 + min(len(up), chord.Replicas),
		}
		a.view.Store(new(v))
		if members := slices.Concat(up, []chord.Peer{""}, down, attached); !slices.Equal(members, last) {
			last, retry = members, surveyRetry
		} else if time.Now().Before(due) {
			continue
		}
		if v.Upgraded = a.upgraded(); v.Upgraded {
			_ = a.share(a.ctx, formatKey) // the next survey repeats it
		}
		a.view.Store(&v)
		if due = time.Now().Add(surveyEvery); !v.Upgraded {
			due, retry = time.Now().Add(retry), min(2*retry, time.Minute)
		}
	}
}

// upgraded reports whether audio may be written to files.
func (a *ringAudio) upgraded() bool {
	members, whole := a.survey(a.ctx)
	older := slices.Contains(slices.Collect(maps.Values(members)), false)
	if older || !whole {
		a.allSince = time.Time{}
	} else if a.allSince.IsZero() {
		a.allSince = time.Now()
	}
	if older || a.marked {
		return !older
	}
	records, _ := a.Get(a.ctx, formatKey) // it is asked for again
	if _, a.marked = kv.Find(records, filesName); !a.marked && whole && (a.founder || time.Since(a.allSince) >= upgradeAfter) {
		a.marked = a.Put(a.ctx, formatKey, kv.Record{Name: filesName, Value: []byte{1}}) == nil
	}
	a.reportMark()
	return a.marked
}

func (a *ringAudio) reportMark() {
	if a.marked && a.cfg.Upgraded != nil {
		a.cfg.Upgraded()
	}
}

// watchUsage logs when the disk gets short of room for audio.
func (a *ringAudio) watchUsage() {
	for nearly, full := false, false; sleep(a.ctx, warnEvery); {
		u := a.store.Usage()
		if u.NearlyFull() && !nearly || u.Full() && !full {
			a.cfg.Log.Warn(filestore.Warnings(u)[0])
		}
		nearly, full = u.NearlyFull(), u.Full()
	}
}
