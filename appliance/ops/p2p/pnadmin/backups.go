package pnadmin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/backup"
	"bellwether/controller/api"
	"bellwether/controller/monitor"
	"bellwether/controller/monitor/alarm"
	"bellwether/cscf/pn/directory"
	"bellwether/media/mediaserver/kv"
)

// dialPlanPrefix begins the shared keys that a backup has. The others follow from what it restores.
const dialPlanPrefix = "dial/"

func (s *Source) newKeeper() *backup.Keeper {
	cfg := new(config.Config)
	cfg.Node.Name, cfg.Node.DataDir, cfg.Backup.Hook = s.cfg.Self, s.cfg.Dir, s.cfg.BackupHook
	return backup.NewKeeper(backup.Host{
		Config: cfg, Version: s.cfg.Version, Log: s.cfg.Log, Voicemail: s.pn.Directory, Ring: s.readRing, CallRecords: s.callRecordFiles,
		Nightly: func() bool { // an ordinary node stores no users
			st, _ := s.Status(context.Background()) // it never fails
			return slices.ContainsFunc(st.Ring.PNs, func(m api.PN) bool { return m.Address == s.cfg.Self && m.Tier == api.SuperNode })
		},
	})
}

// backupAlarms replaces a remedy that a PN lacks.
func (s *Source) backupAlarms() []api.Alarm {
	all := s.backups.Alarms()
	for i, a := range all {
		if d, _ := alarm.Find(a.Code); d.Code == alarm.BackupHookFailed.Code {
			all[i].WhatToDo = "fix the backup_hook of PN " + s.cfg.Self + " or its destination; 'bellwether backup create' there retries at once"
		}
	}
	return all
}

func (s *Source) readRing(ctx context.Context) backup.Ring {
	users, whole := s.pn.Directory.Users(ctx, directory.UserQuery{Secrets: true})
	ring, _ := s.pn.Directory.Ring(ctx) // the backup fails with ctx, too
	r := backup.Ring{Domain: s.cfg.Domain, PNs: len(ring.PNs), Shared: map[string][]kv.Record{}}
	for _, u := range users {
		if u.Password != nil && !u.Cluster {
			r.Users = append(r.Users, u)
		}
	}
	for _, key := range s.pn.Directory.SharedKeys(dialPlanPrefix) {
		r.Shared[key] = s.pn.Directory.Shared(key)
	}
	if !whole {
		r.Lacks = append(r.Lacks, "the subscribers and mailboxes of PNs that are down or still rejoining")
	} else if monitor.IsCutOff(ring) {
		r.Lacks = append(r.Lacks, "what was changed at other PNs since this one was cut off")
	}
	return r
}

// Backup is that of api.BackupSource.
func (s *Source) Backup(ctx context.Context, file string) (api.Backup, error) {
	file, m, err := s.backups.Create(ctx, file)
	if errors.Is(err, fs.ErrExist) {
		return api.Backup{}, api.Errorf(api.Conflict, "%s exists", file).Advise("name another file")
	} else if err != nil {
		return api.Backup{}, api.Errorf(api.Unavailable, "%v", err).Advise("name a file that the PN may write and has room for, or none")
	}
	s.Record(ctx, "backup create", file, "")
	return api.Backup{
		File: file, Key: backup.KeyFile(s.cfg.Dir), Made: m.Made, Cluster: m.Cluster, Nodes: m.Nodes, Subscribers: m.Subscribers,
		Bytes: m.Parts[0].Size, SHA256: m.Parts[0].SHA256, Contents: &m.Contents,
	}, nil
}

// BackupProgress is that of api.BackupSource.
func (s *Source) BackupProgress(context.Context) (api.BackupProgress, error) {
	return s.backups.Progress(), nil
}

// Restore adds the subscribers and the dial plan of a backup that the ring lacks.
func (s *Source) Restore(ctx context.Context, saved directory.Saved, dryRun bool) (directory.Restoration, error) {
	r, err := s.pn.Directory.PlanRestore(ctx, saved)
	if err == nil && !dryRun {
		err = s.pn.Directory.Restore(ctx, r)
		s.Record(ctx, "backup restore", saved.Only, fmt.Sprintf("%d subscribers return", len(r.Returning)))
	}
	if _, known := errors.AsType[*api.Error](err); known {
		return r, err
	}
	return r, unavailable(err)
}

// RestoreCallRecords adds a file of a backup to the call records of this PN.
func (s *Source) RestoreCallRecords(name string, content io.Reader) error {
	return s.pn.Calls.Records.Restore(name, content)
}

func (s *Source) callRecordFiles(ctx context.Context) backup.CallRecords {
	c := s.pn.Calls.Records.Files(ctx)
	if c == nil { // they are in the cluster's backups
		return backup.CallRecords{}
	}
	return backup.CallRecords{Files: c.Files, Missing: c.Missing, Open: c.Open}
}
