package audio

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/machine/cadence"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

const warnEvery = 30 * time.Second

// Config describes the disk of a PN.
type Config struct {
	Self    chord.Peer
	Dir     string
	Machine machine.Machine
	Log     *slog.Logger
}

// Audio is the filestore.Host of a PN: a file is where the replicas of its entry are.
type Audio struct {
	kv.Records // of the ring
	Node       *filestore.Node
	Store      *filestore.Store
	Mailer     *voicemail.Mailer
	Sweeper    *voicemail.Sweeper

	cfg   Config
	ctx   context.Context
	wg    *sync.WaitGroup
	peers *peers.Peers
	dir   *directory.Directory
	view  atomic.Pointer[filestore.View]
}

// New opens the files. The goroutines of Enter and Start join wg, and end with ctx.
func New(ctx context.Context, wg *sync.WaitGroup, ring *peers.Peers, dir *directory.Directory, cfg Config) *Audio {
	a := &Audio{Records: dir, cfg: cfg, ctx: ctx, wg: wg, peers: ring, dir: dir}
	a.view.Store(&filestore.View{Active: true, Partial: true})
	a.Node = filestore.NewNode(filestore.Config{
		Self: string(a.cfg.Self), Dir: filestore.OpenDir(a.cfg.Machine, a.cfg.Dir), Log: a.cfg.Log,
		Ask: func(ctx context.Context, node string, request []byte) ([]byte, error) {
			r, err := a.peers.Query(ctx, chord.Peer(node), peers.Query{Op: peers.AudioOp, Audio: request})
			return r.Audio, err
		},
		Owner: func(ctx context.Context, key string) (string, error) {
			_, found, err := a.peers.AskOwner(ctx, peers.Query{Op: peers.GetOp, Key: key})
			return string(found.Owner.Peer), err
		},
	})
	a.Store = a.Node.NewStore(a, 0)
	a.Mailer = a.newMailer()
	a.Sweeper = voicemail.NewSweeper(dir, cfg.Log, func() []string { return a.keysWith(voicemail.IsMessage) })
	return a
}

// Enter precedes the entry into the ring, during which the PN owns its first files.
func (a *Audio) Enter() {
	a.wg.Go(func() { a.Store.Run(a.ctx) })
}

// Start follows the PN's entry into the ring.
func (a *Audio) Start() {
	a.wg.Go(func() { a.Node.Run(a.ctx) })
	a.wg.Go(a.watchMembers)
	a.wg.Go(a.watchUsage)
	a.wg.Go(a.keepAudio)
	a.wg.Go(a.spreadAudio)
	a.wg.Go(func() { a.Mailer.Run(a.ctx) })
	a.wg.Go(func() { a.Sweeper.Run(a.ctx) })
}

func (a *Audio) View() filestore.View {
	v := *a.view.Load()
	if a.alone() {
		v.Alone, v.Settled = true, false
	}
	return v
}

func (*Audio) Refs(records []kv.Record) []kv.Ref { return mediaserver.Blobs(records) }

func (a *Audio) Owned(fn func(string, kv.Record)) {
	for _, r := range a.peers.Ring.Select(func(key, _ string) bool { return strings.HasPrefix(key, kv.BlobPrefix) }) {
		fn(r.Key, kv.Record{Name: r.Name, Value: r.Value, TTL: r.TTL})
	}
}

func (a *Audio) InMemory() (bytes int64) {
	for _, r := range a.peers.Ring.Select(func(key, _ string) bool { return filestore.InMemory(key) }) {
		bytes += int64(len(r.Value))
	}
	return bytes
}

func (a *Audio) Holders(key string) (holders []string, spare string, err error) {
	successors, err := a.peers.Ring.Successors(key)
	if err != nil {
		return nil, "", err
	}
	if holders = append([]string{string(a.cfg.Self)}, peers.Names(successors)...); len(successors) > chord.Replicas {
		return holders[:1+chord.Replicas], holders[1+chord.Replicas], nil
	}
	return holders, "", nil
}

// watchMembers keeps the view up to date.
func (a *Audio) watchMembers() {
	for pause := time.Duration(0); cadence.Sleep(a.ctx, pause); pause = time.Second {
		up, down, _ := a.peers.Ring.Members()
		a.view.Store(&filestore.View{
			Active: true, Settled: len(down) == 0 && a.peers.Ring.Complete(),
			Peers: peers.Names(up), Partial: len(down) > 0, Copies: 1 + min(len(up), chord.Replicas),
		})
	}
}

// watchUsage logs when the disk gets short of room for audio.
func (a *Audio) watchUsage() {
	for nearly, full := false, false; cadence.Sleep(a.ctx, warnEvery); {
		u := a.Store.Usage()
		if u.NearlyFull() && !nearly || u.Full() && !full {
			a.cfg.Log.Warn(filestore.Warnings(u)[0])
		}
		nearly, full = u.NearlyFull(), u.Full()
	}
}

// Usage describes the audio on this PN's disk.
func (a *Audio) Usage() api.VoicemailStorage {
	return a.Sweeper.Report(a.Mailer.Report(a.Store.Usage()))
}
