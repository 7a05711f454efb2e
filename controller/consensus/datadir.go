package consensus

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"bellwether/controller/state"
)

// ErrNewer means that a data directory was written by a later version.
var ErrNewer = errors.New("data directory was written by a later version of bellwether")

// ErrForeign means that a data directory belongs to another node or cluster.
var ErrForeign = errors.New("data directory belongs to another node")

const ownerFile = "member.json"

// owner is whose data directory it is.
type owner struct {
	ClusterID string   `json:"cluster_id"`
	Node      string   `json:"node"`
	Members   []string `json:"members"`
	Waiting   bool     `json:"waiting,omitempty"` // the log has not begun: the members may still change
	Schema    int      `json:"schema,omitempty"`  // state.Version of the newest program that used it
	History   history  `json:"history,omitempty"`

	CatchingUp bool `json:"catching_up,omitempty"` // see holdElections

	Fenced       string `json:"fenced,omitempty"`        // the node from which this one has taken over
	SupersededBy string `json:"superseded_by,omitempty"` // the node that has taken over from this one

	Outdated []string `json:"outdated,omitempty"` // the nodes that have not rejoined since a restore or a recovery
}

// claim makes the directory this member's, or finds that it is. members is nil once the
// membership is in the cluster state.
func claim(dir, clusterID, node string, members []Member) error {
	want := owner{ClusterID: clusterID, Node: node, Waiting: true, Schema: state.Version}
	for _, m := range members {
		want.Members = append(want.Members, m.Name)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("open data directory: %w", err)
	}
	path := filepath.Join(dir, ownerFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		// Files of Raft without it are of nobody knows whom.
		for _, name := range []string{"raft.db", "snapshots"} {
			if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
				return fmt.Errorf("%w: %s holds %s but no %s", ErrForeign, dir, name, ownerFile)
			}
		}
		return write(dir, path, want)
	}
	if err != nil {
		return fmt.Errorf("open data directory: %w", err)
	}
	var have owner
	if err := json.Unmarshal(text, &have); err != nil {
		return fmt.Errorf("open data directory: %s: %w", path, err)
	}
	switch {
	case have.ClusterID != want.ClusterID:
		return fmt.Errorf("%w: %s belongs to cluster %s, this is cluster %s", ErrForeign, dir, have.ClusterID, want.ClusterID)
	case have.Node != want.Node:
		return fmt.Errorf("%w: %s belongs to node %s, this is node %s", ErrForeign, dir, have.Node, want.Node)
	case have.Schema > state.Version:
		return fmt.Errorf("%w: %s has schema %d, this program supports up to %d; run the version that wrote it, or a later one", ErrNewer, dir, have.Schema, state.Version)
	case have.Waiting && !slices.Equal(have.Members, want.Members):
		return write(dir, path, want)
	case len(have.Members) > 0 && members != nil && !slices.Equal(have.Members, want.Members):
		return fmt.Errorf("%s was bootstrapped with the controllers %v, but the configuration lists %v", dir, have.Members, want.Members)
	case have.Schema < state.Version:
		have.Schema = state.Version
		return write(dir, path, have)
	}
	return nil
}

func readOwner(dir string) (o owner, err error) {
	text, err := os.ReadFile(filepath.Join(dir, ownerFile))
	if err == nil {
		err = json.Unmarshal(text, &o)
	}
	return o, err
}

// settle fixes the members and the history, for the log is about to begin.
func settle(dir string, h history) error {
	have, err := readOwner(dir)
	if err != nil {
		return fmt.Errorf("settle data directory: %w", err)
	}
	if !have.Waiting && have.History == h {
		return nil
	}
	have.Waiting, have.History = false, h
	return write(dir, filepath.Join(dir, ownerFile), have)
}

func write(dir, path string, o owner) error {
	text, err := json.Marshal(o)
	if err != nil {
		return fmt.Errorf("claim data directory: %w", err)
	}
	tmp := path + ".new"
	f, err := os.OpenFile(tmp, os.O_WRONLY|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return fmt.Errorf("claim data directory: %w", err)
	}
	_, err = f.Write(append(text, '\n'))
	if err == nil { // in this order, the file keeps the block of reserveOwner
		err = f.Truncate(int64(len(text) + 1))
	}
	if err == nil {
		err = f.Sync()
	}
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	if err == nil {
		err = os.Rename(tmp, path)
	}
	if err == nil {
		err = syncDir(dir)
	}
	if err != nil {
		return fmt.Errorf("claim data directory: %w", err)
	}
	return nil
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}
