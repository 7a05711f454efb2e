package backup

import (
	"bufio"
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/report/cdr/replica"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

const (
	voicemailName = "voicemail.age" // a savedKey a line
	indexName     = "index.age"     // an object a line
	objectPrefix  = "objects/"

	maxObject  = kv.MaxBlob
	maxLine    = 4 * kv.MaxKeySize
	maxKeyName = 1 << 10 // of a key or a record
)

// object is a recording, or a piece of a file of call records. The pieces of a file are
// listed together and in order.
type object struct {
	Name    string `json:"name"` // of its entry; a keyed hash of the content
	Size    int    `json:"size"`
	Audio   string `json:"audio,omitempty"` // the id of a kv.Blob
	File    string `json:"file,omitempty"`  // the name of a replica.File
	Records int    `json:"records,omitempty"`
	Offset  int64  `json:"offset,omitempty"` // in the file; an index of a release up to 0.2.0 has none
}

func isObject(name string) bool { return strings.HasPrefix(name, objectPrefix) }

func (k Key) objectName(data []byte) string {
	mac := hmac.New(sha256.New, []byte(k))
	mac.Write(data)
	return objectPrefix + hex.EncodeToString(mac.Sum(nil)[:16]) + ".age"
}

func (o object) blob() kv.Blob { return kv.Blob{ID: o.Audio, Size: o.Size} }

func (o object) end() int64 { return o.Offset + int64(o.Size) }

func (o object) check() error {
	switch {
	case !isObject(o.Name) || !entryName.MatchString(o.Name) || o.Size < 0 || o.Size > maxObject:
		return fmt.Errorf("it lists %.60q with %d bytes", o.Name, o.Size)
	case o.File != "":
		return replica.CheckName(o.File)
	}
	return o.blob().Check()
}

// savedKey is a key of a kv.Store: a mailbox, an attendant, or both.
type savedKey struct {
	Key     string        `json:"key"`
	Records []savedRecord `json:"records"`
}

type savedRecord struct {
	Name    string    `json:"name"`
	Value   []byte    `json:"value"`
	Expires time.Time `json:"expires,omitzero"`
}

// isSaved tells the records of the media server from others under a key, such as a ring's contacts.
func isSaved(name string) bool {
	return strings.HasPrefix(name, voicemail.Prefix) || strings.HasPrefix(name, attendant.Prefix) || name == kv.OptionsName
}

func saveKey(key string, records []kv.Record, now time.Time) savedKey {
	s := savedKey{Key: key}
	for _, r := range records {
		saved := savedRecord{Name: r.Name, Value: r.Value}
		if r.TTL != 0 {
			saved.Expires = now.Add(r.TTL).UTC()
		}
		if isSaved(r.Name) {
			s.Records = append(s.Records, saved)
		}
	}
	return s
}

// all returns the records, with a TTL for those that expire or have expired.
func (s savedKey) all() (records []kv.Record) {
	for _, r := range s.Records {
		records = append(records, kv.Record{Name: r.Name, Value: r.Value, TTL: r.Expires.Sub(time.Time{})})
	}
	return records
}

func (s savedKey) check() error {
	bad := func(name string) bool { return len(name) > maxKeyName || strings.ContainsRune(name, 0) }
	if s.Key == "" || bad(s.Key) || strings.HasPrefix(s.Key, kv.BlobPrefix) {
		return fmt.Errorf("it has the mailbox %.60q", s.Key)
	}
	size := 0
	for _, r := range s.Records {
		if size += len(r.Value); bad(r.Name) || !isSaved(r.Name) || len(r.Value) > kv.MaxValue || size > kv.MaxKeySize {
			return fmt.Errorf("it has the record %.60q of %d bytes", r.Name, len(r.Value))
		}
	}
	return nil
}

// contents reads the voicemail and the call records of a backup, one object at a time.
type contents struct {
	key     Key
	entries entries
	objects []object
	audio   map[kv.Blob]int // places in objects

	truncated bool // only the first keys can be read, and Lacks says so
}

func readContents(all entries, key Key) (contents, error) {
	c := contents{key: key, entries: all}
	err := eachLine(&c, indexName, func(o object) error {
		if c.list(o); len(c.objects) > maxEntries {
			return damaged("it lists more than %d recordings", maxEntries)
		}
		return nil
	})
	return c, err
}

func (c *contents) list(o object) object {
	if c.audio == nil {
		c.audio = map[kv.Blob]int{}
	}
	if o.File == "" {
		c.audio[o.blob()] = len(c.objects)
	} else if last := len(c.objects) - 1; last >= 0 && c.objects[last].File == o.File && o.Offset == 0 {
		o.Offset = c.objects[last].end()
	}
	c.objects = append(c.objects, o)
	return o
}

func (c *contents) open(name string) (io.Reader, error) {
	if c.entries[name] == nil {
		return nil, damaged("it holds no %s", name)
	}
	return c.key.open(rewound(c.entries[name]))
}

// eachLine decodes and checks the lines of a part.
func eachLine[T interface{ check() error }](c *contents, part string, fn func(T) error) error {
	r, err := c.open(part)
	if err != nil {
		return unreadableError{err}
	}
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxLine)
	for lines.Scan() {
		var v T
		err := json.Unmarshal(lines.Bytes(), &v)
		if err = cmp.Or(err, v.check()); err != nil && lines.Err() != nil {
			break // the line is cut off
		} else if err != nil {
			return damaged("%s: %w", part, err)
		}
		if err := fn(v); err != nil {
			return err
		}
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return damaged("%s: %w", part, err)
	case err != nil:
		return unreadableError{damaged("%s: %w", part, err)}
	}
	return nil
}

// eachKey passes the mailboxes and attendants.
func (c *contents) eachKey(fn func(savedKey) error) error {
	if err := eachLine(c, voicemailName, fn); !c.truncated || !isUnreadable(err) {
		return err
	}
	return nil
}

// read returns the content of an object, if that fits its name.
func (c *contents) read(o object) ([]byte, error) {
	data := make([]byte, o.Size)
	r, err := c.open(o.Name)
	if err == nil {
		_, err = io.ReadFull(r, data)
	}
	if err != nil || c.key.objectName(data) != o.Name {
		return nil, damaged("%s is missing or altered", o.Name)
	}
	return data, nil
}

// recording returns the object of a Blob; false if the backup lacks it.
func (c *contents) recording(b kv.Blob) (object, bool) {
	i, listed := c.audio[b]
	if !listed {
		return object{}, false
	}
	return c.objects[i], c.entries[c.objects[i].Name] != nil
}

// usable returns the records that have not expired, less the messages and greetings whose audio
// the backup lacks. An attendant works without its prompts.
func (c *contents) usable(s savedKey, now time.Time) (records []kv.Record) {
	lacking := func(ref kv.Ref) bool {
		_, ok := c.recording(ref.Blob)
		return !ok
	}
	for _, saved := range s.Records {
		r := []kv.Record{{Name: saved.Name, Value: saved.Value}}
		if !saved.Expires.IsZero() {
			if r[0].TTL = saved.Expires.Sub(now); r[0].TTL <= 0 {
				continue
			}
		}
		if attendant.Exists(r) || !slices.ContainsFunc(mediaserver.Blobs(r), lacking) {
			records = append(records, r...)
		}
	}
	return records
}

// callFiles returns the pieces of each file of call records, less those that are missing.
func (c *contents) callFiles() (files [][]object) {
	var name string
	for _, o := range c.objects {
		switch {
		case o.File == "" || c.entries[o.Name] == nil:
		case o.File != name:
			files, name = append(files, []object{o}), o.File
		default:
			files[len(files)-1] = append(files[len(files)-1], o)
		}
	}
	return files
}

// count returns what the backup holds, and how many of its messages have expired by now.
func (c *contents) count(now time.Time) (n api.BackupContents, expired int, err error) {
	for b := range c.audio {
		if _, ok := c.recording(b); ok {
			n.AudioBytes += int64(b.Size)
		}
	}
	var last object
	for _, o := range slices.Concat(c.callFiles()...) {
		if o.Offset > 0 && (o.File != last.File || o.Offset != last.end()) {
			o.Records-- // the beginning of the first is missing
		}
		last = o
		if (replica.File{Name: o.File}).Missed() {
			n.MissedCallRecords += o.Records
		} else {
			n.CallRecords += o.Records
		}
	}
	err = c.eachKey(func(s savedKey) error {
		records := c.usable(s, time.Time{})
		mailboxes, messages, greetings := voicemail.Tally(records)
		_, left, _ := voicemail.Tally(c.usable(s, now))
		n.Mailboxes, n.Messages, n.Greetings, expired = n.Mailboxes+mailboxes, n.Messages+messages, n.Greetings+greetings, expired+messages-left
		if attendant.Exists(records) {
			n.Attendants++
		}
		return nil
	})
	return n, expired, err
}

func sizeOf(objects []object) (size int64) {
	for _, o := range objects {
		size += int64(o.Size)
	}
	return size
}
