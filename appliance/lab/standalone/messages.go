package standalone

import (
	"bufio"
	"io"
	"math"
	"os"
	"path/filepath"

	"bellwether/cscf/report/cdr"
)

// messages follows a node's files of missed calls. Unlike the admin API, they can be read a
// last time when the node has stopped.
type messages map[string]int64 // bytes read, by file

// read reports the visitors' messages that are new.
func (m messages) read(dataDir string, report func(cdr.Missed)) {
	dir := filepath.Join(dataDir, "missed")
	files, _ := os.ReadDir(dir) // there may be none yet
	for _, file := range files {
		name := filepath.Join(dir, file.Name())
		f, err := os.Open(name)
		if err != nil {
			continue
		}
		lines := bufio.NewReader(io.NewSectionReader(f, m[name], math.MaxInt64))
		for line, err := lines.ReadBytes('\n'); err == nil; line, err = lines.ReadBytes('\n') {
			m[name] += int64(len(line))
			if entry, ok := cdr.ParseMissed(line); ok && entry.Kind == cdr.MissedMessage {
				report(entry)
			}
		}
		_ = f.Close()
	}
}
