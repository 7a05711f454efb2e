package backup

import (
	"cmp"
	"context"
	"io"
	"maps"
	"os"
	"path/filepath"
	"time"

	"bellwether/appliance/sys/durable"
)

// prune removes all but the last 14 backups of an occasion, and takes out of the earlier ones
// the objects that newest has. So a backup depends only on later ones, which outlast it.
// The last complete backup stays as it is, and so does the file inUse.
func prune(ctx context.Context, disk Disk, occasion, newest, inUse string) error {
	all, failed := listOf(filepath.Dir(newest), occasion)
	complete := ""
	for _, b := range all {
		if b.Error == "" && len(b.Contents.Lacks) == 0 && !b.Incremental {
			complete = b.File
		}
	}
	var open openFiles
	defer open.close()
	later, err := open.scan(ctx, newest)
	if err != nil {
		return err
	}
	for i, b := range all {
		switch {
		case b.File == newest, b.File == complete, b.File == inUse:
		case i < len(all)-kept:
			failed = cmp.Or(failed, os.Remove(b.File))
		case b.Error == "":
			failed = cmp.Or(failed, makeIncremental(ctx, disk, b, later))
		}
	}
	return failed
}

// makeIncremental rewrites a backup without the objects of a later one.
func makeIncremental(ctx context.Context, disk Disk, b Listed, later entries) error {
	var open openFiles
	defer open.close()
	own, err := open.scan(ctx, b.File)
	before := len(own)
	maps.DeleteFunc(own, func(name string, _ *io.SectionReader) bool { return isObject(name) && later[name] != nil })
	if err != nil || len(own) == before {
		return nil // a damaged backup stays as it is
	}
	b.Incremental = true
	return durable.Replace(b.File, 0o600, durable.Seekable(func(f *os.File) error {
		err := writeArchive(ctx, f, disk, &b.Manifest, func(w *archiveWriter) error { return w.copyAll(own, &meter{ctx: ctx}) })
		return cmp.Or(err, os.Chtimes(f.Name(), time.Time{}, b.Made)) // scripts find the newest backup by its time
	}))
}
