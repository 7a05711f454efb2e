package p2p

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAPNWithAShortenedJournalGetsItsRecordsBack(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 2, "1001", "1002")
		ring[1].stop()
		dir := filepath.Join(ring[1].Dir, journalDir)
		const segment = "journal-0000000000000001"
		must(t, os.Truncate(filepath.Join(dir, segment), 60))
		back := start(t, ring[1].Dir, nil)
		_, err := os.Stat(filepath.Join(dir, "damaged-"+segment))
		must(t, err)
		newPhone(t, "1001", back, true).register(200)
		newPhone(t, "1002", back, true).register(200)
	})
}
