package frontproc

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"time"

	"bellwether/appliance/ops/backup"
	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
)

func (s source) Backup(ctx context.Context, file string) (api.Backup, error) {
	now, st := time.Now(), s.p.ctl.State()
	if st.ClusterID() == "" {
		return api.Backup{}, api.Errorf(api.Unavailable, "the cluster is not bootstrapped yet, so there is nothing to back up").Advise("see 'bellwether status'")
	}
	if file == "" {
		file = backup.Name(s.p.cfg, "", now)
	}
	m, err := backup.Create(file, s.p.cfg, s.p.version, st, now)
	switch {
	case errors.Is(err, fs.ErrExist):
		return api.Backup{}, api.Errorf(api.Conflict, "%s exists", file).Advise("name another file")
	case errors.Is(err, syscall.ENOSPC):
		return api.Backup{}, api.Errorf(api.Unavailable, "%v", err).Advise("free space there, for example by removing old backups")
	case err != nil:
		return api.Backup{}, api.Errorf(api.Unavailable, "%v", err).Advise("name a file that the node may write, or none")
	}
	s.Record(ctx, "backup create", file, fmt.Sprintf("cluster state at index %d", m.Index))
	return api.Backup{
		File: file, Key: backup.KeyFile(s.p.cfg.Node.DataDir), Made: m.Made, Cluster: m.ClusterID, Index: m.Index,
		Nodes: m.Nodes, Workers: m.Workers, Subscribers: m.Subscribers, Bytes: m.Parts[0].Size, SHA256: m.Parts[0].SHA256,
	}, nil
}

// backUp makes a backup that nobody has asked for, and removes old ones of the occasion.
func (p *Process) backUp(occasion string) error {
	now := time.Now()
	_, err := backup.Create(backup.Name(p.cfg, occasion, now), p.cfg, p.version, p.ctl.State(), now)
	if err == nil {
		err = backup.Prune(p.cfg, occasion)
	}
	if err != nil {
		p.log.Error("make a backup", "occasion", occasion, "err", err)
		p.monitor.Raise(alarm.BackupFailed.Alarm(p.cfg.Node.Name, p.cfg.Node.Name, err.Error()), now)
	}
	return err
}

// nightly makes a backup each night, until ctx ends.
func (p *Process) nightly(ctx context.Context) {
	for tick := time.Tick(10 * time.Minute); ; {
		select {
		case <-ctx.Done():
			return
		case now := <-tick:
			if p.ctl.State().ClusterID() != "" && backup.Due(p.cfg, now) {
				_ = p.backUp(backup.Nightly) // an alarm tells, and it stays due
			}
		}
	}
}
