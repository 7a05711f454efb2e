package missed

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"

	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/cdr/replica"
)

const (
	// maxEntries bounds the index: once the newer files have that many, older ones are not read.
	maxEntries = 200_000
	// maxCached is how many bytes of lines are kept for the next poll.
	maxCached = 8 << 20
)

// file is the entries of a replica.File.
type file struct {
	replica.File
	read    int64 // bytes of whole lines
	entries []*entry
	skipped int // lines that cannot be read
}

// index is the rows of the cluster's files. It is not safe for concurrent use.
type index struct {
	log     *slog.Logger
	catalog *replica.Catalog
	files   map[string]*file
	rows    []row

	cache  map[*entry]cdr.Missed
	cached int64 // bytes
}

// update reads what the files have gained. After an error it continues where it stopped.
func (x *index) update(ctx context.Context, catalog *replica.Catalog) error {
	x.catalog = catalog
	files, count := map[string]*file{}, 0
	for _, now := range slices.Backward(catalog.Files) {
		if count >= maxEntries {
			break
		}
		f := x.files[now.Name]
		if f == nil || !catalog.Extends(ctx, now, f.File) {
			f, x.rows = &file{}, nil
			x.files[now.Name] = f
		}
		f.File = now
		before, skipped := len(f.entries), f.skipped
		err := f.readOn(ctx, catalog)
		if f.skipped > skipped {
			x.log.Warn("a file of missed calls has unreadable lines, which are not listed", "file", f.Name, "lines", f.skipped)
		}
		if len(f.entries) > before {
			x.rows = nil
		}
		if err != nil {
			return err
		}
		files[now.Name], count = f, count+len(f.entries)
	}
	if x.rows == nil || len(files) != len(x.files) {
		entries := make([]*entry, 0, count)
		for _, f := range files {
			entries = append(entries, f.entries...)
		}
		x.rows = fold(entries)
	}
	x.files = files
	return nil
}

func (f *file) readOn(ctx context.Context, catalog *replica.Catalog) error {
	if f.read == f.Size {
		return nil
	}
	in := bufio.NewReaderSize(catalog.OpenRange(ctx, f.File, f.read, f.Size), cdr.MaxMissedLine)
	for {
		line, err := in.ReadSlice('\n')
		switch {
		case err == nil, errors.Is(err, bufio.ErrBufferFull):
			f.add(line)
		case err == io.EOF: // not one that a lost link wraps. A copy may end inside a line.
			return nil
		default:
			return err
		}
	}
}

// add takes the next line, and skips one that cannot be read.
func (f *file) add(line []byte) {
	offset := f.read
	f.read += int64(len(line))
	switch m, ok := cdr.ParseMissed(line); {
	case len(bytes.TrimSpace(line)) == 0:
	case !ok:
		f.skipped++
	case m.Kind == cdr.MissedCall, m.Kind == cdr.MissedMessage:
		f.entries = append(f.entries, &entry{
			id: m.ID, kind: m.Kind, time: m.Time.UnixMilli(), group: m.Group, pageCall: m.PageCall, file: f, offset: offset, end: f.read,
		})
	case m.Kind == cdr.MissedDone, m.Kind == cdr.MissedUndone:
		for _, id := range m.Of {
			f.entries = append(f.entries, &entry{id: id, kind: m.Kind, time: m.Time.UnixMilli(), by: m.By})
		}
	}
}

// line returns the whole of a call or a message, and zero for nil.
func (x *index) line(ctx context.Context, e *entry) (cdr.Missed, error) {
	m, ok := x.cache[e]
	if ok || e == nil {
		return m, nil
	}
	line, err := io.ReadAll(x.catalog.OpenRange(ctx, e.file.File, e.offset, e.end))
	if err != nil {
		return m, err
	}
	if m, ok = cdr.ParseMissed(line); !ok || m.ID != e.id {
		delete(x.files, e.file.Name)
		x.rows = nil
		return m, fmt.Errorf("the file %s was edited", e.file.Name)
	}
	if x.cached >= maxCached {
		clear(x.cache)
		x.cached = 0
	}
	x.cache[e], x.cached = m, x.cached+int64(len(line))
	return m, nil
}

// load returns rows with their texts.
func (x *index) load(ctx context.Context, rows ...row) ([]api.MissedCall, error) {
	calls := make([]api.MissedCall, len(rows))
	for i, r := range rows {
		call, err := x.line(ctx, r.call)
		if err != nil {
			return nil, unavailable(err)
		}
		message, err := x.line(ctx, r.message)
		if err != nil {
			return nil, unavailable(err)
		}
		calls[i] = describe(r, call, message)
	}
	return calls, nil
}
