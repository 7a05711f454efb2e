package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
	"bellwether/ha"
)

const (
	surveyEvery = time.Minute
	retryEvery  = 2 * time.Second
	chunkPause  = 5 * time.Millisecond // leaves room for SIP on the link
	// singleAfter is how long a file may lack its copy before the status says so.
	singleAfter = 2 * time.Second
	// holdFor and maxHeld bound how long, and how many, records wait for their copy.
	holdFor = 10 * time.Second
	maxHeld = 20_000
)

// Config is what a Replicator needs of its worker process.
type Config struct {
	Store    *Store
	KeepDays int
	Clock    *ha.SteadyClock
	Log      *slog.Logger
	Call     Call
	State    func() *state.State
	Propose  func(context.Context, state.Command) (state.Result, error)
	DiskLow  func() bool             // then the node takes no copies
	Tick     func() <-chan time.Time // fires once, within a second

	// Nodes, if not nil, and Publish are in place of State and Propose.
	Nodes   func() Nodes
	Publish func(ctx context.Context, node string, status state.CallRecordStatus) error
	// SurveyEvery is how often the lists of files are exchanged with all nodes; 0: each minute.
	SurveyEvery time.Duration
}

// Replicator copies the files of one node to others, and takes theirs.
type Replicator struct {
	Config

	mu     sync.Mutex
	events []func() // for Run
	wake   chan struct{}

	proposals sync.WaitGroup
	proposing atomic.Bool
	oneCopy   atomic.Bool
	compared  sync.Map // the names of the nodes that have listed their files since the start

	// Only Run uses the rest.
	placement
	held       []func()
	surveyed   time.Time
	lacking    time.Time // since when a file lacks its copy
	holding    time.Time // since when an urgent one does
	unreadable bool      // files may be incomplete
	emptied    bool      // the node started without its copies, and statuses may still name it
	logged     map[string]bool

	handingOver []chan<- state.CallRecordStatus // are told whether all is copied, when no more can be
}

// New returns a Replicator that answers requests. Run makes it copy.
func New(cfg Config) *Replicator {
	if cfg.Nodes == nil {
		cfg.inCluster()
	}
	cfg.SurveyEvery = cmp.Or(cfg.SurveyEvery, surveyEvery)
	_, err := os.Stat(cfg.Store.copies)
	return &Replicator{
		Config: cfg, wake: make(chan struct{}, 1), emptied: errors.Is(err, fs.ErrNotExist), logged: map[string]bool{},
		files: map[string]File{}, changed: map[string]bool{}, peers: map[string]*peer{},
	}
}

func (r *Replicator) post(event func()) {
	r.mu.Lock()
	r.events = append(r.events, event)
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Appended says that cdr.Log.Append has taken records at a time. Each of done is called when a
// second node has them on disk, or none takes them. It does not block.
func (r *Replicator) Appended(at time.Time, done []func()) {
	r.post(func() {
		r.held = append(r.held, done...)
		for _, series := range []string{"", missedSuffix} {
			f, err := r.Store.stat(ownFile(at, series))
			if err != nil {
				r.surveySoon()
			} else if f.Size > 0 {
				r.files[f.Name], r.changed[f.Name] = f, true
			}
		}
	})
}

// Run copies until ctx ends.
func (r *Replicator) Run(ctx context.Context) {
	defer r.proposals.Wait()
	for tick := r.Tick(); ; {
		r.mu.Lock()
		events := r.events
		r.events = nil
		r.mu.Unlock()
		for _, event := range events {
			event()
		}
		var again <-chan time.Time
		if r.step(ctx, r.Nodes()) {
			again = time.After(chunkPause)
		}
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
		case <-again:
		case <-tick:
			tick = r.Tick()
		}
	}
}

// step copies at most one chunk, and reports whether another can follow at once.
func (r *Replicator) step(ctx context.Context, st Nodes) (more bool) {
	self := r.Store.node
	if !st.Replicates(self) {
		r.release()
		return false
	}
	r.survey(ctx, st)
	published, ok := st.CallRecordStatus(self)
	if r.handingOver != nil {
		published.Holders = nil
		r.forgetDown()
	}
	f, holders := r.next(published.Holders, time.Now())
	if node := r.target(f); f.Size > 0 && node != "" {
		if err := r.send(ctx, node, f); err != nil && ctx.Err() == nil {
			r.peer(node).usable, r.peer(node).retry = false, time.Now().Add(retryEvery)
			r.warn(fmt.Errorf("to node %s: %w", node, err))
		}
		f, holders = r.next(published.Holders, time.Now())
		more = f.Size > 0
	}
	copied := f.Size == 0 && !r.unreadable
	if copied {
		clear(r.logged)
	}
	if r.handingOver != nil && !more {
		for _, covered := range r.handingOver {
			covered <- state.CallRecordStatus{Copied: copied, Holders: holders}
		}
		r.handingOver = nil
	}
	lacked := since(&r.lacking, !copied)
	if r.oneCopy.Store(lacked >= time.Minute); copied || !ok || lacked >= singleAfter || !r.urgent(f) {
		r.publish(ctx, st, self, state.CallRecordStatus{KeepDays: r.KeepDays, Copied: copied, Holders: holders})
	}
	r.retract(ctx, st)
	waits := r.urgent(f) || r.unreadable
	if held := since(&r.holding, waits); !waits || len(r.order) == 0 || held >= holdFor && !published.Copied || len(r.held) >= maxHeld {
		r.release()
	}
	return more
}

// since returns for how long a condition has held; began is its memory.
func since(began *time.Time, holds bool) time.Duration {
	if !holds {
		*began = time.Time{}
		return 0
	}
	if began.IsZero() {
		*began = time.Now()
	}
	return time.Since(*began)
}

func (r *Replicator) release() {
	for _, done := range r.held {
		done()
	}
	r.held = nil
}

// warn logs each cause once, until all is copied again.
func (r *Replicator) warn(err error) {
	if !r.logged[err.Error()] && len(r.logged) < state.MaxMembers {
		r.logged[err.Error()] = true
		r.Log.Warn("copy call records", "err", err)
	}
}

func (r *Replicator) surveySoon() { r.surveyed = time.Time{} }

// survey exchanges the list of files with the nodes for which that is due.
func (r *Replicator) survey(ctx context.Context, st Nodes) {
	order, now := st.CallRecordPeers(r.Store.node), time.Now()
	age := now.Sub(r.surveyed)
	all := age >= r.SurveyEvery || r.unreadable && age >= retryEvery || !slices.Equal(order, r.order)
	if all {
		r.order, r.surveyed = order, now
		maps.DeleteFunc(r.peers, func(node string, _ *peer) bool { return !slices.Contains(order, node) })
		r.rescan(st, now)
	}
	var due []string
	for _, node := range order {
		if p := r.peer(node); all || !p.usable && !now.Before(p.retry) {
			due = append(due, node)
		}
	}
	if len(due) == 0 {
		return
	}
	request := Request{Op: opFiles, From: r.Store.node, Files: maps.Clone(r.files)}
	replies := r.Call.each(ctx, callTimeout, due, func(string) Request { return request })
	for _, node := range due {
		p := r.peer(node)
		if reply, ok := replies[node]; ok {
			r.listed(node, reply.Files)
			continue
		}
		p.usable, p.retry = false, time.Now().Add(retryEvery)
		since(&p.down, true)
	}
}

// rescan reads the folders, and deletes the copies that no node's retention covers any more.
func (r *Replicator) rescan(st Nodes, now time.Time) {
	files, err := r.Store.scan(false)
	if r.unreadable = err != nil; err != nil {
		r.warn(err)
		return
	}
	days := r.KeepDays
	for _, node := range st.Names() {
		if status, _ := st.CallRecordStatus(node); node != r.Store.node {
			days = max(days, status.KeepDays)
		}
	}
	oldest := r.Clock.Cutoff(now, time.Duration(days)*24*time.Hour).UTC().Format(time.DateOnly)
	for name, f := range files {
		if dayOf(name) >= oldest {
			continue
		}
		delete(files, name)
		if f.Own && !f.Missed() { // cdr.Log deletes it at its next write, for which a message must not wait
			continue
		}
		if err := os.Remove(r.Store.path(f)); err != nil {
			r.warn(err)
		}
	}
	r.files = files
	maps.DeleteFunc(r.changed, func(name string, _ bool) bool { return files[name].Size == 0 })
}

// send appends the next chunk of a file to a node's copy.
func (r *Replicator) send(ctx context.Context, node string, f File) error {
	theirs := r.peer(node).files
	offset := min(theirs[f.Name].Size, f.Size)
	data, sum, err := r.Store.read(f, offset, min(chunkSize, f.Size-offset))
	if err != nil {
		r.surveyed = time.Now().Add(retryEvery - r.SurveyEvery) // the file may be gone
		return err
	}
	reply, err := r.Call.within(ctx, callTimeout, node, Request{Op: opAppend, From: r.Store.node, File: File{Name: f.Name, Size: offset, Sum: sum}, Data: data})
	if err != nil {
		return err
	}
	theirs[f.Name] = reply.File
	if reply.File.covers(f) || !reply.File.Own && r.Store.beginsWith(f, reply.File) {
		return nil
	}
	r.surveySoon()
	if !f.Own {
		return r.Store.setAside(f.Name)
	}
	_, err = r.Call.within(ctx, callTimeout, node, Request{Op: opSetAside, File: f})
	return err
}

// publish proposes a status that the state lacks, in the background: copying needs no quorum.
func (r *Replicator) publish(ctx context.Context, st Nodes, node string, status state.CallRecordStatus) {
	if have, ok := st.CallRecordStatus(node); ok && have.Set(node).Value == status.Set(node).Value || !st.Admits(node) || r.proposing.Swap(true) {
		return
	}
	r.proposals.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		pause := 100 * time.Millisecond // the copy of the state follows
		if err := r.Publish(ctx, node, status); err != nil {
			pause = retryEvery
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
		r.proposing.Store(false)
		r.post(func() {})
	})
}

// retract corrects the status of nodes that are down and count on copies that this node has lost.
func (r *Replicator) retract(ctx context.Context, st Nodes) {
	if !r.emptied {
		return
	}
	settled := len(r.order) > 0
	for _, node := range r.order {
		status, _ := st.CallRecordStatus(node)
		if p := r.peer(node); !p.known && slices.Contains(status.Holders, r.Store.node) {
			if settled = false; time.Since(p.down) >= retryEvery { // else its link may not be up yet
				r.publish(ctx, st, node, state.CallRecordStatus{KeepDays: status.KeepDays})
			}
		}
	}
	if settled {
		r.emptied = false
		_ = os.Mkdir(r.Store.copies, 0o750) // else the next start checks again
	}
}
