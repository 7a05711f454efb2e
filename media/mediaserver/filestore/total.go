package filestore

import "bellwether/media/mediaserver/kv"

// total is the audio of a Store's entries, on whichever disks. Each sync counts it anew.
type total struct {
	files int
	bytes int64
}

func (t *total) add(b kv.Blob, files int) {
	t.files += files
	t.bytes += int64(files * b.Size)
}

func (s *Store) count(b kv.Blob, files int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.total.add(b, files)
}

func (s *Store) recount(entries map[kv.Blob]entry) {
	var t total
	for b, e := range entries {
		if !e.Deleted {
			t.add(b, 1)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.total = t
}

// used returns the files that count against the limit.
func (s *Store) used(view View) (files int, bytes int64) {
	if !view.sharded() {
		files, bytes, _ = s.node.dir.totals()
		return files, bytes
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.total.files, s.total.bytes
}
