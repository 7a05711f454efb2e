package cdr

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

// MaxPage is the largest number of records that one question gets.
const MaxPage = 1000

// Query asks for records, the newest first by their end.
type Query struct {
	Since  time.Time `cbor:"1,keyasint"` // ended then or later; zero: any time
	Until  time.Time `cbor:"2,keyasint"` // ended before; zero: any time
	User   string    `cbor:"3,keyasint"` // identity of either party, in canonical form or the part before "@"; "": any
	CallID string    `cbor:"4,keyasint"` // "": any
	Limit  int       `cbor:"5,keyasint"` // records at most; 0 or more than MaxPage: MaxPage
	// After is the last record of the page before; the zero value asks for the
	// first page.
	After Cursor `cbor:"6,keyasint"`

	Trunk      string   `cbor:"7,keyasint,omitempty"` // TrunkIn or TrunkOut; "": any
	Unanswered bool     `cbor:"8,keyasint,omitempty"` // only legs that no person has answered
	CallIDs    []uint64 `cbor:"9,keyasint,omitempty"` // sorted hashes of Call-IDs and ICIDs; none: any
}

// Cursor is a place in the order of records.
type Cursor struct {
	End time.Time `cbor:"1,keyasint"`
	ID  string    `cbor:"2,keyasint"`
}

// Cursor is the record's place.
func (r Record) Cursor() Cursor { return Cursor{r.End.UTC().Truncate(time.Millisecond), r.ID} }

// compare orders records as they are listed: the newest first.
func compare(a, b Cursor) int {
	if d := b.End.Compare(a.End); d != 0 {
		return d
	}
	return cmp.Compare(a.ID, b.ID)
}

func (q Query) limit() int {
	if q.Limit <= 0 || q.Limit > MaxPage {
		return MaxPage
	}
	return q.Limit
}

// Wants reports whether a record is asked for.
func (q Query) Wants(r Record) bool {
	switch {
	case !q.Since.IsZero() && r.End.Before(q.Since), !q.Until.IsZero() && !r.End.Before(q.Until):
		return false
	case q.CallID != "" && q.CallID[:min(len(q.CallID), MaxText)] != r.CallID:
		return false
	case q.Trunk != "" && !strings.EqualFold(q.Trunk, r.TrunkIn) && !strings.EqualFold(q.Trunk, r.TrunkOut):
		return false
	case q.Unanswered && r.answeredByPerson(), len(q.CallIDs) > 0 && !slices.ContainsFunc(r.keys(), func(key string) bool { return q.hasKey([]byte(key)) }):
		return false
	case !q.After.End.IsZero() && compare(r.Cursor(), q.After) <= 0:
		return false
	}
	if q.User == "" || q.User == r.Dialled {
		return true
	}
	return slices.ContainsFunc([]string{r.From, r.To, r.Caller, r.Callee}, func(uri string) bool { return is(uri, q.User) })
}

// is reports whether a URI is a user's: equal, or of that user part, as it was
// written or in canonical form.
func is(uri, user string) bool {
	matches := func(uri string) bool {
		_, rest, _ := strings.Cut(uri, ":")
		name, _, _ := strings.Cut(rest, "@")
		return strings.EqualFold(uri, user) || strings.EqualFold(rest, user) || name == user
	}
	u, err := sipmsg.ParseURI(uri)
	return matches(uri) || err == nil && matches(u.AOR())
}

// Merge makes one page of the pages of several nodes: in order, each id once,
// no more than were asked for. more: there are further records.
func Merge(q Query, pages ...[]Record) (page []Record, more bool) {
	all := slices.Concat(pages...)
	slices.SortFunc(all, func(a, b Record) int { return compare(a.Cursor(), b.Cursor()) })
	seen := make(map[string]bool, len(all))
	page = slices.DeleteFunc(all, func(r Record) bool {
		if seen[r.ID] {
			return true
		}
		seen[r.ID] = true
		return false
	})
	if len(page) > q.limit() {
		return page[:q.limit()], true
	}
	return page, false
}

// List reads a page of the records in a directory. It needs memory for one page
// and reads the files of the days in question, one line at a time. A directory
// that does not exist holds none. It also reads the files at the paths in copies,
// whose names begin with their day and a dot.
func List(dir string, q Query, copies ...string) (page []Record, more bool, err error) {
	names, err := files(dir)
	if err != nil {
		return nil, false, err
	}
	paths := slices.Clone(copies)
	for _, name := range names {
		paths = append(paths, filepath.Join(dir, name))
	}
	slices.SortFunc(paths, func(a, b string) int { return cmp.Compare(filepath.Base(a), filepath.Base(b)) })
	for _, path := range slices.Backward(paths) {
		date, _, _ := strings.Cut(filepath.Base(path), ".")
		day, _ := dayOf(date + suffix)
		// A record is written soon after its end, but a disk that was full may
		// have delayed it: a file holds calls of its day or before.
		end := day.AddDate(0, 0, 1)
		if !q.Since.IsZero() && end.Before(q.Since) {
			break
		}
		var cut bool
		if page, cut = Merge(q, page); cut && !page[len(page)-1].End.Before(end) {
			more = true // what is older is on later pages
			break
		}
		more = more || cut
		if err := each(path, q.skips, func(r Record) {
			if !q.Wants(r) {
				return
			}
			if page = append(page, r); len(page) >= 2*q.limit()+64 {
				var cut bool
				page, cut = Merge(q, page)
				more = more || cut
			}
		}); err != nil {
			return nil, false, err
		}
	}
	page, cut := Merge(q, page)
	return page, more || cut, nil
}

// each calls fn for the records of a file.
func each(path string, skip func(line []byte) bool, fn func(Record)) error {
	f, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) { // its time was over
		return nil
	}
	if err != nil {
		return fmt.Errorf("read call records: %w", err)
	}
	defer f.Close()
	in := bufio.NewReaderSize(f, MaxLine)
	for {
		line, err := in.ReadSlice('\n')
		switch {
		case err == nil && skip(line):
		case err == nil:
			if r, err := Parse(line); err == nil {
				fn(r)
			}
		case errors.Is(err, bufio.ErrBufferFull): // the rest of it is no record either
		case errors.Is(err, io.EOF):
			return nil
		default:
			return fmt.Errorf("read call records: %w", err)
		}
	}
}
