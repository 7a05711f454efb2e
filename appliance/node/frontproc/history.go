package frontproc

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"bellwether/appliance/sys/durable"
	"bellwether/appliance/sys/smallfile"
	"bellwether/controller/machine"
)

// historyFiles is a folder of the data directory as monitor.Files.
type historyFiles struct {
	machine machine.Machine
	dir     string
}

func (p *Process) historyFiles() historyFiles {
	h := historyFiles{p.os, filepath.Join(p.cfg.Node.DataDir, "history")}
	files, _ := os.ReadDir(h.dir) // the first write makes it
	for _, f := range files {
		if strings.HasPrefix(f.Name(), ".") {
			_ = os.Remove(filepath.Join(h.dir, f.Name())) // left by a power cut during a write
		}
	}
	return h
}

func (h historyFiles) Read(name string) ([]byte, time.Time, error) {
	name = filepath.Join(h.dir, name)
	info, err := os.Stat(name)
	if err != nil {
		return nil, time.Time{}, err
	}
	data, err := smallfile.Read(name)
	return data, info.ModTime(), err
}

func (h historyFiles) Write(name string, data []byte) error {
	if err := h.machine.AwaitDisk(h.dir); err != nil {
		return err
	}
	if err := os.Mkdir(h.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return durable.WriteFile(filepath.Join(h.dir, name), data, 0o600)
}

func (h historyFiles) Touch(name string, modified time.Time) error {
	return os.Chtimes(filepath.Join(h.dir, name), modified, modified)
}
