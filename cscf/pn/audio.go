package pn

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"bellwether/ha/chord"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/kv"
)

const warnEvery = 30 * time.Second

// ringAudio is the filestore.Host of a PN: a file is where the replicas of its entry are.
type ringAudio struct {
	*PN
	node  *filestore.Node
	store *filestore.Store
	view  atomic.Pointer[filestore.View]
}

func newRingAudio(p *PN) *ringAudio {
	a := &ringAudio{PN: p}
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
	for pause := time.Duration(0); sleep(a.ctx, pause); pause = time.Second {
		up, down, _ := a.ring.Members()
		a.view.Store(&filestore.View{
			Active: true, Settled: len(down) == 0 && a.ring.Complete(),
			Peers: names(up), Partial: len(down) > 0, Copies: 1 + min(len(up), chord.Replicas),
		})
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
