package monitor

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/monitor/archive"
	"bellwether/controller/monitor/incident"
)

const (
	archiveFile = "graphs"
	// The time of heartbeatFile is when the node last knew a leader. It is empty, but after
	// a loss of the quorum, or else an orderly stop, it has that cause.
	heartbeatFile = "heartbeat"
	saveEvery     = time.Minute
)

// Files is the folder in which a Monitor keeps what outlasts a restart.
type Files interface {
	Read(name string) (data []byte, modified time.Time, err error)
	// Write replaces a file whole, or not at all.
	Write(name string, data []byte) error
	Touch(name string, modified time.Time) error
}

// history keeps the archives and the heartbeat. After load, only keep waits for the disk.
type history struct {
	files Files
	log   *slog.Logger
	wake  chan struct{} // holds one

	mu       sync.Mutex
	archives *archive.Set
	sampled  bool      // since the start
	led      time.Time // when a leader was last known
	lost     string    // incident.NoQuorum, if that has been lost since
	stopped  string
}

// Archive returns what this node measured in one of api.ArchiveSpans.
func (mon *Monitor) Archive(span string, now time.Time) api.Archive {
	mon.history.mu.Lock()
	defer mon.history.mu.Unlock()
	return mon.history.archives.Read(span, now)
}

// load reads the archives, and returns how the last run ended.
func (h *history) load() (last incident.Lead) {
	var archives *archive.Set
	b, _, err := h.files.Read(archiveFile)
	if err == nil {
		archives, err = archive.Decode(b)
	}
	if err == nil {
		h.mu.Lock()
		h.archives = archives
		h.mu.Unlock()
	} else if !errors.Is(err, fs.ErrNotExist) {
		h.log.Warn("the graphs start empty", "err", err)
	}
	if b, at, err := h.files.Read(heartbeatFile); err == nil && at.Before(time.Now()) {
		if last.Vacant = at; string(b) == incident.Stop || string(b) == incident.Upgrade {
			last.Stop = string(b)
		}
		last.NoQuorum = string(b) == incident.NoQuorum
	}
	return last
}

func (h *history) add(s api.Sample, v incident.View, led bool) {
	h.change(func() {
		h.archives.Add(s, lacksService(v) || !h.sampled)
		if h.sampled = true; led {
			h.led, h.lost = s.Time, ""
		} else if v.LostQuorum(h.led) {
			h.lost = incident.NoQuorum
		}
	})
}

func (h *history) stop(why string) { h.change(func() { h.stopped = why }) }

func (h *history) change(do func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	do()
	select {
	case h.wake <- struct{}{}:
	default:
	}
}

// keep writes the files until ctx ends, and once more then.
func (h *history) keep(ctx context.Context) {
	saved, failing := time.Now(), false
	var written *string // the content of the heartbeat
	for last := false; !last; {
		select {
		case <-ctx.Done():
			last = true
		case <-h.wake:
		}
		var graphs []byte
		h.mu.Lock()
		led, stopped := h.led, cmp.Or(h.lost, h.stopped)
		if h.sampled && (last || time.Since(saved) >= saveEvery) {
			graphs, saved = h.archives.Encode(), time.Now()
		}
		h.mu.Unlock()
		if !led.IsZero() {
			if (written == nil || *written != stopped) && h.files.Write(heartbeatFile, []byte(stopped)) == nil {
				written = &stopped
			}
			if h.files.Touch(heartbeatFile, led) != nil {
				written = nil
			}
		}
		if graphs != nil {
			err := h.files.Write(archiveFile, graphs)
			if err != nil && !failing {
				h.log.Warn("save the graphs; they stay in memory", "err", err)
			}
			failing = err != nil
		}
	}
}
