package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"bellwether/appliance/sys/durable"
	"bellwether/controller/machine"
	"bellwether/controller/state"
	"bellwether/cscf/report/cdr/replica"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/voicemailworker"
)

// restoringSetting is "NODE FILE" until that node has loaded the voicemail of its staged file.
// A file that the cluster state does not name is never loaded.
const restoringSetting = voicemailworker.RestoringSetting

func stageDir(dataDir string) string { return filepath.Join(dataDir, "restore") }

// restoring returns the node that has voicemail to load, and its file.
func restoring(st *state.State) (node, file string) {
	value, _ := st.Setting(restoringSetting)
	node, file, _ = strings.Cut(value, " ")
	return node, filepath.Base(file)
}

// HasVoicemail reports whether a restore has mailboxes or attendants to load.
func (b Backup) HasVoicemail() bool {
	c := b.Manifest.Contents
	return c.Mailboxes+c.Messages+c.Attendants > 0
}

// stagedName is the same when a restore is repeated, and "" without voicemail.
func (b Backup) stagedName() string {
	if !b.HasVoicemail() {
		return ""
	}
	return filepath.Base(strings.TrimSuffix(b.contents.key.objectName(fmt.Append(nil, b.Manifest)), ".age")) + ".tar"
}

// stage puts the voicemail where the node loads it from, and adds the call records to those that
// the node has. undo removes a staged file that is new.
func (b Backup) stage(ctx context.Context, to Target) (undo func(), err error) {
	dir, audio := stageDir(to.DataDir), b.Manifest.Contents.AudioBytes
	file := filepath.Join(dir, b.stagedName())
	_, err = os.Lstat(file)
	fresh := b.HasVoicemail() && err != nil
	undo = func() { // the next restore removes what is left
		if fresh {
			_ = os.Remove(file)
		}
		_ = os.Remove(dir)
	}
	var calls [][]object
	var need int64
	if n, _ := b.State.Node(to.Node); !n.Witness() {
		calls = b.contents.callFiles()
		need = b.newAudio(to.DataDir) + max(0, sizeOf(slices.Concat(calls...))-used(to.DataDir, replica.OwnDir, replica.MissedDir, replica.CopiesDir))
	}
	if fresh {
		need += audio
	}
	if err := cmp.Or(durable.RemoveTemp(dir), to.Disk.check(to.DataDir, need)); err != nil {
		return undo, err
	}
	progress := to.Progress.begin(ctx, "restored", audio+sizeOf(slices.Concat(calls...)))
	if b.HasVoicemail() {
		if err := b.stageVoicemail(ctx, file, to.Disk, progress); err != nil {
			return undo, err
		}
	}
	store := replica.NewStore(to.DataDir, to.Node)
	for _, pieces := range calls {
		if err := store.Restore(pieces[0].File, io.TeeReader(&pieceReader{contents: &b.contents, left: pieces}, progress)); err != nil {
			return undo, err
		}
	}
	return undo, nil
}

// newAudio returns the bytes of the recordings that a node does not have.
func (b Backup) newAudio(dataDir string) (size int64) {
	dir := filestore.OpenDir(machine.Machine{}, filepath.Join(dataDir, filestore.Folder))
	for blob := range b.contents.audio {
		if _, ok := b.contents.recording(blob); ok && !dir.Has(blob) {
			size += int64(blob.Size)
		}
	}
	return size
}

// used returns the bytes in folders of the data directory. A restore needs no second copy of them.
func used(dataDir string, folders ...string) (size int64) {
	for _, folder := range folders {
		all, _ := os.ReadDir(filepath.Join(dataDir, folder))
		for _, e := range all {
			if info, err := e.Info(); err == nil {
				size += info.Size()
			}
		}
	}
	return size
}

func (b Backup) stageVoicemail(ctx context.Context, file string, disk Disk, progress *meter) error {
	if intact(ctx, file) {
		return progress.add(int(b.Manifest.Contents.AudioBytes))
	}
	c := &b.contents
	wanted := entries{}
	var index contents
	for _, o := range c.objects {
		if o.File == "" && c.entries[o.Name] != nil {
			wanted[o.Name] = c.entries[o.Name]
			index.list(o)
		}
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return durable.Replace(file, 0o600, durable.Seekable(func(f *os.File) error {
		return writeArchive(ctx, f, disk, &Manifest{Format: Format, Made: b.Manifest.Made}, func(w *archiveWriter) error {
			keys := func(to io.Writer) error {
				return c.eachKey(func(s savedKey) error { return json.NewEncoder(to).Encode(s) })
			}
			return cmp.Or(w.addPart(voicemailName, c.key, keys), w.addPart(indexName, c.key, index.saveIndex), w.copyAll(wanted, progress))
		})
	}))
}

func intact(ctx context.Context, file string) bool {
	f, err := os.Open(file)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	info, err := f.Stat()
	return err == nil && whole(f, info.Size(), &meter{ctx: ctx}) == nil
}

// unstage removes what earlier restores have staged, but for the file keep. It stays in the data
// directory, whatever links the node's user has put there for root.
func unstage(dataDir, keep string) error {
	root, err := os.OpenRoot(dataDir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	dir := stageDir("")
	if keep == "" {
		return root.RemoveAll(dir)
	}
	all, err := fs.ReadDir(root.FS(), dir)
	for _, e := range all {
		if e.Name() != keep {
			err = errors.Join(err, root.Remove(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// pieceReader reads the pieces of a file of call records, less the lines that a missing piece has cut.
type pieceReader struct {
	contents *contents
	left     []object
	piece    bytes.Reader
	offset   int64 // after piece
}

func (r *pieceReader) Read(p []byte) (int, error) {
	for r.piece.Len() == 0 && len(r.left) > 0 {
		data, err := r.contents.read(r.left[0])
		if err != nil {
			return 0, err
		}
		if r.left[0].Offset != r.offset {
			_, data, _ = bytes.Cut(data, []byte{'\n'})
		}
		r.offset, r.left = r.left[0].end(), r.left[1:]
		if len(r.left) == 0 || r.left[0].Offset != r.offset {
			data = data[:bytes.LastIndexByte(data, '\n')+1]
		}
		r.piece.Reset(data)
	}
	return r.piece.Read(p)
}
