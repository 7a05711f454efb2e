package directory

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
)

// Of two versions of a record Chord keeps the later one, which alone would lose what the other side
// of a partition has decided. So a PN that stores an edit also stores, under a name of its own, who has
// set each field last, with a version vector: each field is a multi-value register (Shapiro et al.,
// "A comprehensive study of convergent and commutative replicated data types", 2011).
//
// Readers lay these edits over the record. Of concurrent values of one field a removal wins, and else
// the later one; the others are conflicts until somebody sets the field or settles them. The owner
// writes the result into the record, so the edits may expire.
const (
	editPrefix = "edit/" // then the writer in writerDigits digits, a slash, and the record's name
	// editLifetime is that of a deletion, and so the longest partition that loses nothing.
	editLifetime = formerLifetime
	writerDigits = 8
)

// edits is what one writer knows of the changes of a record. Its CBOR keys are stored.
type edits struct {
	Seen   map[uint32]uint64 `cbor:"1,keyasint"` // the At of the last change of each writer
	Fields []fieldEdit       `cbor:"2,keyasint"` // that no seen change has replaced
}

type fieldEdit struct {
	_      struct{} `cbor:",toarray"`
	Path   string
	Value  []byte // nil: it is removed
	Writer uint32
	At     uint64 // in Unix microseconds, but later than all that the writer has seen
}

// dot names an edit. A listing has those of the values that it shows: it reaches more PNs than the
// user's records do, and an edit also replaces what its PN has only shown.
type dot struct {
	_      struct{} `cbor:",toarray"`
	Writer uint32
	At     uint64
}

func (e fieldEdit) same(o fieldEdit) bool {
	return e.Path == o.Path && e.Writer == o.Writer && e.At == o.At
}

func (e edits) replaces(f fieldEdit) bool {
	return e.Seen[f.Writer] >= f.At && !slices.ContainsFunc(e.Fields, f.same)
}

func editName(writer uint32, name string) string {
	return fmt.Sprintf("%s%0*x/%s", editPrefix, writerDigits, writer, name)
}

// editedName returns the name of the record that a record of edits is about, or "".
func editedName(stored string) string {
	if start := len(editPrefix) + writerDigits + 1; len(stored) > start && strings.HasPrefix(stored, editPrefix) {
		return stored[start:]
	}
	return ""
}

func isEdit(r chord.Record) bool { return editedName(r.Name) != "" }

// history is a record with the edits of each writer.
type history struct {
	kind    *recordKind
	name    string
	value   []byte // of the record itself; nil: it is deleted
	writers [][]byte
	shown   dot // of a record with one field
}

// winner returns the edit in force of a record with one field. h may be nil.
func (h *history) winner() (d dot) {
	if h == nil {
		return d
	}
	all, _ := h.merged()
	for _, e := range all.Fields {
		d = dot{Writer: e.Writer, At: e.At}
	}
	return d
}

// historiesOf returns those of the records of a key that have edits, by name.
func historiesOf(key string, stored []chord.Record) map[string]*history {
	all := map[string]*history{}
	for _, r := range stored {
		name := editedName(r.Name)
		if kind := kindOf(key, name); name != "" && kind != nil {
			all[name] = cmp.Or(all[name], &history{kind: kind, name: name})
			all[name].writers = append(all[name].writers, r.Value)
		}
	}
	for _, r := range stored {
		if h := all[r.Name]; h != nil {
			h.value = r.Value
		}
	}
	return all
}

// merged returns the edits of all writers as one, with the winner of each field last, and whether
// one of the writers has seen them all.
func (h *history) merged() (all edits, ordered bool) {
	writers := make([]edits, len(h.writers))
	all.Seen = map[uint32]uint64{}
	for i, value := range h.writers {
		_ = peers.Decoding.Unmarshal(value, &writers[i]) // damaged ones say nothing
		for writer, at := range writers[i].Seen {
			all.Seen[writer] = max(all.Seen[writer], at)
		}
	}
	for _, w := range writers {
		ordered = ordered || maps.Equal(w.Seen, all.Seen)
		for _, f := range w.Fields {
			if !slices.ContainsFunc(all.Fields, f.same) && !slices.ContainsFunc(writers, func(o edits) bool { return o.replaces(f) }) {
				all.Fields = append(all.Fields, f)
			}
		}
	}
	slices.SortFunc(all.Fields, func(a, b fieldEdit) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(min(len(b.Value), 1), min(len(a.Value), 1)), cmp.Compare(a.At, b.At), cmp.Compare(a.Writer, b.Writer))
	})
	return all, ordered
}

// inForce returns the value that readers get. Where the merged fields do not fit together, such as
// a group and a room at one number, that is the record itself.
func (h *history) inForce() []byte {
	if len(h.writers) < 2 { // a writer stores the record with its edits
		return h.value
	}
	all, _ := h.merged()
	stored := h.kind.split(h.value)
	f := maps.Clone(stored)
	for i, e := range all.Fields {
		if e.Path == marksPath && h.kind.idPath != "" && i > 0 && all.Fields[i-1].Path == marksPath {
			e.Value = bothMarks(f[marksPath], e.Value)
		}
		f[e.Path] = e.Value
	}
	known := maps.Clone(f)
	maps.DeleteFunc(f, func(path string, value []byte) bool { return value == nil || !h.kind.hasPlaceFor(known, path) })
	value := h.kind.join(h.name, f)
	if maps.EqualFunc(f, stored, bytes.Equal) || value != nil && h.kind.valid != nil && !h.kind.valid(value) {
		return h.value
	}
	return value
}

func bothMarks(a, b []byte) []byte {
	var one, other state.Names
	_, _ = peers.Decoding.Unmarshal(a, &one), peers.Decoding.Unmarshal(b, &other) // nil has none
	value, _ := cbor.Marshal(state.NamesOf(append(one, other...)...))             // texts always encode
	return value
}

// overruled returns the changes that are neither in force, nor replaced by a later one, nor of a part that is removed.
func (h *history) overruled() []fieldEdit {
	if len(h.writers) < 2 {
		return nil
	}
	all, _ := h.merged()
	f := h.kind.split(h.inForce())
	return slices.DeleteFunc(all.Fields, func(e fieldEdit) bool { return bytes.Equal(e.Value, f[e.Path]) || !h.kind.hasPlaceFor(f, e.Path) })
}

// changedPaths returns the fields in which a value differs from the one in force. A part that is new
// has none of the fields that it had before.
func (h *history) changedPaths(value []byte) (paths []string) {
	was, next := h.kind.split(h.inForce()), h.kind.split(value)
	all, _ := h.merged()
	paths = slices.AppendSeq(slices.Collect(maps.Keys(was)), maps.Keys(next))
	paths = slices.DeleteFunc(paths, func(path string) bool { return bytes.Equal(was[path], next[path]) })
	for _, e := range all.Fields {
		if !h.kind.hasPlaceFor(was, e.Path) && h.kind.hasPlaceFor(next, e.Path) {
			paths = append(paths, e.Path)
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// edit returns the record of a writer who has seen all edits, and sets some fields as a value has them.
func (h *history) edit(writer uint32, now time.Time, value []byte, paths []string) chord.Record {
	all, _ := h.merged()
	if h.shown.At > all.Seen[h.shown.Writer] {
		all.Seen[h.shown.Writer] = h.shown.At
	}
	at, next := uint64(now.UnixMicro()), h.kind.split(value)
	for _, seen := range all.Seen {
		at = max(at, seen+1)
	}
	all.Seen[writer] = at
	all.Fields = slices.DeleteFunc(all.Fields, func(e fieldEdit) bool { return slices.Contains(paths, e.Path) })
	for _, path := range paths {
		all.Fields = append(all.Fields, fieldEdit{Path: path, Value: next[path], Writer: writer, At: at})
	}
	encoded, _ := deterministic.Marshal(all) // its types always encode
	return chord.Record{Name: editName(writer, h.name), Value: encoded, TTL: editLifetime}
}

// withEdits returns the records of a key as their edits make them, and without those. It modifies stored.
func withEdits(key string, stored []chord.Record) []chord.Record {
	if !slices.ContainsFunc(stored, isEdit) {
		return stored
	}
	histories := historiesOf(key, stored)
	stored = slices.DeleteFunc(stored, isEdit)
	for i, r := range stored {
		if h := histories[r.Name]; h != nil {
			stored[i].Value = h.inForce()
		}
	}
	for name, h := range histories {
		if h.value == nil {
			stored = append(stored, chord.Record{Key: key, Name: name, Value: h.inForce()})
		}
	}
	return slices.DeleteFunc(stored, func(r chord.Record) bool { return r.Value == nil })
}

// editsFor returns the records to store with some changes of a key. Those of which unrivalled says so
// get none, unless they have some already.
func editsFor(key string, stored, changes []chord.Record, shown listing, writer uint32, now time.Time, unrivalled func(*recordKind) bool) (records []chord.Record) {
	histories, values := historiesOf(key, stored), map[string][]byte{}
	for _, r := range stored {
		values[r.Name] = r.Value
	}
	last := map[string][]byte{}
	for _, r := range changes {
		last[r.Name] = r.Value
	}
	for name, value := range last {
		kind := kindOf(key, name)
		if kind == nil || histories[name] == nil && unrivalled(kind) {
			continue
		}
		h := cmp.Or(histories[name], &history{kind: kind, name: name, value: values[name]})
		h.shown = shown.editOf(name)
		if paths := h.changedPaths(value); len(paths) > 0 {
			records = append(records, h.edit(writer, now, value, paths))
		}
	}
	return records
}

// repairsOf returns what brings the records of a key up to date with edits that no writer has seen together.
func repairsOf(key string, stored []chord.Record, writer uint32, now time.Time) (records []chord.Record) {
	for name, h := range historiesOf(key, stored) {
		if len(h.writers) < 2 {
			continue
		}
		value := h.inForce()
		if _, ordered := h.merged(); !ordered || !bytes.Equal(value, h.value) {
			records = append(records, chord.Record{Name: name, Value: value}, h.edit(writer, now, value, nil))
		}
	}
	return records
}
