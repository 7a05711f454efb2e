package frontproc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/backup"
	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/machine/diskspace"
	"bellwether/controller/state"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemailworker"
)

func (s source) Backup(ctx context.Context, file string) (api.Backup, error) {
	if s.p.ctl.State().ClusterID() == "" {
		return api.Backup{}, api.Errorf(api.Unavailable, "the cluster is not bootstrapped yet, so there is nothing to back up").Advise("see 'bellwether status'")
	}
	file, m, err := s.p.backups.Create(ctx, file)
	switch {
	case errors.Is(err, fs.ErrExist):
		return api.Backup{}, api.Errorf(api.Conflict, "%s exists", file).Advise("name another file")
	case diskspace.Exhausted(err):
		return api.Backup{}, api.Errorf(api.Unavailable, "%v", err).Advise("free space there, for example by removing old backups")
	case err != nil:
		return api.Backup{}, api.Errorf(api.Unavailable, "%v", err).Advise("name a file that the node may write, or none")
	}
	s.Record(ctx, "backup create", file, fmt.Sprintf("cluster state at index %d", m.Index))
	return api.Backup{
		File: file, Key: backup.KeyFile(s.p.cfg.Node.DataDir), Made: m.Made, Cluster: m.ClusterID, Index: m.Index,
		Nodes: m.Nodes, Workers: m.Workers, Subscribers: m.Subscribers, Bytes: m.Parts[0].Size, SHA256: m.Parts[0].SHA256,
		Contents: &m.Contents,
	}, nil
}

func (s source) BackupProgress(context.Context) (api.BackupProgress, error) {
	return s.p.backups.Progress(), nil
}

// restoreRoutes take one user of a backup. The command reads the file, which the node may not see.
func (p *Process) restoreRoutes() []admin.Route {
	const limit = 2 * kv.MaxBlob // audio in base64
	return []admin.Route{
		admin.NewRoute(http.MethodPost, api.PathRestoreUser, admin.Receive(limit, func(r *http.Request, q api.UserRestore) (any, error) {
			return p.backend.RestoreUser(r.Context(), q)
		})),
		admin.NewRoute(http.MethodPost, api.PathRestoreVoicemail, admin.Receive(limit, func(r *http.Request, query []byte) (any, error) {
			reply, err := p.queryVoicemail(r.Context(), query)
			if err != nil {
				return nil, api.Errorf(api.Unavailable, "%v", err)
			}
			return reply, nil
		})),
	}
}

func (p *Process) newKeeper() *backup.Keeper {
	return backup.NewKeeper(backup.Host{
		Config: p.cfg, Version: p.version, Log: p.log, State: p.ctl.State, Voicemail: voicemailworker.RemoteStore(p.queryVoicemail),
		Disk: func(dir string) diskspace.Usage { return diskspace.Of(p.os, dir) },
		Propose: func(ctx context.Context, cmd state.Command) error {
			_, err := p.ctl.Propose(ctx, cmd)
			return err
		},
		CallRecords: func(ctx context.Context) backup.CallRecords {
			c := p.backend.CallRecordFiles(ctx)
			return backup.CallRecords{Files: c.Files, Missing: c.Missing, Open: c.Open}
		},
	})
}

// keepBackups runs the Keeper, whose hook follows reloads, until ctx ends.
func (p *Process) keepBackups(ctx context.Context, o Options) {
	if o.OnReload != nil {
		o.OnReload(func(cfg *config.Config) { p.backups.SetHook(cfg.Backup.Hook) })
	}
	p.backups.Run(ctx)
}

func (p *Process) queryVoicemail(ctx context.Context, query []byte) ([]byte, error) {
	g, ok := p.ctl.State().VoicemailGroup()
	if !ok {
		return nil, errors.New("the cluster has no voicemail worker")
	}
	reply, err := p.hub.Query(ctx, g.ID, query)
	if err == nil {
		return reply, nil
	}
	return nil, fmt.Errorf("voicemail worker %s did not answer: %w", cmp.Or(g.Serving, g.Home), err)
}
