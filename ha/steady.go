package ha

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/ha/lease"
)

const (
	// ClockFile is the name of a SteadyClock's file in its directory.
	ClockFile   = "clock"
	markEvery   = 10 * time.Minute // well below maxReboot
	stopTimeout = 5 * time.Second  // for a disk that has stalled
)

// SteadyClock is the time by which the data of one directory ages. It begins at the time of
// day, and then advances only by time that was measured, so nobody can set it.
//
// A journal stores each expiry in the time of the record's group: the steady time of its first
// active worker, which every standby follows. Its users see expiries as times of day, with the
// lifetime that is left. What has only a timestamp is deleted by [SteadyClock.Cutoff].
//
// A nil SteadyClock is the time of day. It is safe for concurrent use.
type SteadyClock struct {
	dir     string // "": nothing is stored
	log     *slog.Logger
	now     func() (wall time.Time, elapsed time.Duration)
	began   time.Time     // the steady time at which elapsed was 0
	changed chan struct{} // capacity 1: the mark is to be stored soon
	version atomic.Uint64 // of the mark, for a journal's copy of it

	mu      sync.Mutex
	started bool
	mark    mark
	samples map[uint32]sample // the last one of each group
}

// mark is the content of ClockFile. A journal has a copy, since its expiries mean nothing without.
type mark struct {
	Origin time.Time `json:"origin"` // when the clock began, which tells it from others
	Steady time.Time `json:"steady"` // the high-water mark
	clocks
	Offsets offsets                  `json:"offsets"`
	Groups  map[uint32]time.Duration `json:"groups,omitempty"` // by how much each one's time leads Steady
}

// OpenSteadyClock continues the clock of a directory, or begins one. With dir "" it lasts as
// long as the process. Start stores it.
func OpenSteadyClock(dir string, log *slog.Logger) *SteadyClock {
	var last mark
	if dir != "" {
		data, err := os.ReadFile(filepath.Join(dir, ClockFile))
		if err == nil {
			last, err = readMark(data)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			log.Warn("read the steady clock; using the journal's copy", "dir", dir, "err", err)
			last = mark{}
		}
	}
	opened := time.Now()
	c := resumeClock(last, readClocks(opened), func() (time.Time, time.Duration) {
		now := time.Now()
		return now, now.Sub(opened)
	})
	c.dir, c.log = dir, log
	c.version.Add(1)
	if lost := opened.Sub(last.Wall) - c.began.Sub(last.Steady); !last.Steady.IsZero() && lost.Abs() > maxReboot {
		log.Warn("the wall clock has moved further than was measured; stored data has not aged by that", "by", lost.Round(time.Second))
	}
	return c
}

func resumeClock(last mark, at clocks, now func() (time.Time, time.Duration)) *SteadyClock {
	c := &SteadyClock{now: now, changed: make(chan struct{}, 1), samples: map[uint32]sample{}}
	if last.Steady.IsZero() {
		last = mark{Origin: at.Wall, Steady: at.Wall, clocks: at}
	}
	c.resume(last, at)
	return c
}

func (c *SteadyClock) resume(last mark, at clocks) {
	_, elapsed := c.now()
	c.mark, c.began = last, last.Steady.Add(downtime(last.clocks, at)-elapsed)
	if c.mark.Groups == nil {
		c.mark.Groups = map[uint32]time.Duration{}
	}
}

// adopt continues the clock of a journal's mark, if that is another one: ClockFile was lost,
// or the journal comes from elsewhere. After Start it changes nothing.
func (c *SteadyClock) adopt(encoded []byte) {
	var last mark
	if c == nil || json.Unmarshal(encoded, &last) != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.started && !last.Origin.Equal(c.mark.Origin) {
		c.resume(last, readClocks(time.Now()))
	}
}

func readClocks(now time.Time) clocks {
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // without it each start counts as a reboot
	return clocks{Wall: now.Round(0), Boot: strings.TrimSpace(string(boot)), Uptime: lease.Now()}
}

// Start stores the clock now and then, and for the last time in stop. Only the process that has
// locked the directory's journal calls it. While storing fails, a restart counts less time.
func (c *SteadyClock) Start() (stop func()) {
	if c.dir == "" {
		return func() {}
	}
	c.mu.Lock()
	c.started = true
	c.mu.Unlock()
	stopped, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		defer c.store()
		for {
			c.store()
			select {
			case <-stopped:
				return
			case <-c.changed:
			case <-time.After(markEvery):
			}
		}
	}()
	return func() {
		close(stopped)
		select {
		case <-done:
		case <-time.After(stopTimeout):
		}
	}
}

func (c *SteadyClock) store() {
	c.version.Add(1)
	if err := WriteFile(disk{}, c.dir, ClockFile, markFile(c.encode(readClocks(time.Now())))); err != nil {
		c.log.Warn("store the steady clock", "dir", c.dir, "err", err)
	}
}

// markFile has a mark after its CRC-32: a wrong one would end every record.
func markFile(encoded []byte) []byte {
	return fmt.Appendf(nil, "%08x %s", crc32.ChecksumIEEE(encoded), encoded)
}

func readMark(file []byte) (m mark, err error) {
	_, encoded, _ := bytes.Cut(file, []byte(" "))
	if !bytes.Equal(file, markFile(encoded)) {
		return m, errors.New("wrong checksum")
	}
	err = json.Unmarshal(encoded, &m)
	return m, err
}

func (c *SteadyClock) encode(at clocks) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mark.Steady, c.mark.clocks = c.Now(), at
	c.mark.Offsets.note(c.mark.Steady, at.Wall)
	data, _ := json.Marshal(c.mark) // its types always encode
	return data
}

func (c *SteadyClock) storeSoon() {
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// Now returns the steady time.
func (c *SteadyClock) Now() time.Time {
	if c == nil {
		return time.Now()
	}
	_, elapsed := c.now()
	return c.began.Add(elapsed)
}

// Note takes what a wall clock shows now, this machine's or another's.
func (c *SteadyClock) Note(wall time.Time) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if added := c.mark.Offsets.note(c.Now(), wall); added {
		c.storeSoon()
	}
}

// Cutoff returns the time of day before which a timestamp is really older than age: by the
// slowest wall clock that was noted during that age. now is the time of day.
func (c *SteadyClock) Cutoff(now time.Time, age time.Duration) time.Time {
	if c == nil {
		return now.Add(-age)
	}
	c.Note(now)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mark.Offsets.cutoff(c.Now(), now, age)
}

// read returns the time of day, and how far that is ahead of a group's time.
func (c *SteadyClock) read(group uint32) (now time.Time, ahead time.Duration) {
	now, elapsed := c.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if ahead = now.Sub(c.began.Add(elapsed + c.mark.Groups[group])); ahead.Abs() < minOffset {
		ahead = 0
	}
	return now, ahead
}

// groupTime converts a time of day into a group's time. Zero stays zero.
func (c *SteadyClock) groupTime(group uint32, t time.Time) time.Time {
	if c == nil || t.IsZero() {
		return t
	}
	now, ahead := c.read(group)
	return now.Round(0).Add(t.Sub(now) - ahead) // a monotonic reading of t outlasts a step
}

// timesOfDay has fn called with expiries as times of day, which have a monotonic reading.
func (c *SteadyClock) timesOfDay(group uint32, fn func(Record) bool) func(Record) bool {
	if c == nil {
		return fn
	}
	now, ahead := c.read(group)
	return func(r Record) bool {
		if !r.Expires.IsZero() {
			r.Expires = now.Add(r.Expires.Sub(now) + ahead)
		}
		return fn(r)
	}
}

// follow takes a group's time from its partner. With onlyBack it shortens no lifetime.
func (c *SteadyClock) follow(group uint32, sent time.Time, onlyBack bool) {
	next := sample{sent, sent.Sub(c.Now())}
	c.mu.Lock()
	defer c.mu.Unlock()
	was := c.mark.Groups[group]
	if lead := follow(was, c.samples[group], next); lead < was || lead > was && !onlyBack {
		c.mark.Groups[group] = lead
		c.version.Add(1)
		c.storeSoon()
	}
	c.samples[group] = next
}
