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

// scan reads the headers of a backup. After an error it returns the entries before the damage.
func scan(f io.ReaderAt, size int64) (entries, error) {
	all, in := entries{}, io.NewSectionReader(f, 0, size)
	for t := tar.NewReader(in); ; {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return all, damaged("%w", err)
		}
		at, _ := in.Seek(0, io.SeekCurrent) // cannot fail
		if h.Typeflag != tar.TypeReg || !entryName.MatchString(h.Name) || all[h.Name] != nil || h.Size > size-at || len(all) > maxEntries {
			return all, damaged("it has the unexpected entry %.60q of %d bytes", h.Name, h.Size)
		}
		all[h.Name] = io.NewSectionReader(f, at, h.Size)
	}
}

// openFiles are the backups in which entries lie.
type openFiles []*os.File

// scan opens a backup until close, and verifies nothing.
func (o *openFiles) scan(path string) (entries, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	*o = append(*o, f)
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	return scan(f, info.Size())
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
	offset := func(name string) int64 {
		_, at, _ := all[name].Outer()
		return at
	}
	for _, name := range slices.SortedFunc(maps.Keys(all), func(a, b string) int { return cmp.Compare(offset(a), offset(b)) }) {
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
