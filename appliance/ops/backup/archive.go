package backup

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
)

const (
	tarBlock     = 512
	manifestRoom = 8 * tarBlock // the manifest comes first, and is written last
	maxEntries   = 2 << 20
)

var entryName = regexp.MustCompile(`^(manifest\.json|sha256|(state|ring|node|voicemail|index|objects/[0-9a-f]{32})\.age)$`)

// entries are the files of a tar by name, still encrypted.
type entries map[string]*io.SectionReader

// scan reads the headers of a backup. With an error it still returns the entries that it finds.
func scan(f io.ReaderAt, size int64) (all entries, damage error) {
	all = entries{}
	for at := int64(0); at < size; {
		in := io.NewSectionReader(f, at, size-at)
		h, err := tar.NewReader(in).Next()
		if err != nil { // the next header is at the start of a block
			if at += tarBlock; damage == nil && !errors.Is(err, io.EOF) {
				damage = damaged("%w", err)
			}
			continue
		}
		header, _ := in.Seek(0, io.SeekCurrent) // cannot fail
		at += header
		if h.Typeflag != tar.TypeReg || !entryName.MatchString(h.Name) || all[h.Name] != nil || len(all) > maxEntries {
			return all, damaged("it has the unexpected entry %.60q of %d bytes", h.Name, h.Size)
		}
		if all[h.Name] = io.NewSectionReader(f, at, min(h.Size, size-at)); h.Size > size-at {
			return all, damaged("it ends in %s", h.Name)
		}
		at += h.Size + -h.Size&(tarBlock-1)
	}
	return all, damage
}

// inOrder returns the names in the order in which the entries lie in their files.
func (all entries) inOrder() []string {
	offset := func(name string) int64 {
		_, at, _ := all[name].Outer()
		return at
	}
	return slices.SortedFunc(maps.Keys(all), func(a, b string) int { return cmp.Compare(offset(a), offset(b)) })
}

// openFiles are the backups in which entries lie.
type openFiles []*os.File

// scan opens a backup until close, and verifies nothing.
func (o *openFiles) scan(ctx context.Context, path string) (entries, error) {
	f, err := o.open(ctx, path, nil)
	if err != nil {
		return nil, err
	}
	return scan(f, f.Size())
}

func (o *openFiles) close() {
	for _, f := range *o {
		_ = f.Close() // it was only read
	}
	*o = nil
}

func rewound(r *io.SectionReader) io.Reader { return io.NewSectionReader(r, 0, r.Size()) }

// archiveWriter writes a backup in one pass. It fills in each header when the size is known.
type archiveWriter struct {
	out      *diskWriter
	manifest *Manifest
	written  entries
}

// writeArchive writes the entries that fill adds, then m as it is by then, and the checksum.
func writeArchive(ctx context.Context, f *os.File, disk Disk, m *Manifest, fill func(*archiveWriter) error) error {
	w := &archiveWriter{out: &diskWriter{ctx: ctx, file: f, disk: disk}, manifest: m, written: entries{}}
	if err := w.copy(manifestName, bytes.NewReader(bytes.Repeat([]byte{' '}, manifestRoom))); err != nil {
		return err
	}
	if err := fill(w); err != nil {
		return err
	}
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil || len(text) > manifestRoom {
		return cmp.Or(err, fmt.Errorf("the manifest has %d bytes", len(text)))
	}
	if _, err := f.WriteAt(text, tarBlock); err != nil {
		return err
	}
	sum := sha256.New()
	if _, err := io.Copy(io.MultiWriter(sum, &meter{ctx: ctx}), io.NewSectionReader(f, 0, w.out.size)); err != nil {
		return err
	}
	_, err = w.out.Write(ending(sum))
	return err
}

func (w *archiveWriter) add(name string, write func(io.Writer) error) error {
	if len(w.written) == maxEntries {
		return fmt.Errorf("a backup holds at most %d recordings", maxEntries)
	}
	var zeros [tarBlock]byte
	if _, err := w.out.Write(zeros[:]); err != nil {
		return err
	}
	start := w.out.size
	if err := write(w.out); err != nil {
		return err
	}
	size := w.out.size - start
	if _, err := w.out.Write(zeros[:-size&(tarBlock-1)]); err != nil {
		return err
	}
	w.written[name] = io.NewSectionReader(w.out.file, start, size)
	// In GNU format a header is one block, whatever the size and the time.
	return tar.NewWriter(io.NewOffsetWriter(w.out.file, start-tarBlock)).
		WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: size, ModTime: w.manifest.Made, Format: tar.FormatGNU})
}

func (w *archiveWriter) copy(name string, from io.Reader) error {
	return w.add(name, func(to io.Writer) error {
		_, err := io.Copy(to, from)
		return err
	})
}

// copyAll copies the entries of other backups, in the order in which they lie there.
func (w *archiveWriter) copyAll(all entries, progress *meter) error {
	for _, name := range all.inOrder() {
		if name == manifestName || name == sumName {
			continue
		}
		if err := w.copy(name, io.TeeReader(rewound(all[name]), progress)); err != nil {
			return err
		}
	}
	return nil
}

// addPart encrypts an entry, and lists it in the manifest.
func (w *archiveWriter) addPart(name string, key Key, write func(io.Writer) error) error {
	sum := sha256.New()
	err := w.add(name, func(to io.Writer) error { return key.seal(io.MultiWriter(to, sum), write) })
	if err == nil {
		w.manifest.Parts = append(w.manifest.Parts, Part{name, w.written[name].Size(), hex.EncodeToString(sum.Sum(nil))})
	}
	return err
}
