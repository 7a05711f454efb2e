package directory

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/kv"
)

// maxShown bounds a value in a Conflict, in characters.
const maxShown = 120

const settleService = "settle" // the ID of a Conflict

// Conflict is a field that the sides of a partition have given different values.
type Conflict struct {
	ID      string // stays the same until it is settled
	What    string // the record, and the field if it has several
	InForce string
	Other   string
}

// conflictsOf returns those among the stored records of a key, without those of a user's former holders.
func conflictsOf(key string, stored []chord.Record, listed func(impi string) listing) (all []Conflict) {
	for _, h := range historiesOf(key, stored) {
		for _, e := range h.overruled() {
			if c, ok := h.describe(key, e); ok && h.isOfPresentHolder(key, listed) {
				all = append(all, c)
			}
		}
	}
	return slices.AppendSeq(all, maps.Values(rivalsOf(key, stored)))
}

func (h *history) isOfPresentHolder(key string, listed func(impi string) listing) bool {
	user, since := cutHolder(h.name)
	if isUserKey(key) {
		user = strings.TrimPrefix(key, "sip:")
	}
	return since == 0 || since == vacant || listed(user).Since == since
}

func (h *history) conflictID(key string, e fieldEdit) string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(fmt.Appendln(nil, key, h.name, e.Path, e.Writer, e.At)))
}

// describe reports false for a field that nobody sets by itself.
func (h *history) describe(key string, e fieldEdit) (c Conflict, ok bool) {
	value := h.inForce()
	field, ok := h.kind.fieldAt(e.Path)
	if !ok || slices.Contains(h.kind.derived, e.Path) {
		return c, false
	}
	c.ID, c.What = h.conflictID(key, e), fmt.Sprintf(h.kind.what, h.subject(key, value))
	if field.Name != "" {
		c.What = inWords(field.Name) + " of " + c.What
	}
	c.InForce, c.Other = h.kind.show(field, h.kind.split(value)[e.Path]), h.kind.show(field, e.Value)
	if c.InForce == c.Other { // secrets, recordings, or texts that differ in their ends
		c.InForce, c.Other = "the later one", "the earlier one"
	}
	return c, true
}

// subject names whose a record is.
func (h *history) subject(key string, value []byte) string {
	name, _ := cutHolder(h.name)
	switch route, isRoute := routeIn(key, kv.Record{Value: value}); {
	case isRoute:
		return route.Match + " to " + route.Target()
	case isUserKey(key):
		return numberIn(key)
	case h.kind == optionsKind:
		return "voicemail"
	case h.kind == trunkKind:
		return key[len(trunkPrefix):]
	}
	return userPart(name)
}

func numberIn(aor string) string { return userPart(strings.TrimPrefix(aor, "sip:")) }

// fieldAt returns the zero value for the record itself.
func (k *recordKind) fieldAt(path string) (field reflect.StructField, ok bool) {
	t, tag := k.decoded, "cbor"
	if k.inJSON {
		tag = "json"
	}
	for _, key := range strings.Split(path, pathSeparator)[1:] {
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		if t.Kind() != reflect.Struct {
			return field, false
		}
		all := reflect.VisibleFields(t)
		i := slices.IndexFunc(all, func(f reflect.StructField) bool { return strings.Split(f.Tag.Get(tag), ",")[0] == key })
		if i < 0 {
			return field, false
		}
		field, t = all[i], all[i].Type
	}
	return field, true
}

var wordStart = regexp.MustCompile(`([a-z])([A-Z])`)

func inWords(name string) string { return strings.ToLower(wordStart.ReplaceAllString(name, "$1 $2")) }

// withoutJSON leaves the items of a list of texts.
var withoutJSON = strings.NewReplacer(`["`, "", `"]`, "", `","`, " ")

// show returns a field's value for people.
func (k *recordKind) show(field reflect.StructField, value []byte) string {
	switch {
	case value == nil:
		return "none"
	case k.shownAs != "":
		return k.shownAs
	case field.Tag.Get("json") == "-" || field.Type == reflect.TypeFor[email.Server]():
		return aSecret
	case bytes.Equal(value, hasParts):
		return "one that exists"
	case field.Type == nil || k.inJSON:
		return fmt.Sprintf("%.*q", maxShown, withoutJSON.Replace(string(value)))
	}
	decoded := reflect.New(field.Type)
	_ = peers.Decoding.Unmarshal(value, decoded.Interface()) // a damaged one shows as zero
	return fmt.Sprintf("%.*q", maxShown, strings.Trim(fmt.Sprint(decoded.Elem()), "[]"))
}

// editedKeys returns the keys that this PN owns, and in which a record has the edits of several writers, or a user has had a rival.
func (dir *Directory) editedKeys() (keys []string) {
	seen := map[[2]string]bool{}
	for _, r := range dir.peers.Ring.Select(func(_, name string) bool { return editedName(name) != "" || isNamed(name, rivalName) }) {
		record := [2]string{r.Key, editedName(r.Name)}
		if seen[record] || !isEdit(r) {
			keys = append(keys, r.Key)
		}
		seen[record] = true
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// conflictsMaxAge is how long a list of conflicts is used again, unless this PN stores an edit.
const conflictsMaxAge = 10 * time.Second

type conflictList struct {
	all []Conflict
	at  time.Time
}

// Conflicts returns those of the keys that this PN owns. The caller must not change them.
func (dir *Directory) Conflicts() (all []Conflict) {
	<-dir.peers.Entered
	if last := dir.conflicts.Load(); last != nil && time.Since(last.at) < conflictsMaxAge {
		return last.all
	}
	listed := func(user string) listing {
		return listingIn(dir.State(), "sip:"+userPart(user)+"@"+dir.cfg.Home.Domain)
	}
	for _, key := range dir.editedKeys() {
		stored, _ := dir.peers.Ring.Get(key) // its next owner lists them
		all = append(all, conflictsOf(key, stored, listed)...)
	}
	slices.SortFunc(all, func(a, b Conflict) int { return cmp.Or(cmp.Compare(a.What, b.What), cmp.Compare(a.ID, b.ID)) })
	dir.conflicts.Store(&conflictList{all, time.Now()})
	return all
}

// Settle ends a conflict, and keeps the value that is in force.
func (dir *Directory) Settle(ctx context.Context, id string) error {
	settled := false
	peers.AskAll(ctx, dir.peers, settleService, id, func(_ chord.Peer, here bool) { settled = settled || here })
	if !settled {
		return errors.New("the PN that has the conflict does not answer")
	}
	return nil
}

func (dir *Directory) answerSettle(id string) (settled bool, err error) {
	for _, key := range dir.editedKeys() {
		err = errors.Join(err, dir.amend(key, func(stored []chord.Record) (records []chord.Record) {
			for name, c := range rivalsOf(key, stored) {
				if c.ID == id {
					settled, records = true, append(records, chord.Record{Name: name})
				}
			}
			for _, h := range historiesOf(key, stored) {
				all := h.overruled()
				if i := slices.IndexFunc(all, func(e fieldEdit) bool { return h.conflictID(key, e) == id }); i >= 0 {
					settled = true
					records = append(records, chord.Record{Name: h.name, Value: h.inForce()}, h.edit(dir.writer(), time.Now(), h.inForce(), []string{all[i].Path}))
				}
			}
			return records
		}))
	}
	return settled, err
}

// repairEdits stores what follows from concurrent edits of the keys that this PN owns.
func (dir *Directory) repairEdits() {
	for _, key := range dir.editedKeys() {
		_ = dir.amend(key, func(stored []chord.Record) []chord.Record { // the next audit repeats it
			return repairsOf(key, stored, dir.writer(), time.Now())
		})
	}
}

// amend stores what a function makes of the records of a key that this PN owns, as they are on disk.
func (dir *Directory) amend(key string, changes func(stored []chord.Record) []chord.Record) error {
	done := make(chan error, 1)
	dir.editing.Lock()
	stored, _ := dir.peers.Ring.Get(key) // it is for the next owner
	if records := changes(stored); len(records) > 0 {
		dir.peers.Ring.Put(key, records, func(err error) { done <- err })
		dir.conflicts.Store(nil)
	} else {
		done <- nil
	}
	dir.editing.Unlock()
	select {
	case err := <-done:
		return err
	case <-dir.ctx.Done():
		return dir.ctx.Err()
	}
}

func (dir *Directory) writer() uint32 { return peers.GroupOf(dir.self) }

// More than bulkRoutes for one key are of an import of thousands, whose edits would double its size.
const bulkRoutes = 8

// editsWith returns the edits to store with some changes of a key. editing is held.
func (dir *Directory) editsWith(key string, changes []chord.Record, shown listing) []chord.Record {
	// The records of a new holder have new names, and those of a former one are not read again.
	succession := slices.ContainsFunc(changes, func(r chord.Record) bool { return isNamed(r.Name, holderName) || isNamed(r.Name, formerName) })
	stored := dir.peers.Ring.Copy(key).Records
	if isUserKey(key) {
		h := holdersOf(stored)
		changes = slices.DeleteFunc(slices.Clone(changes), func(r chord.Record) bool { return r.Value == nil && h.isLeftover(r.Name) })
	}
	return editsFor(key, stored, changes, cmp.Or(shown, dir.listed(key)), dir.writer(), time.Now(), func(kind *recordKind) bool {
		return succession || kind == routeKind && len(changes) > bulkRoutes && dir.ReachesAll()
	})
}
