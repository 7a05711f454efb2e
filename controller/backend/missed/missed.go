// Package missed lists the missed web calls with visitors' messages, and marks them as done.
//
// It stores nothing. Proxies and operators append lines of cdr.Missed to files that package
// replica keeps on two nodes; this package folds the lines of all nodes into rows.
//
// Invariants: every node makes the same rows of the same files. A poll reads only new lines, and
// no call record. Memory is bounded, and has the texts of only the rows that were asked for.
//
// Failure modes: a page counts the nodes whose files may be missing. A mark that no node has
// confirmed may still take effect.
package missed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/sync/singleflight"

	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/cdr/replica"
)

const (
	// countWait is how long Open waits: a status must not wait for a node that hangs.
	countWait    = 250 * time.Millisecond
	countTimeout = 10 * time.Second
	// storeTimeout exceeds the time for which a node waits for a second one to take its copy.
	storeTimeout = 14 * time.Second
)

// Config is what a List needs of its node.
type Config struct {
	Catalog func(context.Context) *replica.Catalog // replica.NewMissedCatalog
	// Store calls the replica.MissedService of a node.
	Store  func(ctx context.Context, node string, line []byte) error
	Caller func(context.Context) string
	Audit  func(ctx context.Context, what, target, detail string)
	Log    *slog.Logger
}

// List is an api.MissedCallSource. It is safe for concurrent use.
type List struct {
	cfg      Config
	counting singleflight.Group
	open     atomic.Pointer[int]
	oldest   atomic.Pointer[time.Time] // see OldestMessage

	turn  *semaphore.Weighted // guards index, also while that waits for nodes
	index index
}

// New returns a List, which reads nothing until it is asked.
func New(cfg Config) *List {
	return &List{cfg: cfg, turn: semaphore.NewWeighted(1), index: index{log: cfg.Log, files: map[string]*file{}, cache: map[*entry]cdr.Missed{}}}
}

func unavailable(err error) error {
	return api.Errorf(api.Unavailable, "list the missed calls: %v", err).Advise("see 'bellwether status', then try again")
}

// with calls fn with an index that is up to date.
func (l *List) with(ctx context.Context, fn func(*index) error) error {
	if err := l.turn.Acquire(ctx, 1); err != nil {
		return unavailable(err)
	}
	defer l.turn.Release(1)
	catalog := l.cfg.Catalog(ctx)
	err := ctx.Err()
	if len(catalog.Answered) == 0 && len(catalog.Missing) > 0 {
		err = errors.New("no node has answered")
	}
	if err == nil {
		err = l.index.update(ctx, catalog)
	}
	if err != nil {
		return unavailable(err)
	}
	return fn(&l.index)
}

// Open returns the number of rows that are not done, the last one if the nodes are slow, or nil.
func (l *List) Open() *int {
	counted := l.counting.DoChan("", func() (any, error) {
		ctx, cancel := context.WithTimeout(context.Background(), countTimeout)
		defer cancel()
		var open *int
		err := l.with(ctx, func(x *index) error {
			_, n := pick(x.rows, api.MissedCallQuery{}, nil, 0)
			open = &n
			l.oldest.Store(new(oldestMessage(x.rows)))
			return nil
		})
		l.open.Store(open)
		return nil, err
	})
	select {
	case <-counted:
	case <-time.After(countWait):
	}
	return l.open.Load()
}

// OldestMessage returns the time of the oldest message that was not done at the last Open, or zero.
func (l *List) OldestMessage() time.Time { return *cmp.Or(l.oldest.Load(), new(time.Time)) }

func oldestMessage(rows []row) time.Time {
	for _, r := range slices.Backward(rows) {
		if r.message != nil && !r.done() {
			return time.UnixMilli(r.message.time)
		}
	}
	return time.Time{}
}

// pick returns at most limit rows of a query that follow after, if that is not nil, and counts
// the open rows of the query.
func pick(rows []row, q api.MissedCallQuery, after *entry, limit int) (picked []row, open int) {
	for _, r := range rows {
		if q.Group != "" && r.first().group != q.Group {
			continue
		}
		if !r.done() {
			open++
		}
		if len(picked) < limit && (q.All || !r.done()) && (after == nil || oldestFirst(r.first(), after) < 0) {
			picked = append(picked, r)
		}
	}
	return picked, open
}

// MissedCalls is that of api.Client.
func (l *List) MissedCalls(ctx context.Context, q api.MissedCallQuery) (page api.MissedCallPage, err error) {
	var after *entry
	if q.After != "" {
		at, id, ok := strings.Cut(q.After, ".")
		after = &entry{id: id}
		if after.time, err = strconv.ParseInt(at, 10, 64); !ok || err != nil {
			return page, api.Errorf(api.Invalid, "after is %.64q", q.After).Advise("give the next of the previous page")
		}
	}
	limit := cmp.Or(q.Limit, api.PageDefault)
	err = l.with(ctx, func(x *index) (err error) {
		rows, open := pick(x.rows, q, after, limit+1)
		if page.Open, page.Silent = open, len(x.catalog.Missing); len(rows) > limit {
			last := rows[limit-1].first()
			rows, page.Next = rows[:limit], fmt.Sprint(last.time, ".", last.id)
		}
		page.Calls, err = x.load(ctx, rows...)
		return err
	})
	return page, err
}

// MissedCall is that of api.Client.
func (l *List) MissedCall(ctx context.Context, id string) (call api.MissedCall, err error) {
	err = l.with(ctx, func(x *index) error {
		r, err := find(x.rows, id)
		if err != nil {
			return err
		}
		calls, err := x.load(ctx, r)
		if err == nil {
			call = calls[0]
		}
		return err
	})
	return call, err
}

// MarkMissedCalls is that of api.Client. A call that is marked so already keeps its mark.
func (l *List) MarkMissedCalls(ctx context.Context, order api.MissedCallMark) (calls []api.MissedCall, err error) {
	if n := len(order.IDs); n == 0 || n > api.MaxPage {
		return nil, api.Errorf(api.Invalid, "there are %d ids", n).Advise(fmt.Sprint("give 1 to ", api.MaxPage))
	}
	what, mark := "webcall missed done", &entry{kind: cdr.MissedDone, time: time.Now().UnixMilli(), by: l.cfg.Caller(ctx)}
	if order.Undo {
		what, mark.kind = what+" --undo", cdr.MissedUndone
	}
	var changed, nodes []string
	err = l.with(ctx, func(x *index) (err error) {
		var rows []row
		if rows, changed, err = apply(x.rows, order.IDs, mark); err == nil {
			calls, err = x.load(ctx, rows...)
		}
		nodes = x.catalog.Answered
		return err
	})
	if err != nil || len(changed) == 0 {
		return calls, err
	}
	line := cdr.Missed{ID: cdr.NewID(), Kind: mark.kind, Time: time.UnixMilli(mark.time), Of: changed, By: mark.by}
	if err := l.store(context.WithoutCancel(ctx), nodes, line); err != nil {
		return nil, api.Errorf(api.Unavailable, "no node has confirmed the mark: %v", err).Advise("see 'bellwether status', then try again")
	}
	detail := ""
	if more := changed[1:]; len(more) > 0 {
		detail = fmt.Sprintf("and %d more: %s", len(more), strings.Join(more[:min(len(more), 8)], " "))
	}
	l.cfg.Audit(ctx, what, changed[0], detail)
	return calls, nil
}

// apply returns the named rows with a mark, and the ids of those that it changes. It moves the
// mark's time behind that of their last marks, which another node's clock may have dated.
func apply(all []row, ids []string, mark *entry) (rows []row, changed []string, err error) {
	done := mark.kind == cdr.MissedDone
	for _, id := range ids {
		r, err := find(all, id)
		switch {
		case err != nil:
			return nil, nil, err
		case slices.ContainsFunc(rows, func(other row) bool { return other.id() == r.id() }):
			continue
		case r.done() == done:
		case done && !strings.HasPrefix(r.id(), id):
			return nil, nil, api.Errorf(api.Conflict, "the visitor of %s has since left a message", id).
				Advise("read it with 'bellwether webcall missed show " + r.id() + "', then mark that id")
		default:
			if r.mark != nil {
				mark.time = max(mark.time, r.mark.time+1)
			}
			r.mark, changed = mark, append(changed, r.id())
		}
		rows = append(rows, r)
	}
	return rows, changed, nil
}

// store asks one node after the other, and returns the first error if none confirms.
func (l *List) store(ctx context.Context, nodes []string, m cdr.Missed) (first error) {
	line, err := m.Line()
	if err != nil {
		return err
	}
	for _, node := range nodes {
		attempt, cancel := context.WithTimeout(ctx, storeTimeout)
		err := l.cfg.Store(attempt, node, line)
		if cancel(); err == nil {
			return nil
		}
		first = cmp.Or(first, fmt.Errorf("%s: %w", node, err))
	}
	return first
}
