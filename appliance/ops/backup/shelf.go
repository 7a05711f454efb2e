package backup

import (
	"archive/tar"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/config"
)

const (
	// Nightly is the occasion of the backup that a node makes after three o'clock.
	Nightly = "nightly"
	kept    = 14 // of an occasion
)

// Dir is where a node keeps backups.
func Dir(dataDir string) string { return filepath.Join(dataDir, "backups") }

// Name is that of a new backup there. One without an occasion is never removed.
func Name(cfg *config.Config, occasion string, now time.Time) string {
	return filepath.Join(Dir(cfg.Node.DataDir), strings.TrimSuffix(now.UTC().Format("20060102T150405.000-")+occasion, "-")+".tar")
}

// files lists those of a folder that end so, the oldest first.
func files(dir string, suffixes ...string) (all []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if e.Type().IsRegular() && slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix(e.Name(), s) }) {
			all = append(all, filepath.Join(dir, e.Name()))
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return all, err
}

// Due reports whether there has been no nightly backup since it was last three o'clock.
func Due(cfg *config.Config, now time.Time) bool {
	y, m, d := now.Add(-3 * time.Hour).Date()
	from, to := Name(cfg, Nightly, time.Date(y, m, d, 3, 0, 0, 0, now.Location())), Name(cfg, Nightly, now.Add(time.Hour))
	all, _ := files(Dir(cfg.Node.DataDir), "-"+Nightly+".tar") // making one says what is wrong
	return !slices.ContainsFunc(all, func(name string) bool { return from <= name && name <= to })
}

// Listed is a file and what it says of itself.
type Listed struct {
	File  string `json:"file"`
	Bytes int64  `json:"bytes"`
	Manifest
	Error string `json:"error,omitempty"`
}

// List lists the backups of a folder. It takes no key, and verifies nothing.
func List(dir string) ([]Listed, error) {
	names, err := files(dir, backupSuffixes...)
	all := make([]Listed, len(names))
	for i, name := range names {
		var err error
		if all[i], err = readListed(name); err != nil {
			all[i].Error = err.Error()
		}
	}
	return all, err
}

func readListed(name string) (Listed, error) {
	b := Listed{File: name}
	f, err := os.Open(name)
	if err != nil {
		return b, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil {
		b.Bytes = info.Size()
	}
	r, compressed := gunzip(f)
	if !compressed {
		r = f
	}
	b.Manifest, err = manifest(tar.NewReader(r))
	return b, err
}
