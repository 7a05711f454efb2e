package workerproc

import (
	"path/filepath"

	"bellwether/appliance/sys/shm"
	"bellwether/ha"
)

// mapTail returns the memory for ha.Options.Tail; nil if the machine has none.
func (p *Process) mapTail() (tail []byte, unmap func()) {
	tail, unmap, err := shm.Map(filepath.Join(p.cfg.Node.RunDir, "journal.tail"), ha.TailSize)
	if err != nil {
		p.log.Warn("no shared memory for the journal; without a standby, calls wait for each write", "err", err)
		return nil, func() {}
	}
	return tail, unmap
}
