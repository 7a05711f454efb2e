package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"bellwether/media/mediaserver"
)

// Damage costs the parts that it touches. Only the manifest, the cluster state or ring, and the
// node's files are essential.

// maxNamed bounds the lines of Lacks about damage.
const maxNamed = 20

// unreadableError says that a part is missing or cannot be decrypted to its end. What was read
// before is authentic.
type unreadableError struct{ error }

func (e unreadableError) Unwrap() error { return e.error }

func isUnreadable(err error) bool {
	_, ok := errors.AsType[unreadableError](err)
	return ok
}

// essential returns the error for a part without which nothing is restored. An altered part may
// look like one with another key, so its checksum decides.
func (b *Backup) essential(part, what string, err error) error {
	if err == nil || b.Damaged == nil || errors.Is(err, ErrKey) && b.unaltered(part) {
		return err
	}
	return damaged("%s (%s) is truncated or altered", what, part)
}

func (b *Backup) unaltered(part string) bool {
	sum := sha256.New()
	_, err := io.Copy(sum, rewound(b.contents.entries[part]))
	return err == nil && slices.ContainsFunc(b.Manifest.Parts, func(p Part) bool { return p.SHA256 == hex.EncodeToString(sum.Sum(nil)) })
}

// checkManifest compares the manifest with the parts, since only the checksum of the whole file covers it.
func (b *Backup) checkManifest() error {
	m, agrees := b.Manifest, true
	if b.State != nil && (m.ClusterID == "" || m.ClusterID != b.State.ClusterID()) {
		return damaged("its cluster was not bootstrapped, or does not match its manifest")
	}
	if b.Damaged == nil {
		return nil
	}
	if b.State != nil {
		is := describe(b.State)
		agrees = m.Cluster == is.Cluster && m.Index == is.Index && m.Nodes == is.Nodes && m.Workers == is.Workers && m.Subscribers == is.Subscribers
	}
	if !agrees || m.Node == "" || m.Made.IsZero() || m.Format < Format && b.contents.entries[voicemailName] != nil {
		return damaged("its manifest is altered")
	}
	return nil
}

// Warning says what the damage of a backup costs; "" if it has none.
func (b *Backup) Warning() string {
	switch {
	case b.Damaged == nil:
		return ""
	case b.lossy || b.Unresolved != nil:
		return b.Damaged.Error()
	}
	return b.Damaged.Error() + "; no mailbox, recording or call record is lost by that"
}

// writeObject writes the content of an object, and then its line of the index, which a
// truncated backup lacks. Releases up to 0.2.0 neither write nor read that line.
func writeObject(w io.Writer, o object, data []byte) error {
	line, err := json.Marshal(o)
	if err == nil {
		_, err = io.Copy(w, io.MultiReader(bytes.NewReader(data), bytes.NewReader(append([]byte{'\n'}, line...))))
	}
	return err
}

// rebuildIndex lists the objects that describe themselves, unless more were read of the index.
func (c *contents) rebuildIndex(ctx context.Context) error {
	rebuilt := contents{key: c.key, entries: c.entries}
	for _, name := range c.entries.inOrder() {
		if err := ctx.Err(); err != nil {
			return err
		}
		if o, ok := c.describe(name); ok {
			rebuilt.list(o)
		}
	}
	if len(rebuilt.objects) > len(c.objects) {
		*c = rebuilt
	}
	return nil
}

func (c *contents) describe(name string) (o object, ok bool) {
	r, err := c.open(name)
	if err != nil || !isObject(name) {
		return o, false
	}
	data, err := io.ReadAll(io.LimitReader(r, maxObject+maxKeyName))
	end := bytes.LastIndexByte(data, '\n')
	err = cmp.Or(err, json.Unmarshal(data[end+1:], &o))
	return o, err == nil && o.check() == nil && o.Name == name && o.Size == end
}

// losses names what the damage has cost: the objects lost, without an index those that are not
// listed, and the mailboxes that cannot be read.
func (b *Backup) losses(lost []object, indexed bool) (lines []string, err error) {
	c, names := &b.contents, map[string]bool{}
	for _, o := range lost {
		if names[o.Name] = true; o.File != "" {
			lines = append(lines, fmt.Sprintf("%d of the call records in %s (damaged)", o.Records, o.File))
		}
	}
	keys := 0
	err = eachLine(c, voicemailName, func(s savedKey) error {
		keys++
		var messages, prompts int
		for _, ref := range mediaserver.Blobs(s.all()) {
			switch i, listed := c.audio[ref.Blob]; {
			case listed && !names[c.objects[i].Name], !listed && indexed:
			case ref.TTL == 0:
				prompts++
			default:
				messages++
			}
		}
		if messages > 0 {
			lines = append(lines, fmt.Sprintf("%d of the messages of %s (damaged)", messages, s.Key))
		}
		if prompts > 0 {
			lines = append(lines, fmt.Sprintf("%d of the greetings and prompts of %s (damaged)", prompts, s.Key))
		}
		return nil
	})
	if len(lines) > maxNamed {
		lines = append(lines[:maxNamed], fmt.Sprintf("%d more such parts", len(lines)-maxNamed))
	}
	unlisted := b.Manifest.Contents.CallRecords + b.Manifest.Contents.MissedCallRecords
	for _, o := range c.objects {
		unlisted -= o.Records
	}
	if !indexed && unlisted > 0 {
		lines = append(lines, fmt.Sprintf("%d of the call records (%s is damaged)", unlisted, indexName))
	}
	if c.truncated = isUnreadable(err); c.truncated {
		return append(lines, fmt.Sprintf("mailboxes and attendants, except for the first %d (%s is damaged)", keys, voicemailName)), nil
	}
	return lines, err
}
