package consensus

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"bellwether/controller/state"
)

// Recovery is what a controller that goes on alone has, or would have.
type Recovery struct {
	State  *state.State // with everything in its log, also what may never have been acknowledged
	Index  uint64       // of the last log entry
	Term   uint64       // of that entry
	Backup string       // the folder as it was; "" if nothing was changed
	Out    int          // entries that are left out, since the disk altered them

	OnlyVoter bool // before the recovery
}

// ErrNothingToRecover means that a data directory holds no log.
var ErrNothingToRecover = errors.New("there is no log to recover from")

// Survey says what Recover would go on with. It works on a copy, in a folder
// beside dir that it removes again, and changes nothing.
func Survey(dir, node, clusterID string) (Recovery, error) {
	r, err := survey(dir, node, clusterID)
	if err != nil {
		return Recovery{}, fmt.Errorf("survey %s: %w", dir, err)
	}
	return r, nil
}

func survey(dir, node, clusterID string) (r Recovery, err error) {
	if err := owned(dir, node, clusterID); err != nil {
		return r, err
	}
	tmp, err := os.MkdirTemp(filepath.Dir(dir), filepath.Base(dir)+".survey-")
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tmp)) }()
	work := filepath.Join(tmp, "raft")
	if err := locked(dir, func() error { return copyTree(work, dir) }); err != nil {
		return r, err
	}
	return alone(work, node)
}

// Recover makes one controller of a cluster that has lost its majority for
// good its only voter, so that it goes on alone: with the members that its
// configuration lists, of which the others must come back without their logs, as
// members that lost their disks do. It must not run meanwhile. What is in its
// log counts as agreed on. The folder as it was is copied beside it first.
//
// It begins a new history, see ErrOtherHistory.
func Recover(dir, node, clusterID string) (Recovery, error) {
	r, err := recoverAlone(dir, node, clusterID)
	if err != nil {
		return r, fmt.Errorf("recover %s: %w", dir, err)
	}
	return r, nil
}

func recoverAlone(dir, node, clusterID string) (Recovery, error) {
	// A copy that would fail shows before anything is touched.
	found, err := survey(dir, node, clusterID)
	if err != nil {
		return Recovery{}, err
	}
	var members []string
	for _, m := range found.State.Membership().Members {
		members = append(members, m.Name)
	}
	backup := fmt.Sprintf("%s.before-recovery-%s", dir, time.Now().UTC().Format("20060102T150405.000"))
	if err := locked(dir, func() error { return copyTree(backup, dir) }); err != nil {
		return Recovery{}, err
	}
	reset := func(o *owner) { o.CatchingUp, o.Fenced, o.SupersededBy = false, "", "" }
	if err := errors.Join(settle(dir, newHistory()), editOwner(dir, reset), noteOutdated(dir, members)); err != nil {
		return Recovery{}, err
	}
	r, err := alone(dir, node)
	r.Backup = backup
	if err != nil {
		return r, fmt.Errorf("%w (the original directory is %s)", err, backup)
	}
	return r, nil
}

// owned reports whether a data directory is a node's.
func owned(dir, node, clusterID string) error {
	have, err := readOwner(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return ErrNothingToRecover
	}
	if err != nil {
		return err
	}
	if have.Node != node || have.ClusterID != clusterID {
		return fmt.Errorf("%w: it belongs to node %s in cluster %s", ErrForeign, have.Node, have.ClusterID)
	}
	return nil
}

// locked calls fn while no controller can use a data directory.
func locked(dir string, fn func() error) error {
	db, err := openLog(dir)
	if errors.Is(err, errInUse) {
		return fmt.Errorf("%w: the node is running; stop it first", err)
	}
	if err != nil {
		return err
	}
	return errors.Join(fn(), db.Close())
}

func openLog(dir string) (*raftboltdb.BoltStore, error) {
	path := filepath.Join(dir, "raft.db")
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNothingToRecover
	}
	switch err := examine(dir, true); {
	case errors.Is(err, errAltered):
	case errors.Is(err, ErrDamaged):
		return nil, fmt.Errorf("%w; use another controller, or restore a backup with 'bellwether backup restore'", err)
	case err != nil:
		return nil, err
	}
	return makeLog(dir)
}

// alone makes a node the only voter in a data directory.
func alone(dir, node string) (r Recovery, err error) {
	db, err := openLog(dir)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	logs := &spared{summed: summed{db}}
	logger := raftLogger(slog.New(slog.DiscardHandler))
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(dir, keptSnapshots, logger)
	if err != nil {
		return r, err
	}
	if has, err := raft.HasExistingState(logs, db, snapshots); err != nil {
		return r, err
	} else if !has {
		return r, ErrNothingToRecover
	}
	only := onlyVoter(node, logs.summed, snapshots)
	conf := raft.DefaultConfig()
	conf.LocalID, conf.Logger = raft.ServerID(node), logger
	address, transport := raft.NewInmemTransport(raft.ServerAddress(node))
	defer transport.Close()
	local := newReplica(slog.New(slog.DiscardHandler))
	err = raft.RecoverCluster(conf, local, logs, db, snapshots, transport, raft.Configuration{Servers: []raft.Server{
		{Suffrage: raft.Voter, ID: raft.ServerID(node), Address: address},
	}})
	if err != nil {
		return r, err
	}
	list, err := snapshots.List()
	if err != nil || len(list) == 0 {
		return r, errors.Join(errors.New("no snapshot was written"), err)
	}
	return Recovery{State: local.current(), Index: list[0].Index, Term: list[0].Term, Out: logs.out, OnlyVoter: only}, nil
}

// copyTree copies a folder with everything in it, and syncs it.
func copyTree(to, from string) error {
	return filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		target := filepath.Join(to, name)
		switch {
		case d.IsDir():
			return os.MkdirAll(target, 0o700)
		case d.Type().IsRegular():
			return copyFile(target, path)
		}
		return nil
	})
}

func copyFile(to, from string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	if err == nil {
		err = out.Sync()
	}
	return errors.Join(err, out.Close())
}
