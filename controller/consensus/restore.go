package consensus

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"bellwether/controller/state"
)

// Restore makes a data directory in which one controller, its only voter, has a
// given state. members are all controllers that its configuration lists; the
// others must come back without their logs. A directory that is there is set
// aside; its new name is returned, "" if there was none. The controller must not
// run meanwhile. If it fails, what was there is there again.
func Restore(dir, node string, members []string, st *state.State) (aside string, err error) {
	fresh := dir + ".restoring"
	if err := os.RemoveAll(fresh); err != nil {
		return "", fmt.Errorf("restore %s: %w", dir, err)
	}
	defer os.RemoveAll(fresh) // nothing is there once all went well
	if err := seed(fresh, node, members, st); err != nil {
		return "", fmt.Errorf("restore %s: %w", dir, err)
	}
	switch _, err := os.Stat(dir); {
	case err == nil:
		// Nobody may use it now. One that is damaged is why there are backups.
		if err := locked(dir, func() error { return nil }); err != nil && !errors.Is(err, ErrNothingToRecover) && !errors.Is(err, ErrDamaged) {
			return "", fmt.Errorf("restore %s: %w", dir, err)
		}
		aside = fmt.Sprintf("%s.before-restore-%s", dir, time.Now().UTC().Format("20060102T150405.000"))
		if err := os.Rename(dir, aside); err != nil {
			return "", fmt.Errorf("restore %s: %w", dir, err)
		}
	case !errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("restore %s: %w", dir, err)
	}
	err = os.Rename(fresh, dir)
	if err != nil && aside != "" {
		err = errors.Join(err, os.Rename(aside, dir))
	}
	if err == nil {
		err = syncDir(filepath.Dir(dir))
	}
	if err != nil {
		return "", fmt.Errorf("restore %s: %w", dir, err)
	}
	return aside, nil
}

// seed makes a data directory whose only content is a snapshot.
func seed(dir, node string, members []string, st *state.State) error {
	all := make([]Member, 0, len(members))
	for _, name := range members {
		all = append(all, Member{Name: name})
	}
	if err := claim(dir, st.ClusterID(), node, all); err != nil {
		return err
	}
	if err := errors.Join(settle(dir, newHistory()), noteOutdated(dir, members)); err != nil {
		return err
	}
	logger := raftLogger(slog.New(slog.DiscardHandler))
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(dir, keptSnapshots, logger)
	if err != nil {
		return err
	}
	address, transport := raft.NewInmemTransport(raft.ServerAddress(node))
	defer transport.Close()
	const term = 1
	sink, err := snapshots.Create(raft.SnapshotVersionMax, max(st.Index(), 1), term,
		raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: raft.ServerID(node), Address: address}}}, 1, transport)
	if err != nil {
		return err
	}
	if err := (frozen{st}).Persist(sink); err != nil {
		return err
	}
	db, err := makeLog(dir)
	if err != nil {
		return err
	}
	return errors.Join(db.SetUint64([]byte("CurrentTerm"), term), db.Close())
}

// RecoverWith is Recover for a state that was derived from that of Survey.
func (r Recovery) RecoverWith(dir, node string, members []string, st *state.State) (_ Recovery, err error) {
	r.State, _ = st.Apply(max(r.Index, st.Index())+1, nil)
	r.Backup, err = Restore(dir, node, members, r.State)
	return r, err
}
