package replica

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
)

// MissedService is the name under which a worker process takes a line of a cdr.Missed. It
// replies when that is stored.
const MissedService = "missed"

// missedSuffix ends the name of a file of missed web calls.
const missedSuffix = ".missed"

// Missed reports whether the lines of f are cdr.Missed, not cdr.Record.
func (f File) Missed() bool { return strings.HasSuffix(f.Name, missedSuffix) }

// series returns the end of the name that tells the two kinds of file apart.
func (f File) series() string {
	if f.Missed() {
		return missedSuffix
	}
	return ""
}

// MissedBytes returns the size of the node's own file of missed web calls of a day.
func (s *Store) MissedBytes(day time.Time) int64 {
	info, err := os.Stat(s.path(ownFile(day, missedSuffix)))
	if err != nil {
		return 0
	}
	return info.Size()
}

// NewMissedCatalog is NewCatalog of only the files of missed web calls.
func NewMissedCatalog(ctx context.Context, st *state.State, current bool, call Call) *Catalog {
	return newCatalog(ctx, clusterNodes{st}, current, call, Request{Op: opFiles, Missed: true})
}

// Extends reports whether f, one of Files, is known to begin with all that it had earlier.
func (c *Catalog) Extends(ctx context.Context, f, earlier File) bool {
	if f.Size <= earlier.Size {
		return f.Size == earlier.Size && f.Sum == earlier.Sum
	}
	_, err := c.call.within(ctx, readTimeout, c.holder(f), Request{Op: opRead, File: earlier, Offset: earlier.Size})
	return err == nil
}

// holder returns a node that has all of one of Files.
func (c *Catalog) holder(f File) string {
	return c.Answered[slices.IndexFunc(c.Answered, func(n string) bool { return c.replies[n].Files[f.Name] == f })]
}
