package replica

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
)

// cluster is replicators on real files, in virtual time.
type cluster struct {
	t       testing.TB
	dir     string
	written []string     // ids
	acked   atomic.Int64 // records
	sent    atomic.Int64 // bytes of copies
	low     atomic.Bool  // all disks

	mu    sync.Mutex
	state *state.State
	up    map[string]*node
}

type node struct {
	*Replicator
	log  *cdr.Log
	stop func()
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func settle() { time.Sleep(15 * time.Second) }

func newCluster(t *testing.T, nodes ...string) *cluster {
	c := &cluster{t: t, dir: t.TempDir(), state: state.New(), up: map[string]*node{}}
	c.commit(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
	for _, name := range nodes {
		c.start(name)
	}
	settle()
	return c
}

func (c *cluster) current() *state.State {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state
}

func (c *cluster) commit(cmd state.Command) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var results []state.Result
	if c.state, results = c.state.Apply(c.state.Index()+1, []state.Command{cmd}); results[0].Err != nil {
		c.t.Error(results[0].Err)
	}
}

func (c *cluster) call(_ context.Context, name string, r Request) (Reply, error) {
	c.mu.Lock()
	n := c.up[name]
	c.mu.Unlock()
	if n == nil {
		return Reply{}, errors.New("down")
	}
	c.sent.Add(int64(len(r.Data)))
	return n.Respond(r)
}

func (c *cluster) path(parts ...string) string { return filepath.Join(c.dir, filepath.Join(parts...)) }

func (c *cluster) today(name string) string {
	return c.path(name, OwnDir, time.Now().UTC().Format(time.DateOnly)+suffix)
}

func (c *cluster) start(name string) {
	c.commit(state.Command{PutNode: &state.Node{Name: name, ClusterAddr: "127.0.0.1:7400", Service: netip.MustParseAddr("127.0.0.1"), P: 1, I: 2, S: 3}})
	log, err := cdr.Open(c.path(name, OwnDir), 2, nil)
	must(c.t, err)
	r := New(Config{
		Store: NewStore(c.path(name), name), KeepDays: 2, Log: slog.New(slog.DiscardHandler), Call: c.call, State: c.current, DiskLow: c.low.Load,
		Tick: func() <-chan time.Time { return time.After(time.Second) },
		Propose: func(_ context.Context, cmd state.Command) (state.Result, error) {
			c.commit(cmd)
			return state.Result{}, nil
		},
	})
	ctx, cancel := context.WithCancel(c.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { r.Run(ctx) })
	n := &node{r, log, func() { cancel(); wg.Wait(); must(c.t, log.Close()) }}
	c.t.Cleanup(n.stop)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.up[name] = n
}

func (c *cluster) stop(names ...string) {
	for _, name := range names {
		c.up[name].stop()
		c.mu.Lock()
		delete(c.up, name)
		c.mu.Unlock()
	}
}

func (c *cluster) write(name string, count int) {
	var records []cdr.Record
	var done []func()
	for range count {
		id := fmt.Sprintf("%06d", len(c.written))
		c.written, records, done = append(c.written, id), append(records, cdr.Record{ID: id, End: time.Now()}), append(done, func() { c.acked.Add(1) })
	}
	must(c.t, c.up[name].log.Append(records, time.Now()))
	c.up[name].Appended(time.Now(), done)
}

// catalog is that of a front that does not reach a node.
func (c *cluster) catalog(without string) *Catalog {
	return NewCatalog(c.t.Context(), c.current(), true, func(ctx context.Context, name string, r Request) (Reply, error) {
		if name == without {
			name = ""
		}
		return c.call(ctx, name, r)
	})
}

func (c *cluster) wantAll(catalog *Catalog) {
	c.t.Helper()
	var ids []string
	for q, more := (cdr.Query{Limit: 700}), true; more; {
		var page []cdr.Record
		page, more = catalog.List(c.t.Context(), q)
		for _, r := range page {
			ids, q.After = append(ids, r.ID), r.Cursor()
		}
	}
	if slices.Sort(ids); !slices.Equal(ids, c.written) || len(catalog.Missing) > 0 {
		c.t.Errorf("%v list %d of %d records, and miss %v", catalog.Answered, len(ids), len(c.written), catalog.Missing)
	}
}

// wantTwoCopies lists the records without each node in turn.
func (c *cluster) wantTwoCopies() {
	c.t.Helper()
	settle()
	for name := range c.up {
		c.wantAll(c.catalog(name))
	}
}
