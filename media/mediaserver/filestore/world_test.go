package filestore

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/kv/kvtest"
)

const (
	user  = "sip:1001@example.org"
	limit = 1 << 20
	month = 30 * 24 * time.Hour
)

var errDown = errors.New("down")

// world is the nodes a, b and c, with one set of records.
type world struct {
	*testing.T
	records kvtest.Store
	disks   map[string]*disk
	audio   map[kv.Blob][]byte // that was acknowledged

	mu      sync.Mutex
	runs    map[string]*run
	holders []string // the first is active
	epoch   uint64
	log     strings.Builder
	onStep  func(node string, needsSpace bool) error // with mu held, before each change of a disk or of records
}

// run is a node from its start to its end, and the Host of its Store.
type run struct {
	kv.Records
	w     *world
	name  string
	store *Store
	ctx   context.Context
	kill  context.CancelFunc
}

func simulate(t *testing.T, story func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, disks: map[string]*disk{}, audio: map[kv.Blob][]byte{}, runs: map[string]*run{}, holders: []string{"a", "b"}}
		for _, name := range []string{"a", "b", "c"} {
			w.disks[name] = &disk{files: map[string]*inode{}}
			w.start(name)
		}
		time.Sleep(1500 * time.Millisecond)
		story(w)
	})
}

func (w *world) with(fn func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	fn()
}

func (w *world) Write(line []byte) (n int, err error) {
	w.with(func() { n, err = w.log.Write(line) })
	return n, err
}

func (w *world) start(name string) {
	r := &run{Records: &w.records, w: w, name: name}
	r.ctx, r.kill = context.WithCancel(w.Context())
	node := NewNode(Config{
		Self: name, Dir: OpenDir(machine.Machine{Virtual: mount{disk: w.disks[name], step: r.step}}, "/audio"), Log: slog.New(slog.NewTextHandler(w, nil)),
		Owner: func(context.Context, string) (string, error) { return w.active().node.cfg.Self, nil },
		Ask: func(ctx context.Context, to string, request []byte) ([]byte, error) {
			var peer *run
			if w.with(func() { peer = w.runs[to] }); peer.ctx.Err() != nil || r.ctx.Err() != nil {
				return nil, errDown
			}
			_, _ = peer.store.node.Answer(ctx, request) // each request arrives twice
			reply, err := peer.store.node.Answer(ctx, request)
			return reply, errors.Join(err, peer.ctx.Err())
		},
	})
	r.store = node.NewStore(r, limit)
	w.with(func() { w.runs[name], w.epoch = r, w.epoch+1 })
	go node.Run(r.ctx)
	go r.store.Run(r.ctx)
}

func (w *world) powerOff(name string) {
	w.runs[name].kill()
	synctest.Wait()
	w.disks[name].powerCut()
}

func (w *world) pair(holders ...string) { w.with(func() { w.holders = holders }) }

func (w *world) active() (s *Store) {
	w.with(func() { s = w.runs[w.holders[0]].store })
	return s
}

func (r *run) step(needsSpace bool) (err error) {
	r.w.with(func() {
		if r.w.onStep != nil && r.ctx.Err() == nil {
			err = r.w.onStep(r.name, needsSpace)
		}
	})
	return errors.Join(err, r.ctx.Err())
}

func (r *run) Put(ctx context.Context, key string, records ...kv.Record) error {
	if err := r.step(false); err != nil {
		return err
	}
	return r.Records.Put(ctx, key, records...)
}

func (r *run) Owned(fn func(string, kv.Record)) {
	for _, key := range r.w.records.AllKeys() {
		if records, _ := r.Get(r.w.Context(), key); key != user && len(records) > 0 {
			fn(key, records[0])
		}
	}
}

func (r *run) InMemory() (size int64) {
	r.Owned(func(key string, record kv.Record) {
		if InMemory(key) {
			size += int64(len(record.Value))
		}
	})
	return size
}

func (r *run) Holders(string) (holders []string, spare string, err error) {
	if r.w.with(func() { holders = slices.Clone(r.w.holders) }); holders[0] != r.name {
		return nil, "", errDown
	}
	return holders, "", nil
}

func (*run) Refs(records []kv.Record) (refs []kv.Ref) {
	for _, r := range records {
		ref := kv.Ref{TTL: r.TTL}
		_ = json.Unmarshal(r.Value, &ref.Blob)
		refs = append(refs, ref)
	}
	slices.SortFunc(refs, func(a, b kv.Ref) int { return a.Size - b.Size })
	return refs
}

func (r *run) View() (v View) {
	r.w.with(func() {
		h := r.w.holders
		v = View{Active: h[0] == r.name, Settled: len(h) > 1, Copies: len(h), Nodes: slices.Sorted(slices.Values(h)), Epoch: r.w.epoch}
	})
	v.Peers = slices.DeleteFunc([]string{"a", "b", "c"}, func(name string) bool { return name == r.name })
	return v
}

func (w *world) want(err, want error) {
	w.Helper()
	if !errors.Is(err, want) {
		w.Fatalf("got the error %v, want %v", err, want)
	}
}

// leave stores audio, and a record that refers to it.
func (w *world) leave(size int, ttl time.Duration) kv.Blob {
	w.Helper()
	return w.leaveIn(w.active(), size, ttl)
}

func (w *world) leaveIn(store kv.Audio, size int, ttl time.Duration) kv.Blob {
	w.Helper()
	b, audio := kv.Blob{ID: kv.NewBlobID(), Size: size}, make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(len(w.audio))}).Read(audio)
	w.want(store.WriteBlob(w.Context(), b.ID, audio, ttl), nil)
	w.audio[b] = audio
	w.refer(b, ttl)
	return b
}

func (w *world) refer(b kv.Blob, ttl time.Duration) {
	value, _ := json.Marshal(b)
	w.want(w.records.Put(w.Context(), user, kv.Record{Name: "voicemail/" + b.ID, Value: value, TTL: ttl}), nil)
}

func (w *world) unrefer(b kv.Blob) {
	w.want(w.records.Put(w.Context(), user, kv.Record{Name: "voicemail/" + b.ID}), nil)
}

func (w *world) discard(b kv.Blob) {
	w.unrefer(b)
	w.want(w.active().DeleteBlob(w.Context(), b), nil)
	delete(w.audio, b)
}

func (w *world) damage(node string, b kv.Blob) {
	w.disks[node].with(func() { w.disks[node].files[nameOf(b)].data[b.Size] ^= 1 })
}

func (w *world) playsAll() {
	w.Helper()
	for b, want := range w.audio {
		if got, err := w.active().ReadBlob(w.Context(), b); err != nil || !bytes.Equal(got, want) {
			w.Fatalf("%v has %d bytes, %v", b, len(got), err)
		}
	}
}

// haveAll checks that the disks of some nodes have all audio, and nothing else.
func (w *world) haveAll(nodes ...string) {
	w.Helper()
	for _, node := range nodes {
		dir := OpenDir(machine.Machine{Virtual: mount{disk: w.disks[node]}}, "/audio")
		for b, want := range w.audio {
			if got, err := dir.Read(b); !bytes.Equal(got, want) {
				w.Fatalf("%v at %s: %v", b, node, err)
			}
		}
		w.hasFiles(node, len(w.audio))
	}
}

func (w *world) hasFiles(node string, want int) {
	w.Helper()
	if names := w.disks[node].names(); len(names) != want {
		w.Fatalf("%s has %q, want %d files", node, names, want)
	}
}

// reports compares the use, apart from its sizes.
func (w *world) reports(want api.VoicemailStorage) {
	w.Helper()
	got := w.active().Usage()
	if want.Bytes, want.Limit, want.Files, want.Nodes = got.Bytes, got.Limit, got.Files, w.active().host.View().Nodes; !reflect.DeepEqual(got, want) {
		w.Fatalf("the use is %+v, want %+v", got, want)
	}
}

func (w *world) loggedOnce(text string) {
	w.Helper()
	var log string
	if w.with(func() { log = w.log.String() }); strings.Count(log, text) != 1 {
		w.Fatalf("want %q once in the log:\n%s", text, log)
	}
}
