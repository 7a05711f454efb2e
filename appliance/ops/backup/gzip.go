package backup

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"

	"bellwether/appliance/sys/durable"
)

// backupSuffixes end the names of plain and of compressed backups.
var backupSuffixes = []string{".tar", ".tar.gz", ".tgz"}

// gunzip returns the content of a file in gzip format (RFC 1952), and false for any other.
func gunzip(f io.ReaderAt) (io.Reader, bool) {
	z, err := gzip.NewReader(io.NewSectionReader(f, 0, math.MaxInt64))
	return z, err == nil
}

// open opens a backup until close. A compressed one is unpacked into a file without a name, as
// far as it can be. Its parts stay encrypted there.
func (o *openFiles) open(ctx context.Context, path string, progress Progress) (*io.SectionReader, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	*o = append(*o, f)
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	z, compressed := gunzip(f)
	if !compressed {
		return io.NewSectionReader(f, 0, info.Size()), nil
	}
	if _, err := manifest(tar.NewReader(z)); err != nil {
		return nil, err
	}
	for _, dir := range []string{filepath.Dir(path), cmp.Or(os.Getenv("TMPDIR"), "/var/tmp")} { // /tmp may be memory
		var unpacked *io.SectionReader
		z, _ = gunzip(f)
		if unpacked, err = o.unpack(dir, z, progress.begin(ctx, "unpacked", info.Size())); err == nil {
			return unpacked, nil
		}
	}
	return nil, fmt.Errorf("unpack %s: %w; set TMPDIR to a folder with room for it", path, err)
}

// unpack copies what can be read of z. The checksum of the backup shows what could not.
func (o *openFiles) unpack(dir string, z io.Reader, progress *meter) (*io.SectionReader, error) {
	f, err := os.CreateTemp(dir, durable.TempPrefix)
	if err != nil {
		return nil, err
	}
	w := &diskWriter{ctx: progress.ctx, file: f}
	if err = os.Remove(f.Name()); err == nil {
		_, err = io.Copy(io.MultiWriter(w, progress), untilError{z})
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	*o = append(*o, f)
	return io.NewSectionReader(f, 0, w.size), nil
}

// untilError is a reader that ends at its first error.
type untilError struct{ io.Reader }

func (r untilError) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil {
		err = io.EOF
	}
	return n, err
}
