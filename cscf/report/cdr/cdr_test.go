package cdr

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func record(id string, end time.Time) Record {
	return Record{
		ID: id, CallID: "c" + id, From: "sip:alice@ims.test", To: "tel:+4930222", Caller: "sip:alice@ims.test", Callee: "sip:bob@ims.test", Half: "orig",
		Start: end.Add(-time.Minute), Answer: end.Add(-50 * time.Second), End: end, Duration: 50, Status: 200, Outcome: Answered, EndedBy: Callee, Workers: []string{"s1"}, Epoch: 1,
	}
}

func open(t *testing.T, dir string) *Log {
	t.Helper()
	l, err := Open(dir, 30, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

func write(t *testing.T, l *Log, now time.Time, records ...Record) {
	t.Helper()
	if err := l.Append(records, now); err != nil {
		t.Fatal(err)
	}
}

// list gives the ids of a page.
func list(t *testing.T, dir string, q Query) (ids []string, more bool) {
	t.Helper()
	page, more, err := List(dir, q)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range page {
		ids = append(ids, r.ID)
	}
	return ids, more
}

func expect(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("listed %q, want %q", got, want)
	}
}

func TestARecordIsReadAsItWasWritten(t *testing.T) {
	dir, want := t.TempDir(), record("1", noon)
	write(t, open(t, dir), noon, want)
	page, _, err := List(dir, Query{})
	if err != nil || len(page) != 1 || !reflect.DeepEqual(page[0], want) {
		t.Errorf("read %+v, %v; want %+v", page, err, want)
	}
	b := want.Encode()
	if got, err := Decode(b); err != nil || got.ID != want.ID || !got.End.Equal(want.End) || got.Duration != want.Duration {
		t.Errorf("decoded %+v, %v", got, err)
	}
}

func TestAnIDIsWrittenOnce(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir)
	write(t, l, noon, record("1", noon), record("1", noon))
	write(t, l, noon, record("1", noon), record("2", noon))
	write(t, open(t, dir), noon.AddDate(0, 0, 1), record("1", noon), record("3", noon)) // after a restart, the next day
	ids, _ := list(t, dir, Query{})
	expect(t, ids, "1", "2", "3")
	lines := 0
	for _, day := range []string{"2026-03-01", "2026-03-02"} {
		b, err := os.ReadFile(filepath.Join(dir, day+".jsonl"))
		if err != nil {
			t.Fatal(err)
		}
		lines += strings.Count(string(b), "\n")
	}
	if lines != 3 {
		t.Errorf("%d lines, want 3", lines)
	}
}

func TestTheMemoryOfIDsIsBounded(t *testing.T) {
	l := open(t, t.TempDir())
	for i := range Remembered + 10 {
		l.remember(fmt.Sprint(i))
	}
	if len(l.seen) != Remembered || len(l.ring) != Remembered || l.seen["9"] || !l.seen["10"] {
		t.Errorf("%d ids, %d in order", len(l.seen), len(l.ring))
	}
}

// A crash may leave any part of the last line.
func TestALineThatWasCutOffIsCutAway(t *testing.T) {
	dir := t.TempDir()
	write(t, open(t, dir), noon, record("1", noon), record("2", noon))
	path := filepath.Join(dir, "2026-03-01.jsonl")
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	first := strings.IndexByte(string(whole), '\n') + 1
	for size := first; size < len(whole); size++ {
		if err := os.WriteFile(path, whole[:size], 0o600); err != nil {
			t.Fatal(err)
		}
		l, err := Open(dir, 30, nil)
		if err != nil {
			t.Fatal(err)
		}
		write(t, l, noon, record("1", noon), record("2", noon))
		l.Close()
		if got, _ := os.ReadFile(path); string(got) != string(whole) {
			t.Fatalf("after %d bytes: %q", size, got)
		}
	}
}

// After a power cut a file may have its length, but zeros in the place of what was
// not on disk yet.
func TestZerosAtTheEndAreCutAway(t *testing.T) {
	for _, zeros := range []int{1, MaxLine, 3*MaxLine + 1} {
		dir := t.TempDir()
		write(t, open(t, dir), noon, record("1", noon))
		path := filepath.Join(dir, "2026-03-01.jsonl")
		whole, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, append(whole, make([]byte, zeros)...), 0o600); err != nil {
			t.Fatal(err)
		}
		write(t, open(t, dir), noon, record("2", noon))
		ids, _ := list(t, dir, Query{})
		expect(t, ids, "1", "2")
	}
}

func TestADiskThatTakesNothing(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir)
	write(t, l, noon, record("1", noon))
	l.f.Close() // the next write fails
	if err := l.Append([]Record{record("2", noon)}, noon); err == nil {
		t.Fatal("written without a file")
	}
	write(t, l, noon, record("2", noon)) // and goes on once it can
	ids, _ := list(t, dir, Query{})
	expect(t, ids, "1", "2")
}

func TestOldFilesGo(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir)
	for _, days := range []int{-40, -31, -30, -1} {
		at := noon.AddDate(0, 0, days)
		write(t, l, at, record(fmt.Sprint(-days), at))
	}
	if err := os.WriteFile(filepath.Join(dir, "notes.txt"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	write(t, l, noon, record("0", noon))
	ids, _ := list(t, dir, Query{})
	expect(t, ids, "0", "1", "30")
	if _, err := os.Stat(filepath.Join(dir, "notes.txt")); err != nil {
		t.Error(err)
	}
}

func TestQuestions(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir)
	for i := range 5 {
		at := noon.AddDate(0, 0, i)
		r := record(fmt.Sprint(i), at)
		if i == 3 {
			r.From, r.Caller, r.To, r.Callee = "sip:carol@ims.test", "sip:carol@ims.test", "sip:dave@ims.test", ""
		}
		write(t, l, at, r)
	}
	for _, c := range []struct {
		name string
		q    Query
		want []string
	}{
		{"everything, the newest first", Query{}, []string{"4", "3", "2", "1", "0"}},
		{"since", Query{Since: noon.AddDate(0, 0, 3)}, []string{"4", "3"}},
		{"until", Query{Until: noon.AddDate(0, 0, 1)}, []string{"0"}},
		{"a caller by name", Query{User: "carol"}, []string{"3"}},
		{"a caller by identity", Query{User: "sip:CAROL@ims.test"}, []string{"3"}},
		{"one who is called by a number", Query{User: "+4930222", Since: noon.AddDate(0, 0, 2)}, []string{"4", "2"}},
		{"nobody", Query{User: "mallory"}, nil},
		{"a Call-ID", Query{CallID: "c2"}, []string{"2"}},
		{"the next page", Query{Limit: 2, After: Cursor{noon.AddDate(0, 0, 3), "3"}}, []string{"2", "1"}},
	} {
		got, more := list(t, dir, c.q)
		if !slices.Equal(got, c.want) || more != (c.name == "the next page") {
			t.Errorf("%s: %q, more %v; want %q", c.name, got, more, c.want)
		}
	}
	if got, _ := list(t, filepath.Join(dir, "none"), Query{}); got != nil {
		t.Errorf("a directory that does not exist: %q", got)
	}
}

func TestPagesOfAllNodes(t *testing.T) {
	var one, two []Record
	for i := range 10 {
		r := record(fmt.Sprint(i), noon.Add(time.Duration(i)*time.Second))
		if i%2 == 0 || i == 5 {
			one = append(one, r)
		}
		if i%2 == 1 { // 5 was written by both
			two = append(two, r)
		}
	}
	var ids []string
	q := Query{Limit: 4}
	for {
		var pages [][]Record
		for _, of := range [][]Record{one, two} {
			page, _ := Merge(q, slices.DeleteFunc(slices.Clone(of), func(r Record) bool { return !q.Wants(r) }))
			pages = append(pages, page)
		}
		page, _ := Merge(q, pages...)
		if len(page) == 0 {
			break
		}
		for _, r := range page {
			ids = append(ids, r.ID)
		}
		q.After = page[len(page)-1].Cursor()
	}
	expect(t, ids, "9", "8", "7", "6", "5", "4", "3", "2", "1", "0")
}

// A page needs memory for a page, however large a file is.
func TestAPageOfALargeFile(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir)
	var batch []Record
	for i := range 3000 {
		batch = append(batch, record(fmt.Sprintf("%05d", i), noon.Add(time.Duration(i)*time.Second)))
	}
	write(t, l, noon, batch...)
	ids, more := list(t, dir, Query{Limit: 3})
	expect(t, ids, "02999", "02998", "02997")
	if !more {
		t.Error("no more")
	}
}

// A page is filled from the newest files; older ones are left for later pages.
func TestPagesGoThroughAllDays(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir)
	var want []string
	for i := range 30 {
		at := noon.AddDate(0, 0, i/3).Add(time.Duration(i%3) * time.Hour)
		write(t, l, at, record(fmt.Sprintf("%02d", i), at))
		want = append([]string{fmt.Sprintf("%02d", i)}, want...)
	}
	var got []string
	q := Query{Limit: 4}
	for more := true; more; {
		var page []Record
		var err error
		if page, more, err = List(dir, q); err != nil || len(page) == 0 {
			t.Fatalf("%d records, %v", len(page), err)
		}
		for _, r := range page {
			got = append(got, r.ID)
		}
		q.After = page[len(page)-1].Cursor()
	}
	expect(t, got, want...)
}

func FuzzParse(f *testing.F) {
	line, _ := record("1", noon).line()
	f.Add(line)
	f.Add([]byte(`{"id":"1","start":"0000"}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := Parse(b)
		if err != nil {
			return
		}
		if again, err := r.line(); err == nil {
			if s, err := Parse(again); err != nil || s.ID != r.ID {
				t.Errorf("%q: %v", again, err)
			}
		}
	})
}

func FuzzDecode(f *testing.F) {
	b := record("1", noon).Encode()
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) { Decode(b) })
}
