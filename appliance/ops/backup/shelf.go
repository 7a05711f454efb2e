package backup

import (
	"archive/tar"
	"cmp"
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

// files lists those of a folder that end so, by name.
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

// Due reports whether the last readable nightly backup lies outside the time since three o'clock.
func Due(cfg *config.Config, now time.Time) bool {
	y, m, d := now.Add(-3 * time.Hour).Date()
	from, to := Name(cfg, Nightly, time.Date(y, m, d, 3, 0, 0, 0, now.Location())), Name(cfg, Nightly, now.Add(time.Hour))
	all, _ := listOf(Dir(cfg.Node.DataDir), Nightly) // making one says what is wrong
	all = slices.DeleteFunc(all, func(b Listed) bool { return b.Error != "" })
	return len(all) == 0 || all[len(all)-1].File < from || all[len(all)-1].File > to
}

// Listed is a file and what it says of itself.
type Listed struct {
	File  string `json:"file"`
	Bytes int64  `json:"bytes"`
	Manifest
	Error string `json:"error,omitempty"`
}

// List lists the backups of a folder, in the order in which they were made. It takes no key,
// and verifies nothing.
func List(dir string) ([]Listed, error) {
	names, err := files(dir, backupSuffixes...)
	all := make([]Listed, len(names))
	for i, name := range names {
		var err error
		if all[i], err = readListed(name); err != nil {
			all[i].Error = err.Error()
		}
	}
	sortAsMade(all)
	return all, err
}

// sortAsMade sorts backups that are in the order of their names. One whose manifest cannot be
// read stays behind its neighbour.
func sortAsMade(all []Listed) {
	place := map[string]uint64{}
	for i, b := range all {
		if place[b.File] = b.Serial; b.Error != "" && b.Serial == 0 && i > 0 {
			place[b.File] = place[all[i-1].File]
		}
	}
	slices.SortStableFunc(all, func(a, b Listed) int { return cmp.Compare(place[a.File], place[b.File]) })
}

// listOf is List for the automatic backups of one occasion.
func listOf(dir, occasion string) ([]Listed, error) {
	all, err := List(dir)
	return slices.DeleteFunc(all, func(b Listed) bool { return !strings.HasSuffix(b.File, "-"+occasion+".tar") }), err
}

func nextSerial(dir string) (serial uint64) {
	all, _ := List(dir) // writing there says what is wrong
	for _, b := range all {
		serial = max(serial, b.Serial)
	}
	return serial + 1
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
