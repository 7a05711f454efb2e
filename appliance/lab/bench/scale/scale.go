// Package scale measures what one node takes for very many users: memory, disk
// and the time of a restart.
//
// It runs the real P-, I- and S-CSCF with their transaction layers over the real
// store and cluster state in one process, and has a phone register for each user,
// so that all records are what registrations make. There are no sockets, no Raft
// and no front process, and what the phones do counts as CPU, too. Everything is
// in one folder, which is removed in the end.
package scale

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"time"

	"bellwether/appliance/sys/loading"
	"bellwether/controller/state"
)

// Options are what is to be measured.
type Options struct {
	Users   int
	Dir     string                                   // in which a folder is made for the time being; "": that for temporary files
	Restart func(context.Context, string) *exec.Cmd  // starts a process that calls Restart with that folder
	Say     func(format string, args ...interface{}) // progress
}

// Report is what was measured. Bytes are per user.
type Report struct {
	Users int `json:"users"`

	Alone   Memory `json:"alone"`        // a node with its own users only
	Partner Memory `json:"with_partner"` // one that also stands by for as many users of its partner
	Parts   Parts  `json:"heap_by_part"`

	Journal       int64   `json:"journal_bytes"`  // on disk, per user
	Snapshot      int64   `json:"snapshot_bytes"` // of the cluster state, per user
	SnapshotTime  float64 `json:"snapshot_s"`     // to write it
	Restart       float64 `json:"restart_s"`      // from the start of a process until it finds a user
	Resync        float64 `json:"resync_s"`       // until a partner without any records has all
	LookupMedian  float64 `json:"lookup_median_us"`
	LookupP99     float64 `json:"lookup_p99_us"`
	CPU           float64 `json:"registration_cpu_us"`
	Registrations float64 `json:"registrations_per_s"`
}

// Memory is what a process uses.
type Memory struct {
	Heap int64 `json:"heap"` // what is in use, without garbage
	RSS  int64 `json:"rss"`  // after a collection
}

// Parts are the shares of the heap of a node without a partner.
type Parts struct {
	State int64 `json:"hss_and_assignment"`
	Store int64 `json:"store"`
	P     int64 `json:"p_cscf"`
	S     int64 `json:"s_cscf"`
}

// Run measures. It ends early, with an error, when ctx does.
func Run(ctx context.Context, o Options) (r Report, err error) {
	dir, err := os.MkdirTemp(o.Dir, "bellwether-scale-")
	if err != nil {
		return r, fmt.Errorf("make a folder: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	r.Users = o.Users
	begin := measure()
	o.Say("adding %d subscribers", o.Users)
	c, err := open(dir, func() (*state.State, error) { return provision(ctx, o.Users) })
	if err != nil {
		return r, fmt.Errorf("add subscribers: %w", err)
	}
	if err := r.register(ctx, c, o); err != nil {
		return r, errors.Join(err, c.close())
	}
	r.Alone = measure().less(begin, o.Users)
	o.Say("%d bytes of heap a user; looking users up", r.Alone.Heap)
	if r.LookupMedian, r.LookupP99, err = c.lookups(o.Users); err != nil {
		return r, errors.Join(err, c.close())
	}
	o.Say("writing a snapshot of the cluster state")
	if r.SnapshotTime, r.Snapshot, err = c.snapshot(dir, o.Users); err != nil {
		return r, errors.Join(err, c.close())
	}
	o.Say("syncing a new standby")
	standby, took, err := c.join(ctx, dir)
	if err != nil {
		return r, errors.Join(err, c.close())
	}
	r.Resync, r.Partner = took.Seconds(), measure().less(begin, o.Users)
	err = standby.Close()
	standby = nil
	if err := errors.Join(err, c.close()); err != nil {
		return r, fmt.Errorf("close the store: %w", err)
	}
	r.Parts = c.parts(begin, o.Users)
	c = nil
	measure() // gives the memory back
	if r.Journal, err = size(filepath.Join(dir, self)); err != nil {
		return r, err
	}
	r.Journal /= int64(o.Users)
	o.Say("restarting from disk")
	r.Restart, err = restart(ctx, o, dir)
	return r, err
}

// register registers all users.
func (r *Report) register(ctx context.Context, c *cluster, o Options) error {
	var done atomic.Int64
	begin, used := time.Now(), cpu()
	err := c.fill(ctx, o.Users, func(n int) {
		if all := done.Add(int64(n)); all/100_000 > (all-int64(n))/100_000 {
			o.Say("%d users registered after %v", all, time.Since(begin).Round(time.Second))
		}
	})
	if err != nil {
		return fmt.Errorf("register users: %w", err)
	}
	r.CPU = float64((cpu() - used).Microseconds()) / float64(o.Users)
	r.Registrations = float64(o.Users) / time.Since(begin).Seconds()
	if p, s := c.p.Figures().Users, c.s.Figures().Users; p != o.Users || s != o.Users {
		return fmt.Errorf("register users: the P-CSCF has %d and the S-CSCF %d of %d", p, s, o.Users)
	}
	return nil
}

const snapshotFile = "state"

// snapshot writes the cluster state as a controller does.
func (c *cluster) snapshot(dir string, users int) (seconds float64, bytes int64, err error) {
	begin := time.Now()
	f, err := os.Create(filepath.Join(dir, snapshotFile))
	if err != nil {
		return 0, 0, err
	}
	defer f.Close()
	if err := errors.Join(state.EncodeSnapshot(f, c.State()), f.Sync()); err != nil {
		return 0, 0, err
	}
	info, err := f.Stat()
	if err != nil {
		return 0, 0, err
	}
	return time.Since(begin).Seconds(), info.Size() / int64(users), nil
}

// restart starts a process over what is on disk, and returns how long it took to
// find a user.
func restart(ctx context.Context, o Options, dir string) (float64, error) {
	begin := time.Now()
	cmd := o.Restart(ctx, dir)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return 0, fmt.Errorf("start a process: %w", err)
	}
	line, err := bufio.NewReader(out).ReadBytes('\n')
	took := time.Since(begin)
	var found struct{ Users int }
	if err == nil {
		err = json.Unmarshal(line, &found)
	}
	if err := errors.Join(err, cmd.Wait()); err != nil {
		return 0, fmt.Errorf("restart: %w", err)
	}
	if found.Users != o.Users {
		return 0, fmt.Errorf("restart: %d of %d users were loaded", found.Users, o.Users)
	}
	return took.Seconds(), nil
}

// Restart is the process that Options.Restart starts: it reads what is in the
// folder, looks a user up, and says so.
func Restart(dir string, out io.Writer) error {
	defer loading.Begin()()
	c, err := open(dir, func() (*state.State, error) {
		f, err := os.Open(filepath.Join(dir, snapshotFile))
		if err != nil {
			return nil, err
		}
		defer f.Close()
		return state.DecodeSnapshot(f)
	})
	if err != nil {
		return err
	}
	users := c.s.Figures().Users
	if err := c.lookup(users / 2); err != nil {
		return errors.Join(err, c.close())
	}
	if _, err := fmt.Fprintf(out, "{\"users\":%d}\n", users); err != nil {
		return errors.Join(err, c.close())
	}
	return c.close()
}
