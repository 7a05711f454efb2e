package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/report/cdr/replica"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
)

const (
	keysPerPage = 5000
	// pieceSize cuts a file of call records. A file only grows, so backups share its earlier pieces.
	pieceSize = 1 << 20
)

// Store is what a backup and a restore need of a kv.Store.
type Store interface {
	kv.Records
	ReadBlob(ctx context.Context, b kv.Blob) ([]byte, error)
	WriteBlob(ctx context.Context, id string, data []byte, ttl time.Duration) error
}

// CallRecords are the files of a replica.Catalog.
type CallRecords struct {
	Files   []replica.File
	Missing []string // nodes
	Open    func(context.Context, replica.File) io.Reader
}

// Source is what a backup holds beside the cluster state, and how it is written.
type Source struct {
	Voicemail   Store // nil: there is none
	CallRecords CallRecords
	Lacks       []string // what is known to be missing

	Previous string // a backup whose recordings need not be fetched again; may be ""
	Limit    int64  // bytes of audio and call records; a part that exceeds it is left out. 0: none
	Disk     Disk
	Progress Progress
}

// recording is audio to which the records of a key refer.
type recording struct {
	key string
	kv.Ref
}

// collector copies a Source into a backup. What it cannot fetch goes into Lacks; its errors are
// those of writing.
type collector struct {
	Source
	contents
	archive  *archiveWriter
	previous contents
	progress *meter

	prompts, messages []recording // prompts include greetings
}

func collect(ctx context.Context, w *archiveWriter, key Key, src Source) (err error) {
	c := &collector{Source: src, key: key, entries: w.written, archive: w, progress: src.Progress.begin(ctx, "written", 0)}
	var open openFiles
	defer open.close()
	earlier, _ := open.scan(ctx, src.Previous) // what cannot be read there is fetched
	c.previous, _ = readContents(earlier, key)

	if err := w.addPart(voicemailName, key, func(to io.Writer) error { return c.saveKeys(ctx, json.NewEncoder(to)) }); err != nil {
		return err
	}
	c.applyLimit()
	if err := w.out.expect(c.progress.total); err != nil {
		return err
	}
	if err := c.saveAudio(ctx); err != nil {
		return err
	}
	if err := c.saveCallRecords(ctx); err != nil {
		return err
	}
	if err := w.addPart(indexName, key, c.saveIndex); err != nil {
		return err
	}
	w.manifest.Contents, _, err = c.count(time.Now())
	w.manifest.Contents.Lacks = c.Lacks
	return err
}

// lack notes a missing part. The text is not encrypted, so it names no user.
func (c *collector) lack(format string, args ...any) {
	c.Lacks = append(c.Lacks, fmt.Sprintf("%.240s", fmt.Sprintf(format, args...)))
}

func (c *collector) saveKeys(ctx context.Context, to *json.Encoder) error {
	if c.Voicemail == nil {
		return nil
	}
	for after := ""; ; {
		keys, err := c.Voicemail.Keys(ctx, after, keysPerPage)
		for _, after = range keys {
			var records []kv.Record
			if records, err = c.Voicemail.Get(ctx, after); err != nil {
				break
			}
			if err := to.Encode(saveKey(after, records, time.Now())); err != nil {
				return err
			}
			for _, ref := range mediaserver.Blobs(records) {
				if ref.TTL == 0 {
					c.prompts = append(c.prompts, recording{after, ref})
				} else {
					c.messages = append(c.messages, recording{after, ref})
				}
			}
		}
		if err != nil {
			c.lack("mailboxes and attendants: %v", err)
		}
		if err != nil || len(keys) == 0 {
			return nil
		}
	}
}

// applyLimit drops the parts that do not fit, and adds the others to the total of the progress.
func (c *collector) applyLimit() {
	fits := func(what string, size int64) bool {
		if c.Limit > 0 && c.progress.total+size > c.Limit {
			c.lack("%s: the disk has too little free space for %d MB", what, megabytes(size))
			return false
		}
		c.progress.total += size
		return true
	}
	size := func(all []recording) (n int64) {
		for _, r := range all {
			n += int64(r.Size)
		}
		return n
	}
	if !fits("greetings and prompts", size(c.prompts)) {
		c.prompts = nil
	}
	if !fits("messages", size(c.messages)) {
		c.messages = nil
	}
	var calls int64
	for _, f := range c.CallRecords.Files {
		calls += f.Size
	}
	if !fits("call records", calls) {
		c.CallRecords = CallRecords{}
	}
}

func (c *collector) saveAudio(ctx context.Context) error {
	all, lacking := slices.Concat(c.prompts, c.messages), 0
	var cause error
	for _, r := range all {
		data, err := c.fetch(ctx, r.Blob, cause)
		switch {
		case err == nil:
			if err := c.save(object{Audio: r.ID}, data); err != nil {
				return err
			}
		case errors.Is(err, kv.ErrIncomplete) && c.deleted(ctx, r):
		default:
			lacking, cause = lacking+1, err
		}
	}
	if lacking > 0 {
		c.lack("%d of %d recordings: %v", lacking, len(all), cause)
	}
	return nil
}

// fetch does not ask a store again that has failed with last.
func (c *collector) fetch(ctx context.Context, b kv.Blob, last error) ([]byte, error) {
	if o, ok := c.previous.recording(b); ok {
		if data, err := c.previous.read(o); err == nil {
			return data, nil
		}
	}
	if last != nil && !errors.Is(last, kv.ErrIncomplete) {
		return nil, last
	}
	return c.Voicemail.ReadBlob(ctx, b)
}

// deleted reports whether a message was deleted after its mailbox was saved.
func (c *collector) deleted(ctx context.Context, r recording) bool {
	records, err := c.Voicemail.Get(ctx, r.key)
	return err == nil && r.TTL != 0 && !slices.ContainsFunc(mediaserver.Blobs(records), func(ref kv.Ref) bool { return ref.Blob == r.Blob })
}

func (c *collector) saveCallRecords(ctx context.Context) error {
	calls, lacking := c.CallRecords, 0
	if len(calls.Missing) > 0 {
		c.lack("call records of %s: down", strings.Join(calls.Missing, ", "))
	}
	var cause error
	for _, f := range calls.Files {
		r, buffer := calls.Open(ctx, f), make([]byte, min(f.Size, pieceSize))
		for left := f.Size; left > 0; left -= pieceSize {
			piece := buffer[:min(left, pieceSize)]
			if _, err := io.ReadFull(r, piece); err != nil {
				lacking, cause = lacking+1, err
				break
			}
			if err := c.save(object{File: f.Name, Records: bytes.Count(piece, []byte{'\n'})}, piece); err != nil {
				return err
			}
		}
	}
	if lacking > 0 {
		c.lack("%d of %d files of call records: %v", lacking, len(calls.Files), cause)
	}
	return nil
}

// save lists an object, and writes its content unless another object has the same.
func (c *collector) save(o object, data []byte) error {
	o.Name, o.Size = c.key.objectName(data), len(data)
	o = c.list(o)
	if err := c.progress.add(o.Size); err != nil || c.entries[o.Name] != nil {
		return err
	}
	return c.archive.add(o.Name, func(to io.Writer) error {
		return c.key.seal(to, func(w io.Writer) error { return writeObject(w, o, data) })
	})
}

func (c *contents) saveIndex(w io.Writer) error {
	to := json.NewEncoder(w)
	for _, o := range c.objects {
		if err := to.Encode(o); err != nil {
			return err
		}
	}
	return nil
}
